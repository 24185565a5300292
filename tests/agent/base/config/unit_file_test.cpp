#include "agent/base/config/unit_file.hpp"

#include "agent/base/config/file.hpp"
#include "agent/base/config/unit_syntax.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace {

using testing::HasSubstr;

agent::config::UnitDeclaration read(std::string_view unit, const std::string& text) {
    return agent::config::read_unit_files(unit, {{"/etc/x.conf", text}});
}

TEST(UnitFile, a_section_declares_a_service) {
    const auto declared = read("web.service", R"([Unit]
Description=The web server
[X-Roster]
Name = shop
Port=8080
Tags=primary \
     eu
Meta=version=1.2 owner=team-a
# A comment
Check=http://127.0.0.1:8080/health 127.0.0.1:8080
[Service]
ExecStart=/bin/true
Port=nonsense
)");

    ASSERT_TRUE(declared.service) << declared.fault;
    const auto& service = *declared.service;
    EXPECT_EQ(service.name, "shop");
    EXPECT_EQ(service.id, "web");
    EXPECT_EQ(service.unit, "web.service");
    EXPECT_EQ(service.port, 8080);
    EXPECT_EQ(service.tags, (std::vector<std::string>{"primary", "eu"}));
    EXPECT_EQ(service.meta.at("owner"), "team-a");
    ASSERT_EQ(service.checks.size(), 2U);
    EXPECT_EQ(service.checks[0].http, "http://127.0.0.1:8080/health");
    EXPECT_EQ(service.checks[1].tcp, "127.0.0.1:8080");
}

TEST(UnitFile, an_instance_of_a_template_has_a_service_of_its_own) {
    const auto declared = read("web@81.service", "[X-Roster]\nPort=80%i\nTags=%n 100%%\n");

    ASSERT_TRUE(declared.service) << declared.fault;
    EXPECT_EQ(declared.service->name, "web");
    EXPECT_EQ(declared.service->id, "web@81");
    EXPECT_EQ(declared.service->port, 8081);
    EXPECT_EQ(declared.service->tags, (std::vector<std::string>{"web@81.service", "100%"}));
}

TEST(UnitFile, later_files_replace_values_and_lengthen_lists) {
    const auto declared =
        agent::config::read_unit_files("web.service",
                                       {{"a", "[X-Roster]\nPort=1\nTags=a\nMeta=k=1"},
                                        {"b", "[X-Roster]\nPort=2\nTags=b\nMeta=\nMeta=l=2"}});

    ASSERT_TRUE(declared.service) << declared.fault;
    EXPECT_EQ(declared.service->port, 2);
    EXPECT_EQ(declared.service->tags, (std::vector<std::string>{"a", "b"}));
    EXPECT_EQ(declared.service->meta, (std::map<std::string, std::string>{{"l", "2"}}));
}

TEST(UnitFile, zero_is_a_number_to_expect_and_nothing_is_none) {
    const auto zero = read("web.service", "[X-Roster]\nExpect=0\n").service.value();
    EXPECT_EQ(read("web.service", agent::config::write_section(zero)).service.value().expect, 0);
    EXPECT_FALSE(read("web.service", "[X-Roster]\nExpect=3\nExpect=\n").service.value().expect);
    EXPECT_FALSE(read("web.service", "[X-Roster]\nExpect=many\n").service);
}

TEST(UnitFile, reads_and_writes_a_boolean_as_systemd_does) {
    const auto yes = read("web.service", "[X-Roster]\nEphemeral=on\n").service.value();
    EXPECT_TRUE(read("web.service", agent::config::write_section(yes)).service.value().ephemeral);
    EXPECT_FALSE(read("web.service", "[X-Roster]\nEphemeral=no\n").service.value().ephemeral);
    EXPECT_FALSE(read("web.service", "[X-Roster]\nEphemeral=perhaps\n").service);
}

