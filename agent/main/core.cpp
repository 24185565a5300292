#include "agent/main/core.hpp"

#include "agent/base/net/within.hpp"
#include "agent/discovery/registry/retired_host.hpp"
#include "agent/main/options.hpp"
#include "coord/base/encoding.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>

#include <algorithm>
#include <utility>

namespace agent::main {

namespace asio = boost::asio;

namespace {

// Runs on the core's thread. An agent is a session that has the znode of a node.
coord::Task<coord::MembershipAnswer> order_and_count(coord::Server& server,
                                                     coord::MembershipOrder order) {
    auto answer = co_await server.order(std::move(order));
    auto agents = server.count_sessions(nodes_root);
    for (auto& listed : answer.servers)
        if (listed.role != coord::ListedServer::Role::waiting)
            listed.agents = agents[listed.member];
    co_return answer;
}

coord::Task<bool> knock(host::Prober* prober, asio::ip::tcp::endpoint server) {
    const host::PortTest test{{server.address().to_string(), server.port()},
                              std::chrono::milliseconds(500),
                              host::Approach::knock};
    const auto result = co_await prober->test(test);
    co_return result.answer != host::PortAnswer::silent;
}

// `serve` is read on the thread of `io` only.
Core::Serve serve_on(asio::io_context& io, const Core::Serve& serve) {
    return [&](const auto& client) { asio::post(io, [&serve, client] { serve(client); }); };
}

}  // namespace

Core::Core(asio::io_context& io,
           const config::Config& config,
           authority::HostMembership& membership,
           const Embed& embed,
           const host::Clocks& clocks)
    : io_(io),
      config_(config),
      membership_(membership),
      is_of_cluster_(!membership.cluster().empty()),
      clock_(clocks) {
    const auto& connect = config_.coord.connect;
    if (membership.is_waiting()) {
        ensemble_ = "none";
    } else if (connect.empty()) {
        embedded_ = embed(server_options(membership), backup_options(config_));
        if (membership.was_agent()) ensemble_ = membership.cluster();
    } else {
        ensemble_ = is_of_cluster_ ? membership.cluster() : connect;
        foreign_.emplace(io_, connect);
    }
}

void Core::serve(Serve http, Serve site) {
    serve_http_ = std::move(http);
    serve_site_ = std::move(site);
}

coord::ServerOptions Core::server_options(authority::HostMembership& membership) {
    auto options = core_options(config_);
    membership.complete(options);
    options.wall_clock_ms = [this] { return clock_.now_ms(); };
    if (options.hosts) {
        options.hosts->serve_http = serve_on(io_, serve_http_);
        options.hosts->serve_site = serve_on(io_, serve_site_);
    }
    if (minds_silence())
        options.on_silence = [this](coord::HostSilence silence) {
            asio::post(io_, [this, silence = std::move(silence)] { on_silence_(silence); });
        };
    gate_.emplace(permissions(config_));
    options.find_rights = [this](int socket, const coord::TlsPeer* certificate) {
        return gate_->meet(socket, certificate);
    };
    options.find_rate_limit = [this](const auto& account) {
        return gate_->find_rate_limit(account);
    };
    options.find_account = [](int socket) { return host::account_of(host::find_caller(socket)); };
    return options;
}

coord::ClientOptions Core::client_options(host::Prober& prober) {
    auto options = agent::main::client_options(config_);
    if (minds_silence()) {
        // So it has another server when the mark of a dead one is there.
        options.kernel_silence_max = config_.guard.silent_after - std::chrono::milliseconds(200);
        options.knock = std::bind_front(knock, &prober);
    }
    if (foreign_) return options;
    options.connect = dialled_address;
    if (has_fallback()) options.tls = coord::ClientTls{config_.coord.tls.files, {}};
    // No limit counts this connection: other clients cannot lock this agent out of its own core.
    options.dial = [this] { return embedded_ ? embedded_->server().dial() : -1; };
    return options;
}

void Core::wait() {
    if (embedded_) embedded_->wait();
}

std::string Core::address() const {
    if (!embedded_) return config_.coord.connect;
    const auto& listen = config_.coord.listen.front();
    auto host = listen.substr(0, listen.rfind(':'));
    if (host.empty() || host == "0.0.0.0" || host == "*") host = "127.0.0.1";
    if (host == "[::]") host = "[::1]";
    return host + ":" + std::to_string(embedded_->port());
}

std::uint64_t Core::member() const { return coord::number(embedded_->server().status().self); }

bool Core::is_full() const {
    const auto status = embedded_->server().status();
    return std::ranges::any_of(status.members, [&](const auto& server) {
        return server.member.id == status.self && server.is_full;
    });
}

bool Core::has_leader() const {
    return embedded_ ? !embedded_->server().status().leader.empty() : !membership_.is_waiting();
}

// Commands run on the core's thread; their results return to the agent's. The lambdas are not
// coroutines: one of those would read its captures after the door is gone.
http::CoreDoor Core::door() {
    if (!embedded_) return {};
    return {.order =
                [this](coord::MembershipOrder order) {
                    return asio::co_spawn(embedded_->io(),
                                          order_and_count(embedded_->server(), std::move(order)),
                                          asio::use_awaitable);
                },
            .save_snapshot =
                [this] {
                    return asio::co_spawn(
                        embedded_->io(), embedded_->server().save_snapshot(), asio::use_awaitable);
                },
            .ask_for_lack =
                [this] {
                    return asio::co_spawn(
                        embedded_->io(), embedded_->server().ask_for_lack(), asio::use_awaitable);
                }};
}

std::function<coord::Task<coord::MembershipAnswer>()> Core::server_list() {
    if (!embedded_) return {};
    return [this] {
        return asio::co_spawn(embedded_->io(),
                              embedded_->server().order(coord::MembershipOrder()),
                              asio::use_awaitable);
    };
}

http::CoordStatus Core::status(bool is_connected) const {
    if (foreign_) {
        // Servers may refuse to name their leader; then the connect string stands for all of them.
        const auto leader = foreign_->leader();
        return {is_connected, leader.empty() ? config_.coord.connect : leader, foreign_->servers()};
    }
    if (!embedded_) return {};
    const auto status = embedded_->server().status();
    return {.known_leader = status.serving,
            .leader = status.leader,
            .peers = status.peers,
            .is_server = true,
            .leads = status.role == coord::Role::leader,
            .last_zxid = status.last_zxid};
}

std::string Core::waits_for() const {
    return embedded_ ? embedded_->server().waits_for() : membership_.waits_for();
}

void Core::turn(std::function<void()> then) {
    if (!embedded_) return then();
    asio::post(embedded_->io(), [this, then = std::move(then)] { asio::post(io_, then); });
}

void Core::reload(const std::shared_ptr<const rights::Permissions>& permissions) {
    if (embedded_)
        asio::post(embedded_->io(), [this, permissions] { gate_->replace(permissions); });
}

// A host that is off keeps its name until it is revoked.
void Core::publish(const catalog::Publication& publication) {
    if (!embedded_) return;
    std::vector<std::string> come;
    std::vector<std::string> gone;
    for (const auto& node : publication.nodes) {
        if (!node.after || node.after->record.external) continue;
        const auto& record = node.after->record;
        if (registry::is_revoked(record))
            gone.push_back(record.name);
        else if (!node.before)
            come.push_back(record.name);
    }
    if (come.empty() && gone.empty()) return;
    asio::post(embedded_->io(), [this, come = std::move(come), gone = std::move(gone)] {
        for (const auto& name : come) gate_->add_host(name);
        for (const auto& name : gone) gate_->remove_host(name);
    });
}

void Core::reload_tls() {
    if (!embedded_) return;
    asio::post(embedded_->io(), [&server = embedded_->server()] { server.reload_tls(); });
}

void Core::on_session_state(coord::SessionState state) {
    if (foreign_ && !is_of_cluster_ && state == coord::SessionState::connected)
        foreign_->find_leader();
}

void Core::stop() {
    if (foreign_) foreign_->stop();
}

coord::Task<void> Core::send_agents_away() {
    if (!embedded_) co_return;
    auto sending = embedded_->server().send_agents_away();
    const auto await = [](asio::io_context& io, coord::Task<void> work) -> coord::Task<bool> {
        co_await asio::co_spawn(io, std::move(work), asio::use_awaitable);
        co_return true;
    };
    // The core's thread may hang in a write.
    auto sent = await(embedded_->io(), std::move(sending));
    co_await net::within(io_, std::chrono::seconds(11), "send agents away", std::move(sent));
}

std::vector<coord::Metric> Core::metrics() const {
    if (!embedded_) return {};
    auto metrics = embedded_->metrics();
    append(metrics, gate_->metrics());
    return metrics;
}

}  // namespace agent::main
