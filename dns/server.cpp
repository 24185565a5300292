#include "dns/server.hpp"

#include "coord/base/log.hpp"
#include "coord/base/loop.hpp"
#include "coord/base/reporter.hpp"
#include "coord/base/tls_context.hpp"
#include "dns/answering/counters.hpp"
#include "dns/answering/responder.hpp"
#include "dns/forward/forwarder.hpp"
#include "dns/gap_filler.hpp"
#include "dns/names/answer_compiler.hpp"
#include "dns/names/answer_table.hpp"
#include "dns/names/compile_backlog.hpp"
#include "dns/names/gaps.hpp"
#include "dns/names/grammar.hpp"
#include "dns/names/virtual_answers.hpp"
#include "dns/names/zone_draft.hpp"
#include "dns/names/zone_serial.hpp"
#include "dns/settings.hpp"
#include "dns/tcp_listener.hpp"
#include "dns/transfer/transfer.hpp"
#include "dns/udp_worker.hpp"
#include "dns/update/updater.hpp"
#include "dns/update/zone_lookup.hpp"
#include "dns/wire/tsig.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>
#include <atomic>
#include <cassert>
#include <chrono>
#include <limits>
#include <optional>
#include <random>
#include <set>
#include <stdexcept>
#include <system_error>
#include <thread>
#include <utility>

namespace dns {

namespace {

constexpr int port_tries_max = 16;
constexpr std::size_t gap_slots = 256;                     // in each queue
constexpr std::chrono::milliseconds between_slices{10};    // for the agent thread's other work
constexpr int draft_pause_factor = 19;                     // times as long as the last draft took
constexpr std::chrono::milliseconds draft_pause_max{500};  // as between two serials

std::uint64_t random_seed() {
    std::random_device device;
    return std::uint64_t{device()} << 32U | device();
}

// Returns the error's message with a lower-case first letter, to end a sentence.
std::string reason(const std::error_code& error) {
    auto text = error.message();
    if (!text.empty() && text[0] >= 'A' && text[0] <= 'Z')
        text[0] = static_cast<char>(text[0] + 32);
    return text;
}

}  // namespace

// The order matters: members are destroyed in reverse, so workers and listeners go before the table
// that they read.
struct Server::Parts {
    explicit Parts(ServerOptions how)
        : options(std::move(how)),
          grammar(options.domain,
                  options.datacenter,
                  options.config.reverse,
                  forwarded_domains(options.config.forward)),
          statics(compile_records(options.config, grammar)),
          draft(grammar, options.config.transfer_records_max),
          keys(keyring_of(options.config)),
          backlog(CompileBacklog::usual_slice, transferred() != nullptr),
          compiler(table,
                   grammar,
                   {.ttl = options.config.ttl,
                    .service_ttl = options.config.service_ttl,
                    .selection = agent::verdict::dns_question(options.config, options.zone),
                    .node = options.node,
                    .address = options.address,
                    .browse = options.config.browse,
                    .static_names = keys_of(statics),
                    .awaits_dynamic_names = options.updates.has_value(),
                    .exact_at = exact_at(),
                    .draft = transferred(),
                    .defers_draft = true,
                    .forwards = options.config.forward.enabled}),
          responder(table, grammar, responder_options()) {
        const auto& config = options.config;
        if (config.forward.enabled) inbox.emplace();
        if (options.agent_io != nullptr) gap_inbox.emplace(gap_slots, true);
        NameWriter writer(table, transferred());
        for (auto& name : statics) writer.put(Space::forward, name.key, std::move(name.answers));
        if (transferred() != nullptr) {
            auto with = transfer_settings(config, keys);
            with.unix_seconds = options.unix_seconds;
            transfers.emplace(io, grammar, table, std::move(with));
        }
        assert(options.agent_io != nullptr || (!options.updates && options.following == nullptr));
        if (options.updates) emplace_updater();
        if (options.agent_io != nullptr) emplace_loops(*options.agent_io);
        if (!config.tls_listen.empty()) tls = tls_context(io, config);
        metrics.add({coord::MetricKind::gauge, "roster_dns_names", "Names in the answer table."},
                    [this] { return table.names(); });
    }

