#include "agent/cli/resolver/setup_steps.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>
#include <stdexcept>

namespace {

namespace fs = std::filesystem;

class SetupSteps : public ::testing::Test {
protected:
    SetupSteps() {
        fs::create_directories(root_ / "etc");
        options_.root = root_.path();
        config_.node = "host1";
        config_.domain = "x.test";
    }

    coord::TemporaryDirectory root_;
    std::ostringstream out_;
    std::ostringstream err_;
    agent::cli::Console console_{out_, err_, false, {}};
    agent::cli::ResolverOptions options_;
    agent::config::Config config_;
    agent::cli::HostFacts host_;
    agent::cli::ResolverSetup setup_{console_, options_, config_, host_};
};

TEST_F(SetupSteps, a_setup_that_fails_leaves_no_trace) {
    std::ofstream(root_ / "etc/resolv.conf") << "nameserver 10.0.0.1\n";
    agent::cli::ResolverPlan plan;
    plan.files = {
        {"/etc/resolv.conf", std::string(agent::cli::file_mark) + "nameserver 127.0.0.2\n"}};

    agent::cli::write_files(setup_, plan);
    agent::cli::write_domain_link(setup_);
    EXPECT_EQ(agent::cli::read_file(root_ / "etc/resolv.conf.before-roster"),
              "nameserver 10.0.0.1\n");
    EXPECT_EQ(fs::read_symlink(root_ / "etc/roster.domain"), "x.test");
    EXPECT_EQ(agent::cli::put_back(setup_, plan, false, "no"), agent::cli::exit_failed);

    EXPECT_EQ(agent::cli::read_file(root_ / "etc/resolv.conf"), "nameserver 10.0.0.1\n");
    EXPECT_FALSE(fs::exists(root_ / "etc/resolv.conf.before-roster"));
    EXPECT_FALSE(fs::is_symlink(root_ / "etc/roster.domain"));
}

TEST_F(SetupSteps, the_output_is_flushed_before_signals_arrive_again) {
    std::ofstream file(root_ / "output");
    const agent::cli::Console console{file, err_, false, {}};

    {
        const agent::cli::HeldSignals held(console);
        console.out << "written\n";
    }

    EXPECT_EQ(agent::cli::read_file(root_ / "output"), "written\n");
}

TEST_F(SetupSteps, the_default_domain_needs_no_link) {
    fs::create_symlink("old.test", root_ / "etc/roster.domain");
    config_.domain = agent::config::Config().domain;

    agent::cli::write_domain_link(setup_);

    EXPECT_FALSE(fs::is_symlink(root_ / "etc/roster.domain"));
}

TEST_F(SetupSteps, a_file_that_cannot_be_written_comes_with_advice) {
    const auto advice = [&](std::errc why) {
        err_.str("");
        agent::cli::with_files(console_, "setup", [&]() -> int {
            throw std::system_error(std::make_error_code(why), "x");
        });
        return err_.str();
    };

    EXPECT_NE(advice(std::errc::permission_denied).find("run it as root"), std::string::npos);
    EXPECT_NE(advice(std::errc::read_only_file_system).find("--print"), std::string::npos);
}

TEST_F(SetupSteps, the_hosts_search_domains_prove_an_agent_but_not_its_own) {
    host_.resolv_conf = "search x.test a.example b.example\n";

    const auto proof = agent::cli::proof_of(setup_, {"127.0.0.2", 53});

    EXPECT_EQ(proof.search, (std::vector<std::string>{"a.example", "b.example"}));
    EXPECT_EQ(proof.node_name, "host1.node.x.test");
}

}  // namespace
