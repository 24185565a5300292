#include "agent/cli/resolver/virtual_setup.hpp"

#include "tests/support/fake_agent.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <fstream>

namespace {

namespace fs = std::filesystem;

class VirtualSetup : public ::testing::Test {
protected:
    VirtualSetup() {
        fs::create_directories(root / "etc/systemd");
        std::ofstream(root / "roster.toml") << "node = \"host1\"\n";
    }
    tests::Ran run(const char* verb, std::vector<std::string> more = {}) {
        more.insert(more.begin(), {"resolver", verb, "--root", root.path().string()});
        more.insert(more.end(), {"--config", (root / "roster.toml").string()});
        if (verb == std::string("setup")) more.insert(more.end(), {"--for", "systemd-resolved"});
        return tests::run_command(more);
    }

    coord::TemporaryDirectory root;
    fs::path drop_in = root.path() / agent::cli::helper_drop_in.relative_path();
    fs::path settings = root / "roster.d/resolver-virtual.toml";
};

TEST_F(VirtualSetup, an_image_gets_both_files_and_keeps_them_until_remove) {
    ASSERT_EQ(run("setup", {"--virtual"}).code, agent::cli::exit_ok);
    const auto plain = run("setup");

    EXPECT_EQ(plain.out.find("warning"), std::string::npos) << plain.out;
    EXPECT_TRUE(fs::exists(drop_in));
    EXPECT_TRUE(fs::exists(settings));

    EXPECT_EQ(run("remove").code, agent::cli::exit_ok);

    EXPECT_FALSE(fs::exists(drop_in.parent_path()));
    EXPECT_FALSE(fs::exists(settings));
}

TEST_F(VirtualSetup, print_changes_nothing) {
    const auto ran = run("setup", {"--virtual", "--print"});

    EXPECT_NE(ran.out.find("CAP_BPF"), std::string::npos);
    EXPECT_FALSE(fs::exists(drop_in));
    EXPECT_FALSE(fs::exists(settings));
}

TEST_F(VirtualSetup, a_users_file_of_the_same_name_stays_and_nothing_is_half_written) {
    fs::create_directories(drop_in.parent_path());
    std::ofstream(drop_in) << "[Service]\n";

    EXPECT_EQ(run("setup", {"--virtual"}).code, agent::cli::exit_failed);

    EXPECT_EQ(agent::cli::read_file(drop_in), "[Service]\n");
    EXPECT_FALSE(fs::exists(settings));
}

TEST(RestartAgent, waits_until_the_agent_needs_no_restart) {
    std::atomic<int> asked = 0;
    const tests::FakeAgent fake([&](const auto&, const auto&) {
        return tests::FakeReply{++asked == 1 ? 202 : 200, ""};
    });
    agent::cli::ResolverOptions options;
    options.http_addr = fake.address();

    EXPECT_FALSE(agent::cli::restart_agent(options, true).failed());
    EXPECT_EQ(asked, 2);
}

TEST(RestartAgent, a_missing_agent_is_a_failure_only_if_it_must_run) {
    const coord::TemporaryDirectory folder;
    agent::cli::ResolverOptions options;
    options.http_addr = "unix:" + (folder / "none.sock").string();

    EXPECT_TRUE(agent::cli::restart_agent(options, true).failed());
    EXPECT_FALSE(agent::cli::restart_agent(options, false).failed());
}

TEST(JudgeVirtual, advises_only_if_the_kernel_and_the_configuration_differ) {
    const auto has_advice = [](bool is_on, std::optional<agent::connections::HookState> hook) {
        return !agent::cli::judge_virtual({.is_virtual = is_on}, {std::move(hook), {}})
                    .advice.empty();
    };
    const agent::connections::HookState attached{true, true, "198.18.0.0/15", "/"};

    EXPECT_FALSE(has_advice(true, attached));
    EXPECT_FALSE(has_advice(true, std::nullopt));
    EXPECT_FALSE(has_advice(false, agent::connections::HookState()));
    EXPECT_TRUE(has_advice(true, agent::connections::HookState()));
    EXPECT_TRUE(has_advice(false, attached));
}

}  // namespace
