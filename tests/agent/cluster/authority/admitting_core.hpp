#pragma once
// A server of the core that admits hosts, and its agent's client: what agent/main puts together.
//
// Fed by:  the tests of agent/cluster/authority.
// Thread:  the test's, which runs the loop with run_task or run_until.

#include "agent/cluster/authority/admissions.hpp"
#include "agent/cluster/authority/certificate_client.hpp"
#include "agent/cluster/authority/invitation_store.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace agent::authority {

struct AdmittingCore : testing::Test {
    // The secret's file is in `directory`.
    explicit AdmittingCore(config::ClusterConfig given = {}) : cluster(std::move(given)) {
        client.start();
        EXPECT_TRUE(coord::run_until(
            io, [this] { return client.state() == coord::SessionState::connected; }));
        const CertifiedHost self{"first", HostRole::server, 1, {"127.0.0.1"}};
        EXPECT_TRUE(std::holds_alternative<std::monostate>(
            coord::run_task(io, admissions.tree().found(self))));
    }
    ~AdmittingCore() override { client.abandon(); }

    static Credentials found_cluster(const std::filesystem::path& directory) {
        Credentials made;
        made.role = HostRole::server;
        made.address = "127.0.0.1";
        made.servers = {"127.0.0.1"};
        made.authority = make_authority(now_at_start);
        made.key = make_private_key();
        made.certificate = issue(made.authority,
                                 make_request(made.key),
                                 {"first", HostRole::server, 1, {"127.0.0.1"}},
                                 now_at_start)
                               .value();
        save_credentials(directory / "authority", made);
        return made;
    }
    coord::ServerOptions core_options() {
        coord::ServerOptions options;
        options.tick = std::chrono::milliseconds(100);
        options.tls_listen = {"127.0.0.1:0"};
        options.tls = tls_files(directory / "authority");
        options.tls.client_certificate = coord::ClientCertificate::optional;
        options.tls.admits = true;
        auto& hosts = options.hosts.emplace();
        hosts.keys = authority_path(credentials.authority_name()) + "/keys";
        hosts.describes = AdmittedHost::describes;
        hosts.answer = [this](std::string request, std::string from, auto reply) {
            coord::spawn(io, "answer", [this, request, from, reply]() -> coord::Task<void> {
                reply(co_await admissions.answer(request, from));
            });
        };
        return options;
    }
    [[nodiscard]] config::ClusterConfig with_secret(config::ClusterConfig given) const {
        if (!given.secret_file.empty()) given.secret_file = directory.path() / given.secret_file;
        return given;
    }
    coord::ClientOptions client_options() {
        coord::ClientOptions options;
        options.connect = "127.0.0.1:1";
        options.dial = [this] { return core.dial(); };
        return options;
    }

    void restart_core() {
        const auto is_connected = [this] {
            return client.state() == coord::SessionState::connected;
        };
        core.stop();
        EXPECT_TRUE(coord::run_until(io, [&] { return !is_connected(); }));
        core.start();
        EXPECT_TRUE(coord::run_until(io, is_connected));
    }

    JoinToken invite(HostRole role = HostRole::agent, std::int64_t hosts = 1) {
        auto invited = coord::run_task(io, create_invitation(admissions.tree(), {role, hosts}));
        auto token = std::get<JoinToken>(invited);
        token.address = "127.0.0.1:" + std::to_string(core.tls_port());
        return token;
    }
    JoinAnswer ask(const JoinToken& token, JoinRequest request) {
        return coord::run_task(
            io, request_certificate(io, token.address, token.authority, std::move(request)));
    }
    JoinAnswer join(const JoinToken& token, const std::string& node, const std::string& key) {
        return ask(token, {token.secret, node, make_request(key), 7});
    }

    static inline const std::int64_t now_at_start = 1000 * std::int64_t{::time(nullptr)};
    const coord::TemporaryDirectory directory;
    std::int64_t now_ms = now_at_start;
    Credentials credentials = found_cluster(directory.path());
    boost::asio::io_context io;
    coord::RunningCore core{core_options()};
    coord::Client client{io, client_options()};
    config::ClusterConfig cluster;
    Admissions admissions{{client, credentials, [this] { return now_ms; }, with_secret(cluster)}};
};

}  // namespace agent::authority
