#include "agent/cli/resolver/resolver_removal.hpp"

#include "tests/support/fake_agent.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>

namespace {

namespace fs = std::filesystem;

class ResolverRemoval : public ::testing::Test {
protected:
    ResolverRemoval() { fs::create_directories(root_ / "etc/roster/roster.d"); }

    void write(const char* path, const std::string& text) { std::ofstream(root_ / path) << text; }
    tests::Ran remove(std::vector<std::string> more = {}) {
        more.insert(more.begin(), {"resolver", "remove", "--root", root_.path().string()});
        return tests::run_command(more);
    }

    coord::TemporaryDirectory root_;
    const char* settings_file = "etc/roster/roster.d/resolver_dns.toml";
    const std::string agent_line = "nameserver 127.0.0.2\n";
    const std::string our_text = std::string(agent::cli::file_mark) + agent_line;
};

TEST_F(ResolverRemoval, a_resolv_conf_that_somebody_else_has_written_since_stays) {
    write("etc/resolv.conf", "nameserver 10.0.0.9\n");
    write("etc/resolv.conf.before-roster", "nameserver 10.0.0.1\n");

    EXPECT_EQ(remove().code, agent::cli::exit_ok);

    EXPECT_EQ(agent::cli::read_file(root_ / "etc/resolv.conf"), "nameserver 10.0.0.9\n");
    EXPECT_FALSE(fs::exists(root_ / "etc/resolv.conf.before-roster"));
    EXPECT_EQ(remove().out, "nothing to remove\n");
}

TEST_F(ResolverRemoval, the_agent_is_found_by_its_address_in_an_edited_file) {
    const std::string before = "nameserver 10.0.0.1\n";
    const std::string added = "nameserver 10.0.0.9\n";
    for (const auto& [edited, after] : {std::pair("# managed\n" + our_text + before, before),
                                        {agent_line + agent_line + agent_line + before, before},
                                        {agent_line, before},
                                        {added + agent_line + before, added + before}}) {
        write("etc/resolv.conf", edited);
        write("etc/resolv.conf.before-roster", before);

        EXPECT_EQ(remove().code, agent::cli::exit_ok);

        EXPECT_EQ(agent::cli::read_file(root_ / "etc/resolv.conf"), after) << edited;
    }
}

TEST_F(ResolverRemoval, the_agent_is_found_at_the_address_of_its_configuration) {
    write("roster.toml", "dns.listen = [\"10.0.0.5:53\"]\n");
    write("etc/resolv.conf", "nameserver 10.0.0.5\nnameserver 10.0.0.9\n");
    write("etc/resolv.conf.before-roster", "nameserver 10.0.0.1\n");

    remove({"--config", (root_ / "roster.toml").string()});

    EXPECT_EQ(agent::cli::read_file(root_ / "etc/resolv.conf"), "nameserver 10.0.0.9\n");
}

TEST_F(ResolverRemoval, a_file_in_which_the_user_has_named_the_agent_stays) {
    write("etc/resolv.conf", agent_line);

    EXPECT_EQ(remove().code, agent::cli::exit_ok);

    EXPECT_EQ(agent::cli::read_file(root_ / "etc/resolv.conf"), agent_line);
}

TEST_F(ResolverRemoval, without_the_copy_the_listed_servers_come_back) {
    const std::string before = "nameserver 10.0.0.1\nsearch a.example\n";
    write("etc/resolv.conf", agent_line + agent_line + agent_line + before + "options edns0\n");
    write(settings_file, "# managed\n" + std::string(agent::cli::file_mark));

    EXPECT_EQ(remove().code, agent::cli::exit_ok);

    EXPECT_EQ(agent::cli::read_file(root_ / "etc/resolv.conf"), before);
    EXPECT_FALSE(fs::exists(root_ / settings_file));
}

TEST_F(ResolverRemoval, without_the_copy_and_other_servers_nothing_changes) {
    write("etc/resolv.conf", our_text);
    write(settings_file, std::string(agent::cli::file_mark));

    const auto ran = remove();

    EXPECT_EQ(ran.code, agent::cli::exit_failed);
    EXPECT_NE(ran.err.find("before-roster"), std::string::npos);
    EXPECT_EQ(agent::cli::read_file(root_ / "etc/resolv.conf"), our_text);
    EXPECT_TRUE(fs::exists(root_ / settings_file));
}

TEST_F(ResolverRemoval, the_domain_of_the_name_module_goes_too) {
    fs::create_symlink("corp.internal", root_ / "etc/roster.domain");

    EXPECT_NE(remove({"--print"}).out.find("rm " + (root_ / "etc/roster.domain").string()),
              std::string::npos);
    remove();

    EXPECT_FALSE(fs::is_symlink(root_ / "etc/roster.domain"));
}

}  // namespace
