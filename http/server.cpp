#include "http/server.hpp"

#include "agent/discovery/catalog/abroad.hpp"
#include "agent/status/overview/picture.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/log.hpp"
#include "coord/base/loop.hpp"
#include "coord/base/reporter.hpp"
#include "http/consul/event.hpp"
#include "http/roster/ready.hpp"
#include "http/routes.hpp"
#include "http/server/api.hpp"
#include "http/server/blocking_query.hpp"
#include "http/server/connection.hpp"
#include "http/server/consul_view.hpp"
#include "http/server/cross_origin.hpp"
#include "http/server/event_feed.hpp"
#include "http/server/gzip.hpp"
#include "http/server/kv_view.hpp"
#include "http/server/list_cache.hpp"
#include "http/server/listener.hpp"
#include "http/server/proxy.hpp"
#include "http/server/router.hpp"
#include "http/server/tls_sessions.hpp"
#include "http/server/tls_threads.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>

#include <stdexcept>
#include <thread>
#include <unistd.h>
#include <unordered_map>
#include <unordered_set>

namespace http {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

constexpr std::size_t unix_reserve = 100;  // connections

// It is the cause of failed writes and of old answers, but not of errors in the request.
void explain_revocation(Response& response, const std::string& revocation) {
    constexpr const char* name = "X-Roster-Explanation";
    if (response.status / 100 == 4) return;
    std::erase_if(response.header, [](const auto& field) { return field.first == name; });
    response.header.emplace_back(name, revocation);
}

// This agent's names: its node, its host, and the names of the node and of the API in DNS.
CrossOriginRules cross_origin_rules(const ServerOptions& options,
                                    const agent::sites::Sites* sites = nullptr) {
    const auto* const site = sites == nullptr ? nullptr : sites->own();
    CrossOriginRules rules{options.config.names, {}};
    rules.names.insert(rules.names.end(), {options.node, options.host});
    const auto servers = std::string(agent::servers_service) + ".service.";
    for (const auto& below : {options.node + ".node.", servers}) {
        rules.names.push_back(below + options.domain);
        rules.names.push_back(below + options.datacenter + "." + options.domain);
        if (site != nullptr) rules.names.push_back(below + site->name + "." + options.domain);
    }
    std::erase(rules.names, std::string());
    for (const auto& [name, value] : options.config.response_headers) {
        if (equal_ignoring_case(name, "Access-Control-Allow-Origin")) rules.allow_origin = value;
    }
    return rules;
}

ConnectionOptions connection_options(const ServerOptions& options, Workers& workers) {
    ConnectionOptions connection;
    connection.workers = &workers;
    connection.limits = options.limits;
    connection.body_bytes_max = options.config.body_bytes_max;
    for (const auto& [name, value] : options.config.response_headers) {
        if (!equal_ignoring_case(name, "Content-Length"))
            connection.response_headers.emplace_back(name, value);
    }
    return connection;
}

std::shared_ptr<const agent::rights::Permissions> nobody_is_held() {
    return std::make_shared<const agent::rights::Permissions>(
        agent::config::AccessControl::off, std::vector<agent::config::Grant>(), ::geteuid());
}

}  // namespace

// Members are destroyed from the bottom up, except `io`: it is destroyed first, because its
// coroutines refer to all the others.
struct Server::Parts {
    Parts(ServerOptions what, AgentParts of_agent)
        : options(std::move(what)),
          behind(std::move(of_agent)),
          queries(*io, options.limits.waiting_max),
          door(*io, behind.stores.io),
          gate(options.permissions ? options.permissions : nobody_is_held(),
               options.clock_ms,
               options.node),
          api({.options = options,
               .stores = behind.stores,
               .catalog = catalog,
               .picture = picture,
               .kv = kv,
               .consul = consul,
               .queries = queries,
               .events = events,
               .lists = lists,
               .workers = workers,
               .agent = door,
               .gate = gate,
               .own_metrics = [this] { return metrics(); },
               .proxy = proxy},
              behind),
          router(api, table, path_rules()),
          cross_origin(cross_origin_rules(options)),
          connection(connection_options(options, workers)),
          tls_connection(connection),
          memory(options.config.clients_bytes_max) {}
    ~Parts();
    Parts(const Parts&) = delete;
    Parts& operator=(const Parts&) = delete;