TEST(UnitFile, an_empty_section_is_enough) {
    EXPECT_EQ(read("web.service", "[X-Roster]").service.value().name, "web");
}

TEST(UnitFile, a_unit_without_the_section_declares_nothing) {
    const auto declared = read("web.service", "[Service]\nExecStart=/bin/true\n");

    EXPECT_FALSE(declared.service);
    EXPECT_EQ(declared.fault, "");
}

TEST(UnitFile, what_is_written_reads_back_as_the_same) {
    const std::string section = "[X-Roster]\nID=w1\nName=shop\nTags=100%% b\nMeta=k=v=w\nPort=80\n"
                                "Check=http://localhost/%%20\nCheck=localhost:80\n";

    const auto declared = read("web.service", section);

    ASSERT_TRUE(declared.service) << declared.fault;
    EXPECT_EQ(declared.service->tags[0], "100%");
    EXPECT_EQ(agent::config::write_section(*declared.service), section);
}

TEST(UnitFile, is_written_as_any_other_section_of_systemd) {
    const auto declared = read("web@2.service", R"([X-Roster]
Name = "shop"
Address='[fd00::1]'
Port=080%i
Tags="two words" \
# a comment
; another
    'id %i'
Meta=owner="team a" 'note=x=y'
Check="http://localhost/?q=a%%20b"
)");

    ASSERT_TRUE(declared.service) << declared.fault;
    const auto& service = *declared.service;
    EXPECT_EQ(service.name, "shop");
    EXPECT_EQ(service.address, "fd00::1");
    EXPECT_EQ(service.port, 802);
    EXPECT_EQ(service.tags, (std::vector<std::string>{"two words", "id 2"}));
    EXPECT_EQ(service.meta,
              (std::map<std::string, std::string>{{"note", "x=y"}, {"owner", "team a"}}));
    EXPECT_EQ(service.checks.at(0).http, "http://localhost/?q=a%20b");
}

TEST(UnitFile, any_text_reads_back_from_what_is_written) {
    agent::ServiceDefinition service;
    service.unit = "web.service";
    service.id = "w1";
    for (const std::string text :
         {"a b", " a ", "it's", "\"quoted\"", "C:\\", "100% %n", "two\nlines", "#1"}) {
        service.name = text;
        service.tags = {text, "b"};
        service.meta = {{"k", text}};

        const auto again = read("web.service", agent::config::write_section(service));

        ASSERT_TRUE(again.service) << text << ": " << again.fault;
        EXPECT_EQ(*again.service, service);
    }
}

TEST(UnitFile, takes_what_a_file_takes) {
    const auto declared = read("web.service", R"([X-Roster]
Weight=5 warning=2
Zone=a
Region=eu
EnableTagOverride=yes
Ports=admin port=9000
Ports=name=http port=80 default=yes
TaggedAddresses=wan address=192.0.2.7 port=80
Timeout=3s
Check=http://localhost/?a=b interval=2s start_period=30s header=Host=shop expected_status=200 \
      expected_status=204 fall=3 initial_status=passing repair=restart
Check=script="test -e /run/%N" tag=primary timeout=1s
Check=h2ping=localhost:80 h2ping_use_tls=no id=ping
Check=ttl=1m
)");
    const auto file = agent::config::parse_services_file(R"([[service]]
name = "web"
unit = "web.service"
weights = { passing = 5, warning = 2 }
zone = "a"
region = "eu"
enable_tag_override = true
ports = [{ name = "admin", port = 9000 }, { name = "http", port = 80, default = true }]
tagged_addresses = { wan = { address = "192.0.2.7", port = 80 } }
[[service.check]]
http = "http://localhost/?a=b"
interval = "2s"
timeout = "3s"
start_period = "30s"
header = { Host = "shop" }
expected_status = [200, 204]
fall = 3
initial_status = "passing"
[[service.check]]
script = "test -e /run/web"
tag = "primary"
interval = "10s"
timeout = "1s"
[[service.check]]
h2ping = "localhost:80"
h2ping_use_tls = false
id = "ping"
interval = "10s"
timeout = "3s"
[[service.check]]
ttl = "1m"
timeout = "3s"
)",
                                                         "web.toml");
    auto expected = std::get<agent::config::ServicesFile>(file).services.at(0);
    for (auto& check : expected.checks) check.source = agent::Source::unit;

    ASSERT_TRUE(declared.service) << declared.fault;
    EXPECT_EQ(*declared.service, expected);
    ASSERT_EQ(declared.repairs.size(), 1U);
    EXPECT_EQ(declared.repairs[0].check, "service:web:1");
    const auto again = read("web.service", agent::config::write_section(expected));
    ASSERT_TRUE(again.service) << again.fault;
    EXPECT_EQ(again.service->checks, expected.checks);
    EXPECT_EQ(again.service->weights, expected.weights);
}

