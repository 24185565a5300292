#include "modules/xds/messages.hpp"

#include <gmock/gmock.h>

#include <protozero/pbf_reader.hpp>

namespace agent::xds {
namespace {

using std::string_view_literals::operator""sv;

// "priority/weight/endpoints" of each locality.
std::vector<std::string> list_localities(const std::string& list) {
    std::vector<std::string> all;
    for (protozero::pbf_reader in(list); in.next(2);) {
        std::uint32_t priority = 0;
        std::uint32_t weight = 0;
        int endpoints = 0;
        for (auto locality = in.get_message(); locality.next();) {
            endpoints += locality.tag() == 2 ? 1 : 0;
            if (locality.tag() == 5) {
                priority = locality.get_uint32();
            } else if (locality.tag() != 3) {
                locality.skip();
            } else if (auto value = locality.get_message(); value.next()) {
                weight = value.get_uint32();
            }
        }
        all.push_back(std::to_string(priority) + "/" + std::to_string(weight) + "/" +
                      std::to_string(endpoints));
    }
    return all;
}

TEST(XdsMessages, a_locality_has_the_endpoints_of_one_weight) {
    std::vector<sinks::DesiredInstance> endpoints(5);
    endpoints[1].weight = endpoints[2].weight = 9;
    endpoints[3].backup = true;
    endpoints[4].draining = true;

    EXPECT_THAT(list_localities(encode_endpoints(endpoints)),
                testing::ElementsAre("0/18/2", "0/1/1", "1/1/1"));
}

TEST(XdsMessages, a_request_has_each_name_once_and_may_have_unknown_fields) {
    const auto request = parse_request("\x1a\1b\x1a\1a\x1a\1b\x18\7\x7d....\x32\6\x08\3\x12\2no"sv);

    ASSERT_TRUE(request);
    EXPECT_THAT(request->names, testing::ElementsAre("a", "b"));
    EXPECT_EQ(request->error, "no");
    EXPECT_FALSE(request->type);
}

TEST(XdsMessages, a_malformed_request_is_refused) {
    for (const auto text : {"\x1a\5a"sv, "\x1a"sv, "\x1f"sv, "\0\0"sv, "\x32\2\x12\5"sv, "\x7d."sv})
        EXPECT_FALSE(parse_request(text)) << testing::PrintToString(text);
}

}  // namespace
}  // namespace agent::xds
