#include "agent/discovery/catalog/remote_record.hpp"

#include <gtest/gtest.h>

namespace agent::catalog {
namespace {

TEST(RemoteRecord, a_path_tells_any_names) {
    const RemoteName name{"we/b@", "1@2%", "ho@st/..", "west"};

    EXPECT_EQ(parse_remote_path(remote_path(name)), name);
    EXPECT_EQ(remote_path({"web", "1", "host1", "west"}), "/roster/imported/web/1@host1@west");
}

TEST(RemoteRecord, an_instance_has_only_one_path) {
    for (const std::string below : {"web",
                                    "web/1@west",
                                    "web/@host1@west",
                                    "web/1@host1@",
                                    "%77eb/1@host1@west",
                                    "../services/web/1@host1@west",
                                    "web/1@host1@we.st"})
        EXPECT_EQ(parse_remote_path("/roster/imported/" + below), std::nullopt) << below;
}

}  // namespace
}  // namespace agent::catalog
