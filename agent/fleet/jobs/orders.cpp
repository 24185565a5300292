#include "agent/fleet/jobs/orders.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/server_link.hpp"
#include "agent/fleet/jobs/board.hpp"
#include "agent/fleet/jobs/dispatcher.hpp"
#include "agent/fleet/jobs/host_choice.hpp"
#include "agent/fleet/jobs/inbox.hpp"
#include "agent/fleet/jobs/own_progress.hpp"
#include "coord/base/uuid.hpp"
#include "coord/recipe/update_znode.hpp"

#include <algorithm>
#include <cassert>
#include <map>
#include <utility>

namespace agent::jobs {
namespace {

constexpr std::size_t running_orders_max = 32;
constexpr int placing_attempts_max = 10;

Placed refuse(Refusal refusal, std::string why) { return {refusal, std::move(why)}; }

Placed refuse_without_core() {
    return refuse(Refusal::unavailable, "the core has not answered: look at 'roster status'");
}

// Returns why a new order must wait; empty if it need not.
std::string find_obstacle(const Ledger& ledger, const Placement& placement) {
    std::size_t running = 0;
    for (const auto& [number, job] : ledger.jobs()) {
        if (!job.is_running()) continue;
        ++running;
        const auto& other = job.order->value;
        if (placement.is_exclusive && other.kind == placement.order.kind &&
            other.name == placement.order.name)
            return "job " + std::to_string(number) + " of " + other.by +
                   " is still running for \"" + other.name + "\"";
    }
    if (running < running_orders_max) return {};
    return std::to_string(running) + " jobs are running: wait for one, or cancel it";
}

}  // namespace

struct Orders::State {
    State(coord::Client& of_agent, const catalog::Catalog& known, OrdersOptions given)
        : client(of_agent),
          catalog(known),
          options(std::move(given)),
          inbox(client,
                {options.node, [this] { return knows_hosts; }, [this] { return why_off(); }}),
          progress(
              client, options.node, [this](auto number) { return inbox.is_performing(number); }) {
        if (options.is_server) {
            board.emplace(client, options.clock_ms);
            board->subscribe([this] { wake_dispatcher(); });
        } else if (options.certificate) {
            link.emplace(client.io(), net::Servers{options.certificate, options.servers});
        }
    }

    void wake_dispatcher() {
        if (dispatcher) dispatcher->wake();
    }

    void take(const catalog::Change<catalog::NodeView>& change) {
        const auto& record = (change.after ? change.after : change.before)->record;
        if (change.after && !record.raft_id.empty())
            servers[record.name] = change.after;
        else
            servers.erase(record.name);
    }

    [[nodiscard]] std::string why_off() const {
        if (!board && !link)
            return "orders are off, because every client of this ensemble could write one: they "
                   "need "
                   "Roster's own core, and hosts that have joined it with 'roster join'";
        if (!options.is_guarded())
            return "orders are off, because anyone could write one: set access_control = \"on\" "
                   "on " +
                   options.node;
        for (const auto& [name, server] : servers) {
            if (!knows_orders(server->record.version))
                return "orders are off until all servers are upgraded: " + name +
                       " would let any host write one";
        }
        return {};
    }

    [[nodiscard]] Presence find_host(const std::string& host) const {
        const auto node = catalog.find_node(host);
        if (!node || node->record.external) return Presence::away;
        return knows_orders(node->record.version) ? Presence::there : Presence::earlier_release;
    }

    [[nodiscard]] bool is_forgotten(const std::string& host) const {
        const auto is_it = [&host](const auto& one) { return one.node == host; };
        return hosts.more == 0 && find_host(host) == Presence::away &&
               std::none_of(hosts.absent.begin(), hosts.absent.end(), is_it);
    }

    [[nodiscard]] bool reboots(const std::string& host, const Order& order) const {
        const auto& all = board->ledger().offers();
        const auto found = all.find(host);
        const auto is_it = [&](const Offer& offer) {
            return offer.reboots && offer.kind == order.kind && offer.name == order.name;
        };
        return found != all.end() &&
               std::any_of(found->second.offers.begin(), found->second.offers.end(), is_it);
    }

