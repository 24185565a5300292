#include "agent/cluster/authority/host_membership.hpp"

#include "agent/base/config/config.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

namespace agent::authority {
namespace {

constexpr std::int64_t founded_ms = 1'800'000'000'000;

struct HostMembershipTest : testing::Test {
    HostMembershipTest() {
        config.data_dir = directory.path();
        config.node = "web-1";
        config.address = "127.0.0.1";
    }

    // Leaves the credentials that a host gets when it founds or joins a cluster.
    Credentials save(HostRole role) {
        const CertifiedHost host{"first", role, 7, {"127.0.0.1"}};
        auto saved = found_cluster(make_authority(founded_ms), host, founded_ms);
        saved.role = role;
        if (role == HostRole::agent) {
            saved.servers = {"10.0.0.1", "10.0.0.2"};
            saved.authority.key.clear();
        }
        save_credentials(directory / "authority", saved);
        return saved;
    }
    HostMembership& start() {
        const auto member_id = [](const auto&) { return 7; };
        return membership.emplace(
            io,
            host::linux_network(),
            config,
            HostMembership::Options{[] { return founded_ms; }, member_id, is_lasting});
    }
    ClusterAnswer invite() { return coord::run_task(io, membership->door().invite({}, {})); }

    const coord::TemporaryDirectory directory;
    boost::asio::io_context io;
    config::Config config;
    bool is_lasting = true;
    std::optional<HostMembership> membership;
};

TEST_F(HostMembershipTest, a_host_without_credentials_belongs_to_no_cluster) {
    start();

    EXPECT_EQ(membership->cluster(), "");
    EXPECT_EQ(membership->door().state().cluster, "");
    EXPECT_TRUE(config.coord.connect.empty());
    EXPECT_TRUE(config.coord.tls.listen.empty());
}

TEST_F(HostMembershipTest, a_host_that_forgets_everything_says_that_it_cannot_invite) {
    is_lasting = false;
    start();

    const auto answer = invite();

    EXPECT_NE(answer.refusal, "");
    EXPECT_EQ(answer.token, "");
    EXPECT_FALSE(answer.restarts);
}

TEST_F(HostMembershipTest, a_client_of_an_ensemble_names_it_when_it_cannot_invite) {
    config.coord.connect = "zk1:2181";
    start();

    EXPECT_NE(invite().refusal.find("zk1:2181"), std::string::npos);
}

TEST_F(HostMembershipTest, a_server_opens_its_port_for_other_hosts) {
    const auto saved = save(HostRole::server);

    start();

    EXPECT_EQ(membership->cluster(), saved.authority_name());
    EXPECT_EQ(config.coord.tls.listen, std::vector<std::string>{"127.0.0.1:2281"});
    EXPECT_EQ(config.coord.peer_listen, "127.0.0.1:2888");
    EXPECT_TRUE(config.coord.connect.empty());
}

TEST_F(HostMembershipTest, an_agent_connects_to_the_servers_by_the_name_in_its_certificate) {
    save(HostRole::agent);

    start();

    EXPECT_EQ(config.coord.connect, "10.0.0.1:2281,10.0.0.2:2281");
    EXPECT_TRUE(config.coord.connect_tls.enabled);
    EXPECT_EQ(config.node, "first");
}

}  // namespace
}  // namespace agent::authority
