#include "agent/base/net/api_error.hpp"

#include <gtest/gtest.h>

namespace agent::net {
namespace {

// These are bodies of release 0.4.0.
TEST(ApiError, is_read_from_the_bodies_of_earlier_releases) {
    using enum ApiError;
    EXPECT_EQ(read_api_error("No cluster leader"), no_leader);
    EXPECT_EQ(read_api_error("ACL not found"), unknown_token);
    EXPECT_EQ(read_api_error("ACL support disabled"), tokens_disabled);
    EXPECT_EQ(read_api_error("Permission denied: the token cannot be deleted"), permission_denied);
    EXPECT_EQ(read_api_error("Invalid URL path: not a recognized HTTP API endpoint"),
              unknown_route);
    EXPECT_EQ(read_api_error("Not implemented: this agent does not serve /v1/config"), not_served);
    EXPECT_EQ(read_api_error("Invalid prepared query: Bad DNS TTL"), invalid_query);
    EXPECT_EQ(read_api_error("name 'db' aliases an existing query name"), query_name_taken);
}

TEST(ApiError, is_not_found_inside_another_message) {
    EXPECT_EQ(read_api_error(""), ApiError::other);
    EXPECT_EQ(read_api_error("Requested token does not exist: ACL not found"), ApiError::other);
}

}  // namespace
}  // namespace agent::net
