#include "agent/base/config/config.hpp"
#include "tests/support/authority.hpp"
#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <unistd.h>

namespace {

namespace fs = std::filesystem;

class ValidateCommand : public testing::Test {
protected:
    ValidateCommand()
        : folder_(fs::path(testing::TempDir()) / ("validate_" + std::to_string(::getpid()))) {
        fs::create_directories(folder_ / "services.d");
    }
    ~ValidateCommand() override { fs::remove_all(folder_); }

    std::string write(const std::string& name, const std::string& text) {
        std::ofstream(folder_ / name) << text;
        return (folder_ / name).string();
    }

    // What the examples of TLS name below /etc/roster/tls, in our folder.
    std::string with_certificates(std::string text) {
        const tests::Authority authority;
        write("ca.pem", authority.pem);
        write("peer-ca.pem", authority.pem);
        for (const std::string name : {"server", "peer", "agent"}) {
            const auto issued = authority.issue();
            write(name + ".pem", issued.pem);
            write(name + ".key", issued.key_pem);
        }
        const std::string named = "/etc/roster/tls";
        for (auto at = text.find(named); at != std::string::npos; at = text.find(named)) {
            text.replace(at, named.size(), folder_.string());
        }
        return text;
    }

    fs::path folder_;
};

TEST_F(ValidateCommand, a_right_file_is_ok) {
    const auto file = write("roster.toml", "node = \"a\"\n");

    const auto ran = tests::run_command({"validate", file});

    EXPECT_EQ(ran.code, agent::cli::exit_ok);
    EXPECT_EQ(ran.out, file + ": ok\n");
}

TEST_F(ValidateCommand, a_missing_part_of_a_right_configuration_is_an_error) {
    write("roster.toml", "node = \"a\"\n");
    fs::create_directories(folder_ / "roster.d");
    const auto part = (folder_ / "roster.d/none.toml").string();

    const auto missing = tests::run_command({"validate", part});
    write("roster.d/none.toml", "domain = \"a\"\n");

    EXPECT_EQ(missing.code, agent::cli::exit_failed);
    EXPECT_NE(missing.err.find(part), std::string::npos);
    EXPECT_EQ(tests::run_command({"validate", part}).code, agent::cli::exit_ok);
}

TEST_F(ValidateCommand, an_expired_certificate_is_warned_of) {
    const tests::Authority authority;
    const auto issued = authority.issue({.valid_from = -200, .valid_until = -100});
    const auto certificate = write("cert.pem", issued.pem);
    const auto file = write("roster.toml",
                            "[coord.tls]\nlisten = [\"127.0.0.1:2281\"]\ncert = \"" + certificate +
                                "\"\nkey = \"" + write("key.pem", issued.key_pem) + "\"\n");

    const auto ran = tests::run_command({"validate", file});

    EXPECT_EQ(ran.code, agent::cli::exit_ok);
    EXPECT_TRUE(ran.err.starts_with(file + ": warning: " + certificate)) << ran.err;
}

TEST_F(ValidateCommand, what_other_rooms_find_wrong_is_an_error_too) {
    const auto file = write("roster.toml", "domain = \"a\"\n");
    const auto find_faults = [](const agent::config::Config& config) {
        return std::vector<std::string>{"no domain: " + config.domain, "nothing else"};
    };

    const auto ran = tests::run_command({"validate", file}, find_faults);

    EXPECT_EQ(ran.code, agent::cli::exit_failed);
    EXPECT_EQ(ran.out, "");
    EXPECT_EQ(ran.err, file + ": no domain: a\n" + file + ": nothing else\n");
}

TEST_F(ValidateCommand, every_error_of_every_file_is_printed) {
    const auto one = write("one.toml", "nod = \"a\"\n[dns]\nworkers = 0\n");
    const auto two = write("two.toml", "x = \n");

    const auto ran = tests::run_command({"validate", one, two});

    EXPECT_EQ(ran.code, agent::cli::exit_failed);
    EXPECT_NE(ran.err.find(one + ":1: unknown key \"nod\": did you mean \"node\"?\n"),
              std::string::npos);
    EXPECT_NE(ran.err.find(one + ":3: "), std::string::npos);
    EXPECT_NE(ran.err.find(two + ":1: "), std::string::npos);
}

TEST_F(ValidateCommand, files_of_a_services_d_declare_services_only) {
    const auto good = write("services.d/web.toml", "[[service]]\nname = \"web\"\n");
    EXPECT_EQ(tests::run_command({"validate", good}).out, good + ": ok\n");

    const auto bad = write("services.d/x.toml", "node = \"a\"\n");
    const auto ran = tests::run_command({"validate", (folder_ / "services.d").string()});
    EXPECT_EQ(ran.code, agent::cli::exit_failed);
    EXPECT_EQ(ran.out, good + ": ok\n");
    EXPECT_EQ(ran.err, bad + ":1: unknown key \"node\": choose one of check and service\n");
}

TEST_F(ValidateCommand, a_part_in_roster_d_is_checked_with_the_whole) {
    fs::create_directories(folder_ / "roster.d");
    const auto main = write("roster.toml", "[[dns.key]]\nname = \"k\"\nsecret = \"YWJj\"\n");
    const auto part = write("roster.d/a.toml", "[dns.update]\nkey = \"k\"\nnames = \"*\"\n");

    for (const auto& given : {main, part, (folder_ / "roster.d").string()}) {
        const auto ran = tests::run_command({"validate", given});
        EXPECT_EQ(ran.out, main + ": ok\n") << given << ran.err;
    }

    write("roster.d/a.toml", "[dns.update]\nkey = \"x\"\nnames = \"*\"\n");
    EXPECT_NE(tests::run_command({"validate", main}).err.find(part + ":2: "), std::string::npos);
}

TEST_F(ValidateCommand, a_file_that_the_agent_skips_is_named) {
    fs::create_directories(folder_ / "roster.d");
    const auto main = write("roster.toml", "");
    for (const auto* name : {"roster.d/a.conf", "roster.d/a.json", "roster.d/.a.toml"}) {
        const auto ran = tests::run_command({"validate", write(name, "nonsense")});
        EXPECT_EQ(ran.code, agent::cli::exit_failed) << name;
        EXPECT_EQ(ran.out, "") << name;
    }
    const auto yaml = write("services.d/web.yml", "");

    const auto ran = tests::run_command({"validate", main});

    EXPECT_EQ(ran.code, agent::cli::exit_ok);
    EXPECT_NE(ran.err.find("roster.d/a.conf: warning: "), std::string::npos) << ran.err;
    EXPECT_NE(ran.err.find(yaml + ": warning: "), std::string::npos) << ran.err;
    EXPECT_TRUE(tests::run_command({"validate", yaml}).err.starts_with(yaml + ": warning: "));
}

TEST_F(ValidateCommand, services_d_is_checked_against_the_configuration) {
    const auto main =
        write("roster.toml", "[[command]]\nname = \"flush\"\nrun = [\"/bin/true\"]\n");
    const auto web = (folder_ / "services.d/web.toml").string();
    fs::create_symlink(folder_ / "linked", web);
    for (const auto& given : {main, web, (folder_ / "services.d/").string(), folder_.string()}) {
        write("linked", "[[service]]\nname = \"web\"\nrepair = \"flush\"\n");
        EXPECT_EQ(tests::run_command({"validate", given}).err, "") << given;
        write("linked", "[[service]]\nname = \"web\"\nrepair = \"flsuh\"\n");
        const auto ran = tests::run_command({"validate", given});
        EXPECT_EQ(ran.code, agent::cli::exit_failed) << given;
        EXPECT_TRUE(ran.err.starts_with(web + ":3: ")) << ran.err;
    }
    fs::remove(main);
    EXPECT_TRUE(tests::run_command({"validate", web}).err.starts_with(web + ": warning: "));
}

TEST_F(ValidateCommand, files_that_do_not_fit_together_are_warned_of) {
    write("services.d/a.hcl", "service \"web\" {}");
    const auto twice = write("services.d/b.hcl", "service \"web\" {}");
    const auto lost = write("services.d/c.hcl", R"(check "c" { service_id = "wbe" ttl = "1m" })");

    const auto ran = tests::run_command({"validate", (folder_ / "services.d").string()});

    EXPECT_NE(ran.err.find(twice + ": warning: "), std::string::npos) << ran.err;
    EXPECT_NE(ran.err.find(lost + ": warning: "), std::string::npos) << ran.err;
}

TEST_F(ValidateCommand, the_packaged_configuration_is_right_also_when_uncommented) {
    const auto packaged = fs::path(__FILE__).parent_path() / "../../../../packaging/roster.toml";
    EXPECT_EQ(tests::run_command({"validate", packaged.string()}).code, agent::cli::exit_ok);

    std::ifstream in(packaged);
    std::string text;
    for (std::string line; std::getline(in, line);) {
        const bool is_prose = line.starts_with("# ") && !line.starts_with("#  ");
        if (line.starts_with("#node_id")) continue;  // Its default is no value it may be given.
        // They exclude coord.peer_listen.
        if (line.starts_with("#secret_file = \"/etc/roster/secret") || line.starts_with("#token") ||
            line.starts_with("#voters") || line.starts_with("#replace_after"))
            continue;
        if (!is_prose) text += (line.starts_with("#") ? line.substr(1) : line) + "\n";
    }
    EXPECT_NE(text.find("deregister_critical_after"), std::string::npos);
    const auto ran = tests::run_command({"validate", write("all.toml", with_certificates(text))});
    std::istringstream said(ran.err);  // Only the files that it names are missing.
    for (std::string line; std::getline(said, line);)
        EXPECT_TRUE(line.find("warning") != std::string::npos ||
                    line.find("cannot open") != std::string::npos)
            << line;
}

TEST_F(ValidateCommand, a_folder_may_hold_the_main_file_and_must_hold_some) {
    const auto main = write("roster.toml", "node = \"a\"\n");

    EXPECT_EQ(tests::run_command({"validate", folder_.string()}).out, main + ": ok\n");

    const auto empty = (folder_ / "services.d").string();
    const auto ran = tests::run_command({"validate", empty});
    EXPECT_EQ(ran.code, agent::cli::exit_failed);
    EXPECT_NE(ran.err.find(empty), std::string::npos) << ran.err;
}

TEST_F(ValidateCommand, a_missing_template_is_named_and_a_wrong_one_is_an_error_with_its_line) {
    const auto source = (folder_ / "main.mustache").string();
    const auto file = write("roster.toml",
                            "[[sink]]\nname = 'a'\nkind = 'template'\nservices = ['web']\n"
                            "into = '/a'\ntemplate = '" +
                                source + "'\n");
    const auto missing = tests::run_command({"validate", file});
    EXPECT_EQ(missing.code, agent::cli::exit_ok);
    EXPECT_NE(missing.err.find(source), std::string::npos) << missing.err;

    write("main.mustache", "a\nb\n{{> part}}\n");
    EXPECT_EQ(tests::run_command({"validate", file}).code, agent::cli::exit_failed);
    for (const std::string wrong : {"{{#services}}", "{{/services}}", "{{name", "{{nmae}}"}) {
        const auto part = write("part.mustache", "a\n" + wrong + "\n");
        const auto ran = tests::run_command({"validate", file});
        EXPECT_EQ(ran.code, agent::cli::exit_failed) << wrong;
        EXPECT_NE(ran.err.find(part + ":2: "), std::string::npos) << ran.err;
    }

    write("part.mustache", "{{#services}}{{name}}{{/services}}\n");
    EXPECT_EQ(tests::run_command({"validate", file}).code, agent::cli::exit_ok);
}

}  // namespace