    void open(std::string protocol, std::string where, ModuleServer* module = nullptr);
    coord::Task<void> accept(Listener& listener);
    void sweep();
    [[nodiscard]] bool has_room(std::size_t reserve, const agent::host::Caller& caller) const;
    void begin(Connection::Socket socket, Who who, TlsThreads::Finish relay = {});
    void begin(std::shared_ptr<coord::EstablishedTls> client, Who who);
    coord::Task<Response> answer(Request& request, bool has_tls);
    coord::Task<void>
    serve(std::shared_ptr<Connection> client, std::string account, TlsThreads::Finish relay);
    void refuse(Connection::Socket socket);
    void follow_rights();
    void close_all();
    [[nodiscard]] std::vector<coord::Metric> metrics() const;
    void overview_changed() {
        events.forget_overviews();
        queries.touch({std::string(overview_key), std::string(stream_key)}, catalog.index());
    }

    std::unique_ptr<asio::io_context> io = std::make_unique<asio::io_context>(1);
    ServerOptions options;
    const AgentParts behind;
    CatalogView catalog;
    agent::overview::Picture picture{
        options.dns_question,
        [this] {
            return agent::Now{agent::steady_now(), options.clock_ms ? options.clock_ms() : 0};
        },
        options.has_dns_name};
    std::string revocation;  // see OwnState
    KvView kv;
    ConsulView consul;
    BlockingQueries queries;
    EventFeed events;
    Workers workers{*io};
    TlsThreads tls_threads{*io, count_spare_processors()};
    ListCache lists{workers};
    AgentDoor door;
    Gate gate;
    std::unique_ptr<Proxy> proxy;
    RouteApi api;
    const std::vector<Route> table = routes(behind.extensions.routes);
    Router router;
    CrossOrigin cross_origin;
    ConnectionOptions connection;
    ConnectionOptions tls_connection;
    std::optional<TlsSessions> tls;  // for http.tls_listen
    ClientMemory memory;
    ConnectionCounters counters;
    coord::Fault not_accepting{"http.server", "accept_failing", coord::Severity::problem};
    std::unordered_set<std::shared_ptr<Connection>> connections;
    std::unordered_map<std::string, std::size_t> per_account;  // open connections
    std::vector<std::unique_ptr<ModuleServer>> modules;
    std::vector<Listener> listeners;
    std::optional<coord::Loop> sweeping{
        std::in_place, *io, "http sweep", coord::LoopTimes(), [this] { sweep(); }};
    bool is_sweeping = false;
    bool stopping = false;
    std::thread thread;
};

Server::Parts::~Parts() {
    workers.stop();
    tls_threads.stop();
    for (const auto& listener : listeners) {
        if (!listener.unix_path.empty()) ::unlink(listener.unix_path.c_str());
    }
    listeners.clear();
    modules.clear();
    connections.clear();
    sweeping.reset();
    tls.reset();
    proxy.reset();
    gate.stop();
    router.stop();
    api.sync_test->lack.reset();  // It has a timer of `io`.
    io.reset();
}

void Server::Parts::open(std::string protocol, std::string where, ModuleServer* module) {
    Listener listener{.protocol = std::move(protocol),
                      .where = std::move(where),
                      .acceptor = decltype(Listener::acceptor)(*io),
                      .module = module};
    listen(listener, options.sockets);
    listeners.push_back(std::move(listener));
}

