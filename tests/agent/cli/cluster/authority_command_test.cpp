#include "agent/cli/cluster/unfinished_file.hpp"
#include "agent/cluster/authority/credentials.hpp"
#include "tests/support/fake_agent.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

namespace {

using testing::HasSubstr;

struct AuthorityCommand : testing::Test {
    AuthorityCommand() { std::ofstream(passphrase) << "correct horse\n"; }

    tests::Ran
    run(const std::string& work, const std::string& where, const std::string& address = {}) {
        std::vector<std::string> words{"authority",
                                       work,
                                       file,
                                       "--passphrase-file",
                                       passphrase,
                                       "--data-dir",
                                       directory / where};
        if (!address.empty()) words.insert(words.end(), {"--address", address});
        return tests::run_command(words);
    }

    const coord::TemporaryDirectory directory;
    const std::string file = directory / "authority.pem";
    const std::string passphrase = directory / "passphrase";
};

TEST_F(AuthorityCommand, a_saved_authority_makes_another_host_a_server_of_the_cluster) {
    const auto old =
        agent::authority::found_cluster(agent::authority::make_authority(1'800'000'000'000),
                                        {"a", agent::authority::HostRole::server, 1, {"10.0.0.1"}},
                                        1'800'000'000'000);
    std::filesystem::create_directories(directory / "a");
    agent::authority::save_credentials(directory / "a/authority", old);

    const auto saved = run("save", "a");
    const auto restored = run("restore", "b", "10.0.0.1");

    EXPECT_EQ(saved.code, agent::cli::exit_ok) << saved.err;
    EXPECT_EQ(restored.code, agent::cli::exit_ok) << restored.err;
    const auto found = agent::authority::load_credentials(directory / "b/authority");
    ASSERT_TRUE(found);
    EXPECT_EQ(found->role, agent::authority::HostRole::server);
    EXPECT_EQ(found->authority.key, old.authority.key);
    EXPECT_EQ(found->authority.certificate, old.authority.certificate);
    EXPECT_THAT(run("restore", "b", "10.0.0.1").err, HasSubstr("/authority"));
    std::ofstream(passphrase) << "wrong horse\n";
    EXPECT_THAT(run("restore", "c", "10.0.0.1").err, HasSubstr("the passphrase is wrong"));
    EXPECT_FALSE(std::filesystem::exists(directory / "c/authority"));
}

TEST_F(AuthorityCommand, of_two_saves_into_one_file_the_second_is_refused) {
    std::filesystem::create_directories(directory / "a");
    agent::authority::save_credentials(
        directory / "a/authority",
        agent::authority::found_cluster(agent::authority::make_authority(1'800'000'000'000),
                                        {"a", agent::authority::HostRole::server, 1, {"10.0.0.1"}},
                                        1'800'000'000'000));
    {
        const agent::cli::UnfinishedFile first(file + ".unfinished");

        EXPECT_EQ(run("save", "a").code, agent::cli::exit_failed);
        EXPECT_TRUE(std::filesystem::exists(first.path()));
        EXPECT_FALSE(std::filesystem::exists(file));
    }
    EXPECT_EQ(run("save", "a").code, agent::cli::exit_ok);
}

TEST_F(AuthorityCommand, what_cannot_be_done_is_said) {
    EXPECT_THAT(run("save", "a").err, HasSubstr("/authority"));
    EXPECT_THAT(run("restore", "a", "10.0.0.1").err, HasSubstr("cannot read"));
    EXPECT_THAT(run("restore", "a", "host1").err, HasSubstr("\"host1\""));
}

}  // namespace
