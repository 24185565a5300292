#include "agent/base/config/coord.hpp"

#include "tests/agent/configuration_text.hpp"
#include "tests/support/authority.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace {

using std::chrono::milliseconds;
using tests::good;
using tests::Lines;
using tests::wrong;

TEST(CoordSection, backups_are_switched_on_by_their_table) {
    EXPECT_FALSE(good("").coord.backup);
    const auto defaults = good("[coord.backup]").coord.backup.value();
    EXPECT_EQ(defaults.folder, "backups");
    EXPECT_EQ(defaults.interval, std::chrono::hours(1));
    EXPECT_EQ(defaults.keep, 24U);
    const auto chosen = good("[coord.backup]\nfolder = \"/mnt/b\"\ninterval = \"24h\"\nkeep = 7")
                            .coord.backup.value();
    EXPECT_EQ(chosen.folder, "/mnt/b");
    EXPECT_EQ(chosen.interval, std::chrono::hours(24));
    EXPECT_EQ(chosen.keep, 7U);

    EXPECT_EQ(wrong("[coord.backup]\nfolder = \"\""), Lines{"2: folder "});
    EXPECT_EQ(wrong("[coord.backup]\nkeep = 0"), Lines{"2: keep"});
    EXPECT_EQ(wrong("[coord]\nconnect = \"zk1\"\n[coord.backup]"), Lines{"3: connect"});
}

// Certificates in a directory of their own.
class TlsConfig : public testing::Test {
protected:
    TlsConfig() {
        const auto issued = authority_.issue();
        tests::write_file(path("cert.pem"), issued.pem);
        tests::write_file(path("key.pem"), issued.key_pem);
        tests::write_file(path("other.pem"), authority_.issue().key_pem);
        tests::write_file(path("ca.pem"), authority_.pem);
    }
    [[nodiscard]] std::string path(const std::string& name) const {
        return (directory_.path() / name).string();
    }
    // `cert = "…/cert.pem"`, a line.
    [[nodiscard]] std::string line(const std::string& key, const std::string& file) const {
        return key + " = \"" + path(file) + "\"\n";
    }

    coord::TemporaryDirectory directory_;
    tests::Authority authority_;
};

TEST_F(TlsConfig, the_tables_of_tls_are_read) {
    const auto config =
        good("[coord.tls]\nlisten = [\"0.0.0.0:2281\"]\n" + line("cert", "cert.pem") +
             line("key", "key.pem") + line("ca", "ca.pem") + "[coord.connect_tls]\n" +
             line("ca", "ca.pem") + "server_name = \"zk.example\"\n");

    EXPECT_EQ(config.coord.tls.listen, Lines{"0.0.0.0:2281"});
    EXPECT_EQ(config.coord.tls.files.certificate, path("cert.pem"));
    EXPECT_EQ(config.coord.tls.files.key, path("key.pem"));
    EXPECT_EQ(config.coord.tls.files.authorities, path("ca.pem"));
    EXPECT_EQ(config.coord.tls.files.client_certificate, coord::ClientCertificate::required);
    EXPECT_TRUE(config.coord.connect_tls.enabled);
    EXPECT_EQ(config.coord.connect_tls.server_name, "zk.example");
    EXPECT_TRUE(config.coord.connect_tls.files.certificate.empty());
    EXPECT_FALSE(good("[coord]\n").coord.connect_tls.enabled);
}

TEST_F(TlsConfig, clients_are_asked_for_certificates_as_configured) {
    const auto asked = [&](const std::string& more) {
        return good("[coord.tls]\nlisten = [\"127.0.0.1:2281\"]\n" + line("cert", "cert.pem") +
                    line("key", "key.pem") + more)
            .coord.tls.files.client_certificate;
    };
    EXPECT_EQ(asked(""), coord::ClientCertificate::none);
    EXPECT_EQ(asked(line("ca", "ca.pem") + "client_auth = \"optional\"\n"),
              coord::ClientCertificate::optional);
    EXPECT_EQ(asked(line("ca", "ca.pem") + "client_auth = \"none\"\n"),
              coord::ClientCertificate::none);
}