coord::Task<void> Server::Parts::accept(Listener& listener) {
    while (!stopping) {
        auto [failed, socket] = co_await listener.acceptor.async_accept(coord::use_tuple);
        if (stopping) break;
        if (failed) {
            // Usually out of file descriptors: wait until other connections close.
            not_accepting.raise("HTTP cannot accept connections: " + failed.message(),
                                std::chrono::seconds(10));
            asio::steady_timer pause(*io, std::chrono::milliseconds(100));
            co_await pause.async_wait(coord::use_tuple);
            continue;
        }
        auto caller = gate.meet(socket.native_handle());
        error_code ignored;
        if (listener.unix_path.empty()) socket.set_option(asio::ip::tcp::no_delay(true), ignored);
        if (listener.module != nullptr) {
            listener.module->serve(std::move(socket), std::move(caller));
            continue;
        }
        const auto reserve = listener.unix_path.empty() ? 0 : unix_reserve;
        if (!has_room(reserve, caller->caller)) {
            if (listener.has_tls)
                counters.refused.add();  // An answer would need a handshake first.
            else
                refuse(std::move(socket));
            continue;
        }
        if (listener.has_tls)
            begin(tls->begin(std::move(socket)), std::move(caller));
        else
            begin(std::move(socket), std::move(caller));
    }
}

void Server::Parts::begin(Connection::Socket socket, Who who, TlsThreads::Finish relay) {
    const auto account = agent::host::account_of(who->caller);
    auto client = std::make_shared<Connection>(
        std::move(socket), std::move(who), relay ? tls_connection : connection, memory, counters);
    connections.insert(client);
    if (!is_sweeping) sweep();
    ++per_account[account];
    coord::spawn(*io, "http connection", [this, client, account, relay = std::move(relay)] {
        return serve(client, account, relay);
    });
}

void Server::Parts::begin(std::shared_ptr<coord::EstablishedTls> client, Who who) {
    asio::local::stream_protocol::socket near(*io);
    TlsThreads::Finish relay;
    if (client && has_room(0, who->caller)) relay = tls_threads.relay(std::move(client), near);
    if (!relay) return counters.refused.add();
    begin(std::move(near), std::move(who), std::move(relay));
}

coord::Task<Response> Server::Parts::answer(Request& request, bool has_tls) {
    if (has_tls) request.is_local = false;  // The relay's unix socket is not the client's.
    // Neither the Host that a probe names nor a token that has expired makes the agent unready.
    if (request.target.path == ready_path) request.header = {{"Host", "localhost"}};
    auto refusal = cross_origin.refuse(request);
    for (const auto& of_module : behind.extensions.refusals)
        if (!refusal) refusal = of_module(api, request, has_tls);
    if (!refusal && options.waits_to_join && needs_cluster(request.target.path))
        refusal = plain(503, "This host has not joined its cluster: 'roster status' says why");
    if (refusal) co_return std::move(*refusal);
    try {
        auto response = co_await router.answer(request);
        if (!revocation.empty()) explain_revocation(response, revocation);
        if (should_compress(request, response)) co_await compress(workers, response);
        co_return response;
    } catch (const std::exception& escaped) {  // Only this request fails, not the agent.
        coord::logger("http.server")
            .error("request failed method={} path={} what=\"{}\"",
                   request.method,
                   request.target.path,
                   escaped.what());
    }
    co_return plain(500, "Internal Server Error: see the agent's log");
}

// One user or host gets at most half of the connections. Root and the agent's user are exempt.
bool Server::Parts::has_room(std::size_t reserve, const agent::host::Caller& caller) const {
    const auto max = options.config.connections_max;
    if (connections.size() >= max + reserve) return false;
    const bool is_trusted = caller.user == 0U || caller.user == ::geteuid();
    const auto open = per_account.find(agent::host::account_of(caller));
    return is_trusted || open == per_account.end() || open->second < (max + 1) / 2;
}

coord::Task<void> Server::Parts::serve(std::shared_ptr<Connection> client,
                                       std::string account,
                                       TlsThreads::Finish relay) {
    co_await client->run();
    if (relay) co_await relay(options.limits.reply);
    connections.erase(client);
    if (--per_account[account] == 0) per_account.erase(account);
}

void Server::Parts::refuse(Connection::Socket socket) {
    constexpr std::string_view sentence =
        "HTTP/1.1 429 Too Many Requests\r\nContent-Type: text/plain\r\nConnection: close\r\n"
        "Content-Length: 34\r\n\r\nToo many connections to this agent";
    counters.refused.add();
    error_code ignored;
    socket.non_blocking(true, ignored);
    socket.send(asio::buffer(sentence), 0, ignored);
    socket.shutdown(Connection::Socket::shutdown_send, ignored);
}