TEST(UnitFile, a_wrong_check_is_a_fault_that_shows_no_value) {
    for (const std::string words : {"interval=2s",
                                    "localhost:80 intervall=2s",
                                    "localhost:80 interval=secret",
                                    "localhost:80 interval=0s",
                                    "localhost:80 http=http://secret/",
                                    "localhost:80 tcp=secret:81",
                                    "http://localhost/ header=secret",
                                    "script=secret args=secret",
                                    "ttl=1s interval=1s",
                                    "localhost:80 fall=-1",
                                    "localhost:80 =secret",
                                    "localhost:80 tag=a repair=restart",
                                    "script=\"secret"}) {
        const auto fault = read("web.service", "[X-Roster]\nCheck=" + words).fault;

        EXPECT_TRUE(fault.starts_with("/etc/x.conf:2: Check=")) << words << ": " << fault;
        EXPECT_THAT(fault, testing::Not(HasSubstr("secret")));
    }
}

TEST(UnitFile, an_alias_matches_by_its_name_and_not_by_a_wildcard) {
    using agent::config::match_unit;

    EXPECT_EQ(match_unit("mysql.service", "mariadb.service", {"mysql.service"}), "mysql.service");
    EXPECT_EQ(match_unit("m*.service", "mariadb.service", {"mysql.service"}), "mariadb.service");
    EXPECT_EQ(match_unit("my*.service", "mariadb.service", {"mysql.service"}), "");
    EXPECT_EQ(match_unit("my@*.service", "maria@1.service", {"my@1.service"}), "my@1.service");
}

TEST(UnitFile, names_the_file_that_removes_the_drain) {
    using agent::config::find_drain_remover;
    const agent::config::UnitFile drain{
        "a", "[Service]\nExecStop=\nExecStop=-+/usr/bin/roster drain --unit %n\n"};
    const agent::config::UnitFile other{"b", "[Service]\nExecStop=\nExecStop=/bin/stop\n"};

    EXPECT_EQ(find_drain_remover({drain, other}), "b");
    EXPECT_EQ(find_drain_remover({other, drain}), "");
    EXPECT_EQ(find_drain_remover({drain, other, drain}), "");
}

TEST(UnitFile, nonsense_is_a_fault_with_its_place) {
    const auto fault_of = [](const std::string& entry) {
        return read("web.service", "[X-Roster]\n" + entry + "\n").fault;
    };

    EXPECT_THAT(fault_of("Prot=80"), HasSubstr("\"Port\""));
    for (const std::string entry :
         {"Port=http", "Port=65536", "Check=localhost", "Address=0.0.0.0", "Tags=\"a b"}) {
        const auto key = entry.substr(0, entry.find('=') + 1);
        EXPECT_TRUE(fault_of(entry).starts_with("/etc/x.conf:2: " + key)) << fault_of(entry);
    }
    EXPECT_TRUE(fault_of("Port").starts_with("/etc/x.conf:2: "));
    EXPECT_NE(fault_of(std::string("\0\xff[", 3)), "");
}

}  // namespace