    [[nodiscard]] Placed choose(const Placement& placement) const {
        catalog::SavedCatalog all;
        catalog.save(all);
        Fleet fleet{all, hosts.absent};
        if (placement.only_offering)
            fleet.is_eligible = [&](const auto& host) {
                return board->ledger().is_offered(host, placement.order);
            };
        fleet.reboots = [&](const auto& host) { return reboots(host, placement.order); };
        auto addressed = address(placement.order, placement.targets, fleet);
        if (!addressed.value) return refuse(Refusal::invalid, std::move(addressed.error));
        auto& order = *addressed.value;
        order.id = coord::random_uuid();
        order.by = valid_utf8(order.by, why_bytes_max);
        order.reason = valid_utf8(order.reason, why_bytes_max);
        if (encode(order).size() > order_bytes_max)
            return refuse(Refusal::invalid, "the order is too large: choose fewer hosts");
        return {.order = std::move(order)};
    }

    coord::Task<bool> catch_up() {
        const auto synced = co_await client.sync(std::string(orders_root));
        if (!synced) co_return false;
        co_return co_await board->catch_up();
    }

    coord::Task<Placed> place(Placement placement) {
        if (auto why = why_off(); !why.empty()) co_return refuse(Refusal::off, std::move(why));
        if (!knows_hosts) co_return refuse_without_core();
        if (!co_await catch_up()) co_return refuse_without_core();
        auto placed = choose(placement);
        if (placed.refusal != Refusal::none || placement.targets.is_dry_run) co_return placed;
        for (int attempt = 0; attempt < placing_attempts_max; ++attempt) {
            // The agent that creates the next number has seen all orders before it.
            const auto& jobs = board->ledger().jobs();
            if (auto why = find_obstacle(board->ledger(), placement); !why.empty())
                co_return refuse(Refusal::conflict, std::move(why));
            placed.number = jobs.empty() ? 1 : jobs.rbegin()->first + 1;
            auto ops = placement.with;
            ops.insert(ops.begin(),
                       coord::CreateOp{order_path(placed.number), encode(placed.order)});
            const auto done = co_await coord::commit(client, std::move(ops), placement.note);
            const bool is_current = co_await catch_up();
            // The order may be there although the reply was lost.
            const auto* const job = board->ledger().find(placed.number);
            const auto error = coord::error_of(done);
            if (!error || (job != nullptr && job->order->value.id == placed.order.id))
                co_return placed;
            if (!is_current)
                co_return refuse(
                    Refusal::unavailable,
                    "the core has not answered, so the order may or may not run: look at "
                    "'roster jobs' before you repeat it");
            if (job == nullptr && error != coord::Errc::connection_loss)
                co_return refuse(coord::is_conflict(error) ? Refusal::conflict
                                                           : Refusal::unavailable,
                                 "the core has refused the order: " + error.message());
        }
        co_return refuse(Refusal::conflict, "too many orders are placed at once: try again");
    }

    coord::Task<Placed> cancel(Number number, std::string by, coord::Note note) {
        Placed placed{.number = number};
        const auto edit = [&](std::optional<std::string>& content, const coord::Stat&) {
            auto read = decode_order(content.value_or(""));
            const auto job = "job " + std::to_string(number);
            if (!read.value) {
                placed = refuse(Refusal::missing, "there is no " + job);
            } else if (read.value->state != OrderState::running) {
                placed =
                    refuse(Refusal::conflict,
                           job + " has ended already: " + std::string(word(read.value->state)));
            } else {
                placed.order = std::move(*read.value);
                if (placed.order.cancelled_by.empty())
                    placed.order.cancelled_by = valid_utf8(by, why_bytes_max);
                content = encode(placed.order);
            }
        };
        const auto error = co_await coord::update_znode(
            client, order_path(number), edit, coord::CreateMode::persistent, std::move(note));
        co_return error ? refuse_without_core() : placed;
    }

