#include "agent/cluster/authority/joining.hpp"

#include "agent/base/model/service.hpp"
#include "tests/agent/cluster/authority/running_host.hpp"

namespace agent::authority {
namespace {

struct JoiningTest : RunningHost {
    std::string refusal(const std::string& token, bool discard = false) {
        return coord::run_task(io, joining.join(token, discard)).refusal;
    }

    // This host's own core has no port that admits hosts.
    const std::string token = format({HostRole::agent,
                                      std::string(2 * token_part_bytes, 'a'),
                                      make_secret(),
                                      "127.0.0.1:" + std::to_string(core.port())});
    const std::optional<Credentials> none;
    Joining joining{host, none};
};

TEST_F(JoiningTest, half_a_token_changes_nothing) {
    EXPECT_NE(refusal(token.substr(0, token.size() / 2)), "");
    EXPECT_TRUE(std::filesystem::is_empty(directory.path()));
}

TEST_F(JoiningTest, a_host_with_keys_joins_only_if_they_may_be_lost) {
    ASSERT_TRUE(coord::run_task(io, client.ensure_path(std::string(nodes_root))));
    ASSERT_TRUE(coord::run_task(io, client.ensure_path(std::string(kv_root) + "/color")));

    EXPECT_NE(refusal(token).find("--discard"), std::string::npos);
    EXPECT_FALSE(std::filesystem::exists(directory / "join.key"));

    EXPECT_EQ(refusal(token, true).find("--discard"), std::string::npos);
    EXPECT_TRUE(std::filesystem::exists(directory / "join.key")) << "for the next attempt";
    EXPECT_TRUE(restarts.empty());
}

}  // namespace
}  // namespace agent::authority
