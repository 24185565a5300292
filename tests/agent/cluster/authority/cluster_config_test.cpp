#include "agent/cluster/authority/cluster_config.hpp"

#include "agent/base/config/config.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <stdexcept>

namespace agent::authority {
namespace {

namespace fs = std::filesystem;

struct ClusterConfigTest : testing::Test {
    ClusterConfigTest() {
        config.data_dir = directory.path();
        config.address = "127.0.0.1";
        credentials =
            found_cluster(make_authority(0), {"first", HostRole::server, 7, {"127.0.0.1"}}, 0);
        save_credentials(directory / "authority", credentials);
    }
    [[nodiscard]] std::string name_in(const std::string& core) const {
        std::string name;
        std::ifstream(directory / core / "name") >> name;
        return name;
    }

    const coord::TemporaryDirectory directory;
    config::Config config;
    Credentials credentials;
};

TEST_F(ClusterConfigTest, a_host_that_has_joined_sets_its_former_data_aside) {
    credentials.begins_anew = true;
    for (const auto* core : {"coord", "coord.new"}) {
        fs::create_directory(directory / core);
        std::ofstream(directory / core / "name") << core;
    }
    std::ofstream(directory / "session") << "of the former cluster";

    settle_core(directory.path(), credentials);

    EXPECT_EQ(name_in("coord"), "coord.new");
    EXPECT_EQ(name_in("coord.replaced"), "coord");
    EXPECT_FALSE(fs::exists(directory / "session"));
    EXPECT_FALSE(load_credentials(directory / "authority")->begins_anew);
}

TEST_F(ClusterConfigTest, a_server_of_a_large_cluster_lists_all_voters_and_fifteen_at_most) {
    credentials.servers.clear();
    for (int i = 2; i <= 25; ++i) credentials.servers.push_back("127.0.0." + std::to_string(i));
    credentials.standbys.assign(credentials.servers.begin(), credentials.servers.end() - 2);

    complete_config(host::linux_network(), config, credentials);

    ASSERT_EQ(config.coord.servers.size(), 15U);
    EXPECT_EQ(config.coord.servers[0], "127.0.0.24:2888");
    EXPECT_EQ(config.coord.servers[1], "127.0.0.25:2888");
    EXPECT_EQ(config.coord.servers.back(), "127.0.0.1:2888");
}

TEST_F(ClusterConfigTest, an_agent_starts_with_the_stand_bys_that_it_has_saved) {
    credentials.role = HostRole::agent;
    credentials.servers = {"127.0.0.2", "127.0.0.3", "127.0.0.4", "127.0.0.5"};
    credentials.standbys = {"127.0.0.3", "127.0.0.4", "127.0.0.5"};
    save_place(directory / "authority", credentials);
    auto saved = load_credentials(directory / "authority").value();

    complete_config(host::linux_network(), config, saved);

    EXPECT_EQ(saved.standbys, credentials.standbys);
    EXPECT_TRUE(config.coord.connect.ends_with(",127.0.0.2:2281")) << config.coord.connect;
}

TEST_F(ClusterConfigTest, a_server_that_has_lost_its_address_does_not_start) {
    credentials.address = "192.0.2.7";

    EXPECT_THROW(complete_config(host::linux_network(), config, credentials), std::runtime_error);
}

TEST_F(ClusterConfigTest, a_server_takes_over_the_new_address_that_it_is_given) {
    credentials.address = "192.0.2.7";
    credentials.servers = {"192.0.2.7", "192.0.2.8"};
    config.address = "127.0.0.2";

    complete_config(host::linux_network(), config, credentials);

    EXPECT_EQ(credentials.address, "127.0.0.2");
    EXPECT_EQ(config.coord.peer_address, "127.0.0.2:2888");
    EXPECT_EQ(load_credentials(directory / "authority")->servers,
              (std::vector<std::string>{"127.0.0.2", "192.0.2.8"}));
}

}  // namespace
}  // namespace agent::authority