    coord::Client& client;
    const catalog::Catalog& catalog;
    const OrdersOptions options;
    bool knows_hosts = false;  // the catalog is up to date
    std::map<std::string, std::shared_ptr<const catalog::NodeView>> servers;
    bulletins::HostsBulletin hosts;
    Inbox inbox;
    OwnProgress progress;
    std::optional<Board> board;            // on a server
    std::optional<net::ServerLink> link;   // on a plain member
    std::optional<Dispatcher> dispatcher;  // on the master
};

Orders::Orders(coord::Client& client, const catalog::Catalog& catalog, OrdersOptions options)
    : state_(std::make_shared<State>(client, catalog, std::move(options))) {}
Orders::~Orders() = default;

void Orders::add(const std::string& kind, Performer& performer) {
    state_->inbox.add(kind, performer);
}
void Orders::offer(const std::string& kind, std::vector<Offer> offers) {
    state_->inbox.offer(kind, std::move(offers));
}

// On an ensemble of others, it writes nothing but progress.
void Orders::start() {
    if (state_->board) state_->board->start();
    if (state_->board || state_->link) state_->inbox.start();
}

void Orders::stop() {
    end();
    state_->inbox.stop();
    state_->progress.stop();
    if (state_->board) state_->board->stop();
}

void Orders::on_session_state(coord::SessionState state) {
    state_->inbox.on_session_state(state);
    state_->progress.on_session_state(state);
}

void Orders::publish(const catalog::Publication& publication) {
    for (const auto& change : publication.nodes) state_->take(change);
    const bool knew =
        std::exchange(state_->knows_hosts, publication.synced && publication.connected);
    if (publication.nodes.empty() && knew == state_->knows_hosts) return;
    state_->inbox.look();
    state_->wake_dispatcher();
}

void Orders::publish(const bulletins::Bulletins& bulletins) { state_->hosts = bulletins.hosts; }

void Orders::begin(coord::Zxid fence) {
    if (!state_->board) return;
    DispatcherOptions options{
        [state = state_.get()](const auto& host) { return state->find_host(host); },
        [state = state_.get()] { return state->knows_hosts; },
        state_->options.clock_ms,
        [state = state_.get()](const auto& host) { return state->is_forgotten(host); }};
    state_->dispatcher.emplace(state_->client, *state_->board, fence, std::move(options));
}

void Orders::end() { state_->dispatcher.reset(); }

std::string Orders::why_off() const { return state_->why_off(); }

coord::Task<Placed> Orders::place(Placement placement) {
    assert(state_->board);
    return state_->place(std::move(placement));
}

coord::Task<Placed> Orders::cancel(Number number, std::string by, coord::Note note) {
    assert(state_->board);
    return state_->cancel(number, std::move(by), std::move(note));
}

coord::Task<std::variant<net::HttpReply, net::HttpFailure>>
Orders::pass_on(net::HttpRequest request) {
    assert(state_->link);
    std::vector<std::string> addresses;
    for (const auto& [name, server] : state_->servers) addresses.push_back(server->record.address);
    if (state_->knows_hosts) request.header.emplace_back(net::needs_core_header, "1");
    return state_->link->send(std::move(request), std::move(addresses));
}

Board* Orders::board() const { return state_->board ? &*state_->board : nullptr; }
bool Orders::has_left(const std::string& host) const {
    const auto& absent = state_->hosts.absent;
    const auto is_revoked = [&host](const auto& one) {
        return one.node == host && one.why == bulletins::Absence::revoked;
    };
    return state_->is_forgotten(host) || (state_->find_host(host) == Presence::away &&
                                          std::any_of(absent.begin(), absent.end(), is_revoked));
}
bool Orders::is_member() const { return state_->link.has_value(); }
bool Orders::is_performing(Number number) const { return state_->inbox.is_performing(number); }
OwnProgress& Orders::progress() const { return state_->progress; }

std::vector<coord::Metric> Orders::metrics() const {
    auto all = state_->inbox.metrics();
    if (state_->board) append(all, state_->board->metrics());
    return all;
}

}  // namespace agent::jobs