    ResponderOptions responder_options();
    void build_forwarder();
    void build_gap_filler();
    coord::Task<bool> know_virtual(std::string service, Client client, bool is_local);
    template <class Bind>
    void listen(const std::string& text, Bind bind);
    void bind(const boost::asio::ip::tcp::endpoint& endpoint, Addresses addresses);
    void bind_tls(const boost::asio::ip::tcp::endpoint& endpoint);
    template <class Publication>
    void apply(const Publication& publication);
    void emplace_loops(boost::asio::io_context& agent_io);
    void draft_zones();
    void work_off_backlog();
    [[nodiscard]] decltype(ServerOptions::exact_at) exact_at() const {
        if (!options.exact_at) return {};
        return [this] { return backlog.is_empty() ? options.exact_at() : std::nullopt; };
    }
    void emplace_updater();
    [[nodiscard]] TakeUpdate take_update();
    [[nodiscard]] TcpOptions tcp_options(const boost::asio::ip::tcp::endpoint& endpoint);
    [[nodiscard]] std::size_t udp_bytes_max(const boost::asio::ip::address& address) const {
        return address.is_loopback() ? options.config.udp_bytes_max_loopback
                                     : options.config.udp_bytes_max;
    }
    // Null if there are no secondaries.
    [[nodiscard]] ZoneDraft* transferred() {
        return options.config.transfers.empty() ? nullptr : &draft;
    }