// Closes the connections past their deadline, with one timer for all. That rests while there is
// nothing to close or to forget.
void Server::Parts::sweep() {
    using std::chrono::milliseconds;
    const auto now = Connection::Clock::now();
    for (const auto& client : connections) client->close_if_late(now);
    lists.forget_idle(now);
    if (picture.take_deadline()) overview_changed();
    is_sweeping = !connections.empty();
    if (!is_sweeping) {
        if (!lists.is_empty()) sweeping->wake_after(std::chrono::minutes(1));
        return;
    }
    const auto& limits = options.limits;
    const auto shortest = std::min({limits.idle, limits.request, limits.reply});
    sweeping->wake_after(std::clamp(shortest / 4, milliseconds(10), milliseconds(500)));
}

// Event streams end, so that their callers are judged again.
void Server::Parts::follow_rights() {
    for (const auto& module : modules) module->on_rights_changed();
    events.forget_overviews();
    queries.touch({std::string(stream_key)}, catalog.index());
}

void Server::Parts::close_all() {
    stopping = true;
    error_code ignored;
    for (auto& listener : listeners) listener.acceptor.close(ignored);
    for (const auto& client : connections) client->close();
}

std::vector<coord::Metric> Server::Parts::metrics() const {
    auto all = router.metrics();
    append(all, counters.metrics.read());
    append(all, memory.metrics());
    append(all, cross_origin.metrics());
    append(all, gate.metrics());
    append(all, queries.metrics());
    append(all, lists.metrics());
    append(all, workers.metrics());
    if (proxy) append(all, proxy->metrics());
    if (tls) append(all, tls->metrics());
    return all;
}

Server::Server(ServerOptions options, AgentParts behind)
    : parts_(std::make_unique<Parts>(std::move(options), std::move(behind))) {
    auto& parts = *parts_;
    parts.connection.answer = [&parts](Request& request) { return parts.answer(request, false); };
    parts.tls_connection.answer = [&parts](Request& request) {
        return parts.answer(request, true);
    };
    if (parts.behind.stores.following != nullptr)
        parts.proxy = std::make_unique<Proxy>(*parts.io, parts.api);
    for (const auto& where : parts.options.config.listen) parts.open("http", where);
    const auto& config = parts.options.config;
    if (!config.tls_listen.empty()) parts.tls.emplace(*parts.io, config);
    for (const auto& where : config.tls_listen) {
        parts.open("http", where);
        parts.listeners.back().has_tls = true;
    }
}

Server::~Server() { stop(); }

std::vector<std::string> Server::add(const ModuleListeners& listeners) {
    auto& parts = *parts_;
    assert(!parts.thread.joinable());
    auto* const module = parts.modules.emplace_back(listeners.make_server(parts.api)).get();
    std::vector<std::string> failures;
    for (const auto& where : listeners.listen) {
        try {
            parts.open(listeners.protocol, where, module);
        } catch (const std::runtime_error& failed) {
            failures.emplace_back(failed.what());
        }
    }
    return failures;
}

void Server::start() {
    auto& parts = *parts_;
    assert(!parts.thread.joinable());
    for (auto& listener : parts.listeners) {
        coord::spawn(*parts.io, "http accept", [&] { return parts.accept(listener); });
        coord::logger("http.server")
            .info("listening address={} port={}{}{}",
                  listener.where,
                  listener.port,
                  listener.module != nullptr ? " protocol=" + listener.protocol : "",
                  listener.has_tls ? " tls=true" : "");
    }
    parts.sweeping->start_asleep();
    parts.workers.start(count_spare_processors());
    parts.thread = std::thread(coord::with_reporter([&io = *parts.io] { io.run(); }));
}

void Server::stop() {
    auto& parts = *parts_;
    parts.door.close();
    if (!parts.thread.joinable()) return;
    asio::post(*parts.io, [&parts] { parts.close_all(); });
    // Do not wait for work on the agent thread: stop() may be running on it.
    asio::post(*parts.io, [&io = *parts.io] { io.stop(); });
    parts.thread.join();
    parts.workers.stop();
    parts.tls_threads.stop();
}

