#include "http/consul/acl_bodies.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

std::optional<std::int64_t> end_of(const std::string& time) {
    const auto decoded = decode_acl_token(R"({"ExpirationTime": ")" + time + "\"}");
    return decoded.value ? decoded.value->expires_ms : std::optional<std::int64_t>(-1);
}

TEST(AclBodies, a_time_is_read_with_its_zone) {
    constexpr std::int64_t wanted = 1'801'304'100'000;

    EXPECT_EQ(end_of("2027-01-30T10:15:00Z"), wanted);
    EXPECT_EQ(end_of("2027-01-30T10:15:00.123456789Z"), wanted);
    EXPECT_EQ(end_of("2027-01-30T11:45:00+01:30"), wanted);
    EXPECT_EQ(end_of("2027-01-30T02:15:00-08:00"), wanted);
    EXPECT_EQ(end_of("0001-01-01T00:00:00Z"), std::nullopt) << "how Go writes none";
    for (const auto* malformed :
         {"tomorrow", "2027-02-30T10:15:00Z", "2027-01-30T10:15:00.", "2027-01-30T10:15:00+1"})
        EXPECT_EQ(end_of(malformed), -1) << malformed;
}

TEST(AclBodies, unknown_fields_are_named_with_their_place) {
    const auto policy = decode_acl_policy(R"({"name": "a", "Rule": "key", "Datacenters": null})");
    const auto role = decode_acl_role(R"({"Name": "r", "Policies": [{"Nmae": "a"}]})");

    EXPECT_EQ(policy.value->name, "a");
    EXPECT_EQ(policy.ignored, std::vector<std::string>{"Rule"});
    EXPECT_EQ(role.ignored, std::vector<std::string>{"Policies[0].Nmae"});
}

TEST(AclBodies, an_identity_needs_its_name) {
    EXPECT_EQ(decode_acl_token(R"({"ServiceIdentities": [{}]})").error,
              "Service identity is missing the service name field");
    EXPECT_EQ(decode_acl_role(R"({"NodeIdentities": [{"Datacenter": "dc1"}]})").error,
              "Node identity is missing the node name field");
}

}  // namespace
}  // namespace http