TEST_F(TlsConfig, what_is_wrong_with_a_certificate_is_said_at_its_line) {
    const std::string head = "[coord.tls]\nlisten = [\"127.0.0.1:2281\"]\n";
    EXPECT_EQ(wrong("[coord.tls]\n"), (Lines{"1: listen 0.0.0.0:2281", "1: cert", "1: key"}));
    EXPECT_EQ(wrong(head + line("cert", "none.pem") + line("key", "key.pem")), Lines{"3:"});
    EXPECT_EQ(wrong(head + line("cert", "cert.pem") + line("key", "other.pem")), Lines{"4:"});
    EXPECT_EQ(wrong(head + line("cert", "cert.pem") + line("key", "key.pem") +
                    "client_auth = \"required\"\n"),
              Lines{"5: client_auth ca"});
    EXPECT_EQ(wrong("[coord.connect_tls]\n" + line("ca", "key.pem")), Lines{"2:"});
    EXPECT_EQ(wrong("[coord.connect_tls]\n" + line("cert", "cert.pem")), Lines{"1: key"});
}

TEST(CoordSection, the_limits_of_the_core_have_a_table_of_their_own) {
    const auto config = good(R"(
[coord]
four_letter_words = ["mntr", "wchs"]
enforce_quota = true
super_digest = "super:xQJmxLMiHGwaqBvst5y6rkB6HQs="
super_subject = "CN=admin"
read_only_mode = true
[coord.limits]
frame_bytes_max = 2097152
handshake_timeout = "3s"
connections_per_address_max = 60
)");

    EXPECT_EQ(config.coord.limits.frame_bytes_max, 2097152U);
    EXPECT_EQ(config.coord.limits.handshake_timeout, milliseconds(3000));
    EXPECT_EQ(config.coord.limits.connections_per_address_max, 60U);
    EXPECT_EQ(config.coord.limits.connections_max, 20'000U);
    EXPECT_EQ(config.coord.four_letter_words, (Lines{"mntr", "wchs"}));
    EXPECT_EQ(config.coord.super_digest, "super:xQJmxLMiHGwaqBvst5y6rkB6HQs=");
    EXPECT_EQ(config.coord.super_subject, "CN=admin");
    EXPECT_TRUE(config.coord.enforce_quota);
    EXPECT_TRUE(config.coord.read_only_mode);
}

TEST(CoordSection, what_the_core_answers_unless_told_otherwise_is_what_monitoring_asks) {
    EXPECT_EQ(good("").coord.four_letter_words, (Lines{"ruok", "srvr", "stat", "mntr", "isro"}));
    EXPECT_FALSE(good("").coord.enforce_quota);
    EXPECT_FALSE(good("").coord.read_only_mode);
}

TEST(CoordSection, every_limit_can_be_set_to_its_least_and_its_most_and_no_further) {
    coord::ServerLimits limits;
    coord::each_limit(limits, [](const std::string& key, const auto&, auto least, auto most) {
        const auto text = [&](auto value, int beyond) {
            if constexpr (std::is_same_v<decltype(value), milliseconds>) {
                return "\"" + std::to_string(value.count() + beyond) + "ms\"";
            } else {
                return std::to_string(static_cast<std::int64_t>(value) + beyond);
            }
        };
        const auto table = "[coord.limits]\nsession_timeout_min = \"100ms\"\n"
                           "session_timeout_max = \"24h\"\noutput_pause_bytes = 4096\n"
                           "output_bytes_max = 4294967296\n";
        const auto file = [&](const std::string& value) {
            const std::string kept = table;
            const auto at = kept.find("\n" + key + " = ");
            if (at == std::string::npos) return kept + key + " = " + value;
            const auto end = kept.find('\n', at + 1);
            return kept.substr(0, at + 1) + key + " = " + value + kept.substr(end);
        };
        EXPECT_TRUE(wrong(file(text(least, 0))).empty()) << file(text(least, 0));
        EXPECT_TRUE(wrong(file(text(most, 0))).empty()) << file(text(most, 0));
        EXPECT_FALSE(wrong(file(text(least, -1))).empty()) << key;
        EXPECT_FALSE(wrong(file(text(most, 1))).empty()) << key;
    });
}

TEST(CoordSection, limits_that_contradict_each_other_are_refused) {
    EXPECT_EQ(wrong("[coord.limits]\nsession_timeout_min = \"50s\""),
              Lines{"2: session_timeout_min session_timeout_max"});
    EXPECT_EQ(wrong("[coord.limits]\noutput_bytes_max = 2097152\noutput_pause_bytes = 4194304"),
              Lines{"3: output_pause_bytes output_bytes_max"});
}

TEST(CoordSection, a_core_that_nobody_can_reach_is_refused) {
    EXPECT_EQ(wrong("[coord]\nlisten = []\n"), Lines{"2: listen"});
}

TEST(CoordSection, a_password_in_the_place_of_the_digest_of_super_is_refused) {
    EXPECT_EQ(wrong("[coord]\nsuper_digest = \"super:admin\"\n").size(), 1U);
    EXPECT_EQ(wrong("[coord]\nsuper_digest = \":xQJmxLMiHGwaqBvst5y6rkB6HQs=\"\n").size(), 1U);
    EXPECT_EQ(wrong("[coord]\nsuper_digest = \"root:xQJmxLMiHGwaqBvst5y6rkB6HQs=\"\n"), Lines{});
}

// What is wrong with these servers, once it is known whose configuration it is.
std::string fault_of(std::string_view coord) {
    auto config = good("[coord]\n" + std::string(coord));
    agent::config::complete(config);
    return agent::config::find_peer_fault(config.coord);
}

TEST(CoordSection, servers_that_form_a_cluster_are_read) {
    const auto config = good(R"([coord]
peer_listen = "10.0.0.1:2888"
servers = ["10.0.0.1:2888", "host2:2888", "[::1]:2888"]
peer_plain = true
)");

    EXPECT_EQ(config.coord.peer_listen, "10.0.0.1:2888");
    EXPECT_EQ(config.coord.servers, (Lines{"10.0.0.1:2888", "host2:2888", "[::1]:2888"}));
    EXPECT_TRUE(config.coord.peer_plain);
    EXPECT_EQ(fault_of(R"(peer_listen = "127.0.0.1:2888")"), "");
    EXPECT_EQ(fault_of(""), "");
}

TEST(CoordSection, links_of_servers_are_plain_on_the_loopback_or_when_that_is_said) {
    const auto* const exposed = R"([coord]
peer_listen = "10.0.0.1:2888"
)";
    EXPECT_EQ(wrong(exposed), Lines{"2:"});
    EXPECT_EQ(wrong("[coord]\npeer_listen = \"127.0.0.1:1\"\nservers = [\"host:1\"]").size(), 1U);
    EXPECT_EQ(wrong("[coord]\npeer_listen = \"0.0.0.0:1\"").size(), 1U);

    good(std::string(exposed) + "peer_plain = true\n");
    good("[coord]\npeer_listen = \"127.0.0.1:1\"\nservers = [\"127.0.0.1:1\", \"localhost:2\"]");
}