void Server::serve(const std::shared_ptr<coord::EstablishedTls>& client) {
    parts_->door.post(
        [&parts = *parts_, client] { parts.begin(client, parts.gate.meet(*client)); });
}

void Server::publish(const std::shared_ptr<const agent::catalog::Publication>& publication) {
    parts_->door.post([&parts = *parts_, publication] {
        const auto touched = parts.catalog.apply(*publication, std::chrono::steady_clock::now());
        parts.picture.apply(*publication);
        parts.events.add(*narrow(publication, agent::catalog::Scope::home), parts.catalog.index());
        if (touched.restored) parts.queries.wake_all();
        parts.queries.touch(touched.keys, parts.catalog.index());
        if (touched.all_services) {
            parts.queries.touch_all_with(service_key(""), parts.catalog.index());
            parts.cross_origin.replace(cross_origin_rules(parts.options, parts.catalog.sites()));
        }
        parts.queries.touch({std::string(stream_key)}, parts.catalog.index());
        for (const auto& module : parts.modules) module->on_catalog_changed(touched);
    });
}

void Server::publish(const std::shared_ptr<const agent::bulletins::Bulletins>& bulletins) {
    parts_->door.post([&parts = *parts_, bulletins] {
        parts.picture.apply(*bulletins);
        parts.overview_changed();
    });
}

void Server::publish(const std::shared_ptr<const agent::expectations::Expectations>& expectations) {
    parts_->door.post([&parts = *parts_, expectations] {
        if (parts.picture.apply(*expectations)) parts.overview_changed();
    });
}

void Server::publish(const std::shared_ptr<const agent::overview::OwnState>& own) {
    parts_->door.post([&parts = *parts_, own] {
        parts.picture.apply(*own);
        parts.revocation = own->revocation();
        parts.overview_changed();
    });
}

void Server::publish(const std::shared_ptr<const agent::gate::PlannedWork>& planned) {
    parts_->door.post([&parts = *parts_, planned] {
        parts.picture.apply(*planned);
        parts.overview_changed();
    });
}

void Server::publish(const std::shared_ptr<const agent::keys::KvPublication>& publication) {
    parts_->door.post([&parts = *parts_, publication] {
        const auto change = parts.kv.apply(*publication);
        if (change.restored) parts.queries.wake_all();
        parts.queries.touch_kv(change.keys, parts.kv.index());
    });
}

void Server::publish(const std::shared_ptr<const agent::journal::News>& news) {
    parts_->door.post([&parts = *parts_, news] {
        parts.events.add(*news);
        parts.queries.touch({std::string(journal_key)}, news->revision);
        if (!news->entries.empty())
            parts.queries.touch({std::string(stream_key)}, parts.catalog.index());
    });
}

void Server::publish(const std::shared_ptr<const agent::rights::Permissions>& permissions) {
    parts_->door.post([&parts = *parts_, permissions] {
        parts.gate.replace(permissions);
        parts.follow_rights();
    });
}

void Server::publish(const std::shared_ptr<const agent::rights::AclTable>& tokens) {
    parts_->door.post([&parts = *parts_, tokens] {
        parts.gate.replace(tokens);
        parts.follow_rights();
    });
}

void Server::publish(const std::shared_ptr<const agent::consul::ConsulPublication>& publication) {
    auto wanted = without_foreign_events(*publication, parts_->behind.stores.registrar);
    parts_->door.post([&parts = *parts_, wanted = std::move(wanted)] {
        const auto touched = parts.consul.apply(wanted);
        if (touched.restored) parts.queries.wake_all();
        parts.queries.touch(touched.keys, parts.consul.index());
    });
}

std::vector<std::uint16_t> Server::ports() const {
    std::vector<std::uint16_t> ports;
    for (const auto& listener : parts_->listeners) ports.push_back(listener.port);
    return ports;
}

std::vector<coord::Metric> Server::own_metrics() const { return parts_->metrics(); }

std::vector<coord::Metric> Server::tls_metrics() const {
    return parts_->tls ? parts_->tls->metrics() : std::vector<coord::Metric>();
}

}  // namespace http