    ServerOptions options;
    AnswerTable table;
    Grammar grammar;
    std::vector<StaticName> statics;  // only their keys: the answers have moved to the table
    ZoneDraft draft;
    TsigKeyring keys;
    CompileBacklog backlog;
    std::optional<coord::Loop> next_slice;  // empty: there are no pauses
    std::optional<coord::Loop> next_draft;  // empty: there are no pauses
    std::chrono::steady_clock::time_point next_draft_at;
    bool is_draft_taken = false;  // the last one was exact, and has become a version of the zones
    std::function<void()> compiled;  // see when_compiled()
    AnswerCompiler compiler;
    std::optional<Gaps> gaps;
    std::optional<VirtualAnswers> virtuals;
    std::chrono::steady_clock::time_point interfaces_read_at;
    Responder responder;
    std::optional<ForwardInbox> gap_inbox;
    ForwardQueue* tcp_gaps = nullptr;
    std::optional<ForwardInbox> inbox;
    ForwardQueue* tcp_queue = nullptr;
    std::optional<Updater> updater;
    boost::asio::io_context io{1};  // of the TCP thread
    std::optional<Transfers> transfers;
    std::unique_ptr<coord::TlsContext> tls;
    std::vector<std::unique_ptr<TcpListener>> listeners;  // one for each address
    std::vector<std::unique_ptr<TcpListener>> tls_listeners;
    std::vector<std::unique_ptr<UdpWorker>> workers;
    std::vector<boost::asio::ip::tcp::endpoint> listening;
    std::optional<Forwarder> forwarder;
    std::optional<GapFiller> gap_filler;
    std::atomic<bool> answers{false};  // true from start() on
    std::vector<std::thread> threads;
    std::thread forward_thread;  // ends before the threads whose sockets it uses
    coord::MetricSet metrics;
    coord::Counter compiles{metrics, "roster_dns_compiles_total", "Publications compiled."};
    coord::TimeCounter compile_time{metrics,
                                    "roster_dns_compile_seconds_total",
                                    "Time spent compiling publications into answers, in seconds."};
};

ResponderOptions Server::Parts::responder_options() {
    auto with = responder_settings(options.config, options.node, options.version, keys);
    if (options.following != nullptr) with.gaps = &gaps.emplace(options.following->coverage());
    with.own_address = parse_ip(options.address);
    with.lookups = options.lookups;
    if (options.know_virtual) with.virtuals = &virtuals.emplace(table);
    return with;
}

template <class Bind>
void Server::Parts::listen(const std::string& text, Bind bind) {
    try {
        const auto endpoint = parse_endpoint(text);
        for (int tries = 1;; ++tries) {
            try {
                return bind(endpoint);
            } catch (const std::system_error&) {
                // An automatically chosen port must be free for both UDP and TCP.
                if (endpoint.port() != 0 || tries == port_tries_max) throw;
            }
        }
    } catch (const std::system_error& error) {
        throw std::runtime_error("cannot listen on " + text + " (dns): " + reason(error.code()));
    }
}

void Server::Parts::emplace_updater() {
    UpdaterOptions with;
    with.keys = options.config.keys;
    with.rules = options.config.updates;
    with.allow = prefixes_of(options.config.allow);
    with.clock_ms = options.updates->clock_ms;
    // Clients sign by their own clocks, which may be right when the cluster's is not.
    if (options.unix_seconds)
        with.signed_ms = [seconds = options.unix_seconds] {
            return std::int64_t{seconds()} * 1000;
        };
    updater.emplace(
        *options.agent_io,
        options.updates->entries,
        grammar,
        std::move(with),
        [keys = keys_of(statics)](const Labels& key) { return keys.contains(key); },
        [this](const Labels& name, std::uint16_t type) {
            return records_at(responder, name, type);
        });
}

// Until the catalog has synced, prerequisites cannot be checked, so updates get SERVFAIL.
TakeUpdate Server::Parts::take_update() {
    if (!updater) return {};
    return [this](UpdateMessage message) -> std::optional<Rcode> {
        if (table.freshness() == Freshness::unsynced) return Rcode::server_failure;
        return updater->take(std::move(message));
    };
}

TcpOptions Server::Parts::tcp_options(const boost::asio::ip::tcp::endpoint& endpoint) {
    const auto& config = options.config;
    TcpOptions tcp;
    tcp.endpoint = endpoint;
    tcp.udp_bytes_max = udp_bytes_max(endpoint.address());
    tcp.idle_timeout = config.tcp_idle_timeout;
    tcp.connections_max = config.tcp_connections_max;
    // All loopback clients have the same address, so only the total limit applies to them.
    tcp.connections_max_per_client = endpoint.address().is_loopback()
                                         ? std::numeric_limits<std::size_t>::max()
                                         : config.tcp_connections_max_per_client;
    tcp.seed = random_seed();
    tcp.sockets = options.sockets;
    tcp.unix_seconds = options.unix_seconds;
    tcp.forward = tcp_queue;
    tcp.gaps = tcp_gaps;
    tcp.take_update = take_update();
    tcp.transfers = transfers ? &*transfers : nullptr;
    return tcp;
}

// Binds TCP first: this fails if another agent uses the port, while UDP sockets would share it. An
// address may appear later, such as that of Docker's bridge. IP_FREEBIND lets the agent serve all
// other addresses until then.
void Server::Parts::bind(const boost::asio::ip::tcp::endpoint& endpoint, Addresses addresses) {
    if (!is_on_this_host(endpoint.address())) {
        coord::logger("dns").warn(
            "no interface has this address yet; queries are answered as soon as "
            "one has listen={}",
            endpoint.address().to_string());
    }
    const auto& config = options.config;
    auto tcp = tcp_options(endpoint);
    tcp.addresses = addresses;
    auto listener = std::make_unique<TcpListener>(io, std::move(tcp), responder);
    // A client's packets may reach any worker, so each one applies its share of the limit.
    const auto count = static_cast<std::uint32_t>(config.workers);
    const RateLimit limit{(config.rate_limit + count - 1) / count, config.rate_limit_slip};
    std::vector<std::unique_ptr<UdpWorker>> bound;
    for (std::size_t i = 0; i < config.workers; ++i) {
        bound.push_back(
            std::make_unique<UdpWorker>(UdpOptions{endpoint.address(),
                                                   listener->port(),
                                                   udp_bytes_max(endpoint.address()),
                                                   random_seed(),
                                                   limit,
                                                   options.unix_seconds,
                                                   inbox ? &inbox->attach() : nullptr,
                                                   take_update(),
                                                   options.sockets,
                                                   &answers,
                                                   addresses,
                                                   gap_inbox ? &gap_inbox->attach() : nullptr},
                                        responder));
    }
    listening.emplace_back(endpoint.address(), listener->port());
    listeners.push_back(std::move(listener));
    for (auto& worker : bound) workers.push_back(std::move(worker));
}

void Server::Parts::bind_tls(const boost::asio::ip::tcp::endpoint& endpoint) {
    auto with = tcp_options(endpoint);
    with.tls = [this] { return tls->current(); };
    tls_listeners.push_back(std::make_unique<TcpListener>(io, std::move(with), responder));
}

void Server::Parts::build_forwarder() {
    const auto& config = options.config.forward;
    ForwarderOptions with{.rules = forward_rules(config, listening)};
    with.cache = {.entries_max = config.cache_entries_max,
                  .bytes_max = config.cache_bytes_max,
                  .stale_max = config.serve_stale,
                  .prefetch = config.prefetch,
                  .seed = random_seed()};
    with.pending.waiting_max_per_client = config.queries_max_per_client;
    with.pending.timeout = config.timeout;
    with.pending.tries = config.tries;
    with.pending.ttl_max = config.ttl_max;
    with.pending.negative_ttl_max = config.negative_ttl_max;
    if (gap_inbox) with.gaps = &gap_inbox->attach();
    forwarder.emplace(std::move(with), *inbox, responder);
}

void Server::Parts::build_gap_filler() {
    GapFillerOptions with{{},
                          [this](const auto& key) { return compiler.publish_query(key); },
                          inbox ? &inbox->attach() : nullptr,
                          random_seed()};
    if (options.following != nullptr) {
        with.know = [this](auto subject) {
            return options.following->know(std::move(subject), agent::following::Keep::cached);
        };
    }
    with.know_virtual = [this](auto service, auto client, bool is_local) {
        return know_virtual(std::move(service), client, is_local);
    };
    gap_filler.emplace(*options.agent_io, *gap_inbox, responder, std::move(with));
}

// Other hosts' queries neither wait, nor make this agent follow a service.
coord::Task<bool> Server::Parts::know_virtual(std::string service, Client client, bool is_local) {
    const auto now = std::chrono::steady_clock::now();
    if (!is_local && now - interfaces_read_at > std::chrono::milliseconds(100)) {
        interfaces_read_at = now;
        virtuals->set_interfaces(agent::net::list_own_addresses(), client.now);
    }
    if (!is_local && !virtuals->is_here(client.address)) co_return true;
    if (const ReadSection section; virtuals->address_of(service)) co_return true;
    co_return co_await options.know_virtual(std::move(service));
}

Server::Server(ServerOptions options) : parts_(std::make_unique<Parts>(std::move(options))) {
    auto& parts = *parts_;
    if (parts.inbox) parts.tcp_queue = &parts.inbox->attach();
    if (parts.gap_inbox) parts.tcp_gaps = &parts.gap_inbox->attach();
    const auto bind = [&](const std::vector<std::string>& listen, Addresses addresses) {
        for (const auto& text : listen)
            parts.listen(text, [&](const auto& endpoint) { parts.bind(endpoint, addresses); });
    };
    bind(parts.options.config.listen, Addresses::as_configured);
    bind(parts.options.config.one_listen, Addresses::one);
    for (const auto& text : parts.options.config.tls_listen) {
        parts.listen(text, [&](const auto& endpoint) { parts.bind_tls(endpoint); });
    }
    if (parts.gap_inbox) parts.build_gap_filler();
    if (parts.inbox) parts.build_forwarder();
}

Server::~Server() { stop(); }

void Server::receive() {
    for (auto& worker : parts_->workers) {
        parts_->threads.emplace_back(coord::with_reporter([&worker = *worker] { worker.run(); }));
    }
}

void Server::restore(const std::shared_ptr<const agent::catalog::Publication>& catalog,
                     const std::shared_ptr<const agent::dns_updates::DynamicPublication>& names) {
    parts_->table.commit(Freshness::stale);
    publish(names);
    parts_->apply(*catalog);
    parts_->backlog.restored();
}

void Server::start() {
    parts_->answers = true;
    if (parts_->threads.empty()) receive();
    if (parts_->gap_filler) parts_->gap_filler->start();
    for (auto& listener : parts_->listeners) listener->start();
    for (auto& listener : parts_->tls_listeners) listener->start();
    parts_->threads.emplace_back(coord::with_reporter([&io = parts_->io] { io.run(); }));
    if (auto& forwarder = parts_->forwarder) {
        parts_->forward_thread =
            std::thread(coord::with_reporter([&forwarder = *forwarder] { forwarder.run(); }));
    }
}

void Server::stop() {
    if (parts_->next_slice) parts_->next_slice->stop();
    if (parts_->next_draft) parts_->next_draft->stop();
    if (parts_->updater) parts_->updater->stop();
    if (parts_->gap_filler) parts_->gap_filler->stop();
    if (parts_->threads.empty()) return;
    if (parts_->forward_thread.joinable()) {
        parts_->forwarder->request_stop();
        parts_->forward_thread.join();
    }
    boost::asio::post(parts_->io, [this] {
        for (auto& listener : parts_->listeners) listener->stop();
        for (auto& listener : parts_->tls_listeners) listener->stop();
        if (parts_->transfers) parts_->transfers->stop();
        parts_->tls.reset();
    });
    for (auto& worker : parts_->workers) worker->request_stop();
    for (auto& thread : parts_->threads) thread.join();
    parts_->threads.clear();
}

void Server::reload() {
    boost::asio::post(parts_->io, [this] {
        if (parts_->tls) parts_->tls->reload();
    });
}

template <class Publication>
void Server::Parts::apply(const Publication& publication) {
    const auto begin = std::chrono::steady_clock::now();
    compiler.apply(publication);
    if (transfers) draft_zones();
    compiles.add();
    compile_time.add(std::chrono::steady_clock::now() - begin);
}

void Server::Parts::emplace_loops(boost::asio::io_context& agent_io) {
    const auto take_slice = [this] {
        if (!backlog.is_empty()) apply(*backlog.next());
        work_off_backlog();
    };
    const auto take_draft = [this] {
        const auto woken = std::chrono::steady_clock::now();
        draft_zones();
        compile_time.add(std::chrono::steady_clock::now() - woken);
    };
    next_slice.emplace(agent_io, "dns slice", coord::LoopTimes(), take_slice).start_asleep();
    next_draft.emplace(agent_io, "dns draft", coord::LoopTimes(), take_draft).start_asleep();
}

// Secondaries get all names of a changed service. A pause after each draft lets the changes of a
// large service share that work. If a draft was not exact, the next exact state does not wait.
void Server::Parts::draft_zones() {
    const auto begin = std::chrono::steady_clock::now();
    const bool is_due = !is_draft_taken && compiler.exact_at();
    if (next_draft && backlog.is_empty() && !is_due && begin < next_draft_at)
        return next_draft->wake_at(next_draft_at);
    compiler.draft();
    const auto end = std::chrono::steady_clock::now();
    const auto pause =
        std::min<std::chrono::nanoseconds>(draft_pause_factor * (end - begin), draft_pause_max);
    next_draft_at = std::max(next_draft_at, end + pause);
    is_draft_taken = compiler.exact_at().has_value();
    if (!is_draft_taken) return;
    boost::asio::post(
        io, [this, serial = serial_of(*compiler.exact_at()), changes = draft.take()]() mutable {
            transfers->take(serial, std::move(changes));
        });
}

void Server::Parts::work_off_backlog() {
    while (!next_slice && !backlog.is_empty()) apply(*backlog.next());
    if (backlog.is_empty()) {
        if (compiler.lacks_dynamic_names()) return;
        if (const auto told = std::exchange(compiled, {})) told();
        return;
    }
    next_slice->wake_after(between_slices);
}

void Server::publish(const std::shared_ptr<const agent::catalog::Publication>& publication) {
    parts_->apply(*parts_->backlog.take(publication));
    parts_->work_off_backlog();
}

void Server::when_compiled(std::function<void()> told) {
    parts_->compiled = std::move(told);
    parts_->work_off_backlog();
}

void Server::publish(
    const std::shared_ptr<const agent::dns_updates::DynamicPublication>& publication) {
    parts_->apply(*publication);
    parts_->work_off_backlog();
}

void Server::publish(const std::shared_ptr<const agent::consul::ConsulPublication>& publication) {
    parts_->compiler.apply(*publication);
}

void Server::publish(const agent::connections::VirtualNames& names) {
    if (parts_->virtuals) parts_->virtuals->apply(names);
}

std::optional<agent::net::Ipv4> Server::find_virtual(std::string_view service) const {
    if (!parts_->virtuals) return std::nullopt;
    const ReadSection section;
    return parts_->virtuals->address_of(service);
}

std::vector<std::uint16_t> Server::ports() const {
    std::vector<std::uint16_t> ports;
    for (const auto& listener : parts_->listeners) ports.push_back(listener->port());
    return ports;
}

std::vector<std::uint16_t> Server::tls_ports() const {
    std::vector<std::uint16_t> ports;
    for (const auto& listener : parts_->tls_listeners) ports.push_back(listener->port());
    return ports;
}

std::vector<coord::Metric> Server::metrics() const {
    const auto& parts = *parts_;
    auto metrics = parts.metrics.read();
    append(metrics, parts.compiler.counters().metrics.read());
    // Adds zeros, so that the metrics exist for every transport, even without a listener.
    for (const auto* transport : {"udp", "tcp", "tls"}) {
        append(metrics, Counters(transport).metrics.read());
    }
    for (const auto& worker : parts.workers) append(metrics, worker->counters().metrics.read());
    for (const auto* listeners : {&parts.listeners, &parts.tls_listeners}) {
        for (const auto& listener : *listeners) {
            append(metrics, listener->counters().metrics.read());
        }
    }
    if (parts.forwarder) append(metrics, parts.forwarder->metrics());
    if (parts.gap_filler) append(metrics, parts.gap_filler->metrics());
    if (parts.updater) append(metrics, parts.updater->metrics());
    if (parts.tls) append(metrics, parts.tls->metrics("roster_dns_tls"));
    if (parts.transfers) {
        append(metrics, parts.draft.metrics());
        append(metrics, parts.transfers->metrics());
    }
    return add_up(metrics);
}

}  // namespace dns