TEST(CoordSection, who_is_no_server_is_told_how_to_be_a_client_of_them) {
    EXPECT_EQ(wrong("[coord]\nservers = [\"127.0.0.1:1\"]"),
              Lines{"2: servers peer_listen connect"});

    const auto fault = fault_of("peer_listen = \"127.0.0.1:1\"\nservers = [\"127.0.0.1:2\"]");
    EXPECT_NE(fault.find("127.0.0.1:1"), std::string::npos) << fault;
    EXPECT_NE(fault.find("127.0.0.1:2"), std::string::npos) << fault;
}

TEST(CoordSection, a_server_and_a_client_of_other_servers_is_one_too_many) {
    EXPECT_EQ(wrong("[coord]\nconnect = \"zk1\"\npeer_listen = \"127.0.0.1:1\""),
              Lines{"3: peer_listen connect"});
}

TEST(CoordSection, a_list_of_servers_must_be_one) {
    const auto with = [](const std::string& servers) {
        return wrong("[coord]\npeer_listen = \"127.0.0.1:1\"\nservers = [" + servers + "]").size();
    };
    EXPECT_EQ(with("\"127.0.0.1:1\", \"127.0.0.1:1\""), 1U);
    EXPECT_EQ(with("\"127.0.0.1\""), 1U);
    EXPECT_EQ(with("\"0.0.0.0:1\""), 1U);
    EXPECT_EQ(with("\"127.0.0.1:0\""), 1U);
    std::string many;
    for (int port = 1; port <= 16; ++port) many += "\"127.0.0.1:" + std::to_string(port) + "\",";
    EXPECT_EQ(with(many), 1U);
}

TEST(CoordSection, a_server_on_all_addresses_is_the_listed_one_that_this_machine_has) {
    auto config = good(R"([coord]
peer_listen = "0.0.0.0:2888"
servers = ["127.0.0.1:2888", "192.0.2.1:2888"]
peer_plain = true
)");
    agent::config::complete(config);

    EXPECT_EQ(config.coord.peer_address, "127.0.0.1:2888");
    EXPECT_EQ(agent::config::find_peer_fault(config.coord), "");
    const auto elsewhere = fault_of(
        "peer_listen = \"0.0.0.0:2888\"\nservers = [\"192.0.2.1:2888\"]\npeer_plain = true");
    EXPECT_NE(elsewhere.find("192.0.2.1:2888"), std::string::npos) << elsewhere;
    EXPECT_NE(fault_of("peer_listen = \"0.0.0.0:2888\"\npeer_plain = true").find("peer_address"),
              std::string::npos);
}

}  // namespace
