// Tested by: tests/system/virtual_addresses_test.py
#include "agent/discovery/connections/address_keeper.hpp"

#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/discovery/connections/address_plan.hpp"
#include "coord/base/deadlines.hpp"
#include "coord/base/log.hpp"
#include "coord/base/loop.hpp"
#include "coord/proto/zxid_jump.hpp"
#include "coord/recipe/update_znode.hpp"

#include <boost/asio/ip/address_v4.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <utility>

namespace agent::connections {
namespace {

constexpr std::size_t address_writes_max = 500;  // in one transaction
constexpr std::size_t services_named_max = 3;    // in a problem
// A host with a larger range may only be rebooting.
constexpr std::chrono::minutes renumbers_after{10};

coord::Op operation_of(const AddressWrite& write) {
    auto path = address_path(write.service);
    if (!write.record) return coord::RemoveOp{std::move(path), write.version.value()};
    if (!write.version) return coord::CreateOp{std::move(path), encode(*write.record)};
    return coord::SetDataOp{std::move(path), encode(*write.record), *write.version};
}

bool has_ipv4(const catalog::InstanceView& instance) {
    boost::system::error_code other;
    boost::asio::ip::make_address_v4(catalog::lan_addresses(instance)[0], other);
    return !other;
}

}  // namespace

struct AddressKeeper::State {
    using Clock = std::chrono::steady_clock;

    // Exists only while this agent is the master.
    struct Term {
        explicit Term(coord::Zxid number) : fence(static_cast<std::int64_t>(number)) {}

        void note_change(const std::string& service) {
            changed.insert(service);
            const auto now = Clock::now();
            while (const auto over = cached.first_due(now)) cached.erase(*over);
            cached.set(service, now + address_ttl);
        }
        [[nodiscard]] bool is_cached(const std::string& service) const {
            return Clock::now() < cached.find(service).value_or(begun + address_ttl);
        }

        const std::int64_t fence;
        const Clock::time_point begun = Clock::now();
        coord::Deadlines<Clock::time_point> cached;  // the services that have changed lately
        std::set<std::string> changed;               // services to review
        std::set<std::string> waiting;               // to review again in a while
        std::set<std::string> unserved;  // those among them for which the range has no room
        std::uint32_t size = 0;          // of the range for which all services were reviewed
        Clock::time_point sized_at;
        Clock::time_point retries_at;
        std::string refusal;  // of the last write
    };

    State(coord::Client& of_agent, AddressStore& all, std::function<std::int64_t()> clock)
        : client(of_agent), store(all), clock_ms(std::move(clock)) {}

    void note(const NodeRecord& node, bool is_there);
    void note(const catalog::Change<catalog::ServiceView>& change);
    [[nodiscard]] Problems find_services_without_ipv4() const;
    [[nodiscard]] net::Ipv4Range largest_range() const;
    [[nodiscard]] bool is_needed() const { return is_current && !hosts_by_range.empty(); }
    void touch_due(Term& now);
    std::vector<coord::Op> plan(Term& now, const coord::ZnodeData& root) const;
    coord::Task<bool> write(coord::Loop::Run run);
    coord::Task<void> work(coord::Loop::Run run);

    coord::Client& client;
    AddressStore& store;
    std::function<std::int64_t()> clock_ms;
    std::map<std::string, std::set<std::string>> hosts_by_range;
    // The services whose first instance has an IPv4 address, and the others.
    std::set<std::string> with_ipv4;
    std::map<std::string, std::shared_ptr<const catalog::ServiceView>> maybe_without_ipv4;
    bool is_current = false;     // the catalog
    std::unique_ptr<Term> term;  // null: this agent is not the master
    coord::Loop loop{
        client.io(), "address keeper", {}, [this](const auto& run) { return work(run); }};
};

void AddressKeeper::State::note(const NodeRecord& node, bool is_there) {
    if (node.virtual_range.empty() || !net::parse_ipv4_range(node.virtual_range)) return;
    auto& hosts = hosts_by_range[node.virtual_range];
    if (is_there)
        hosts.insert(node.name);
    else
        hosts.erase(node.name);
    if (hosts.empty()) hosts_by_range.erase(node.virtual_range);
}

void AddressKeeper::State::note(const catalog::Change<catalog::ServiceView>& change) {
    const auto& name = change.either().name;
    with_ipv4.erase(name);
    maybe_without_ipv4.erase(name);
    if (!change.after || change.after->instances.empty() || name == servers_service) return;
    if (has_ipv4(change.after->instances.front()))
        with_ipv4.insert(name);
    else
        maybe_without_ipv4.emplace(name, change.after);
}

// Such a service may never be meant for virtual addresses, so it is wrong only if all are like it.
Problems AddressKeeper::State::find_services_without_ipv4() const {
    std::vector<std::string_view> names;
    for (const auto& [name, service] : maybe_without_ipv4) {
        if (std::ranges::none_of(service->instances, has_ipv4)) names.push_back(name);
        if (names.size() == services_named_max) break;
    }
    if (names.empty()) return {};
    const bool is_all = with_ipv4.empty() &&
                        names.size() == std::min(maybe_without_ipv4.size(), services_named_max);
    return {{.name = virtual_needs_ipv4,
             .text = fmt::format("virtual addresses do not work for {}{}: the instances have only "
                                 "IPv6 addresses or host names. Use NAME.service instead",
                                 fmt::join(names, ", "),
                                 names.size() == services_named_max ? " and maybe others" : ""),
             .severity = is_all ? Severity::problem : Severity::notice,
             .service = names.size() == 1 ? std::string(names.front()) : "",
             .next = "roster services " + std::string(names.front())}};
}

net::Ipv4Range AddressKeeper::State::largest_range() const {
    net::Ipv4Range largest;
    for (const auto& [text, hosts] : hosts_by_range) {
        const auto range = net::parse_ipv4_range(text).value();
        if (range.bits <= largest.bits) largest = range;
    }
    return largest;
}

void AddressKeeper::State::touch_due(Term& now) {
    if (const auto size = largest_range().size(); size != now.size) {
        now.size = size;
        now.sized_at = Clock::now();
        store.activate();
        now.changed.merge(store.list_services());
    }
    if (Clock::now() < now.retries_at) return;
    now.retries_at = Clock::now() + std::chrono::seconds(2);
    now.changed.merge(std::exchange(now.waiting, {}));
}

std::vector<coord::Op> AddressKeeper::State::plan(Term& now, const coord::ZnodeData& root) const {
    const auto counter = decode_counter(root.data).value.value_or(AddressCounter());
    const auto restores = now.fence / coord::zxid_jump;
    AddressPlan plan(store.book(),
                     counter.last,
                     {now.size,
                      clock_ms(),
                      Clock::now() - now.sized_at > renumbers_after,
                      [this](const auto& service) { return store.is_living(service); },
                      [&now](const auto& service) { return now.is_cached(service); }});
    if (counter.restores != restores) plan.skip_ahead(std::random_device()());
    while (!now.changed.empty() && plan.writes().size() < address_writes_max) {
        auto service = std::move(now.changed.extract(now.changed.begin()).value());
        const auto outcome = plan.review(service);
        now.unserved.erase(service);
        if (outcome == AddressPlan::Outcome::full) now.unserved.insert(service);
        if (outcome != AddressPlan::Outcome::done) now.waiting.insert(std::move(service));
    }
    if (plan.writes().empty()) return {};
    std::vector<coord::Op> ops{
        coord::SetDataOp{std::string(virtual_root),
                         encode(AddressCounter{now.fence, plan.last(), restores}),
                         root.stat.version}};
    for (const auto& write : plan.writes()) {
        ops.push_back(operation_of(write));
        now.waiting.insert(write.service);  // in case the transaction fails
    }
    return ops;
}

// Returns false if the next attempt should wait.
coord::Task<bool> AddressKeeper::State::write(coord::Loop::Run run) {
    // The counter first: if the book lacks a later write, the counter's version has changed too.
    const auto root = co_await client.get_data(std::string(virtual_root));
    if (run.has_ended()) co_return false;
    const bool is_read = co_await store.catch_up();
    if (run.has_ended() || !is_read || !is_needed()) co_return false;
    if (!root && root.error() == coord::Errc::no_node) {
        const auto made = co_await client.ensure_path(std::string(virtual_root));
        if (run.has_ended()) co_return false;
        term->refusal = made || !is_current ? "" : made.error().message();
        co_return made.has_value();
    }
    if (!root) co_return false;
    const auto written_at = static_cast<std::int64_t>(root->stat.mzxid);
    if (!bulletins::may_replace(root->data, written_at, term->fence)) co_return false;
    auto ops = plan(*term, *root);
    coord::Error error;
    if (!ops.empty()) error = co_await coord::commit_all(client, std::move(ops));
    if (run.has_ended()) co_return false;
    const bool is_refused = error && !coord::is_conflict(error) && is_current;
    const auto before = std::exchange(term->refusal, is_refused ? error.message() : std::string());
    if (is_refused && before != term->refusal)
        coord::logger("agent.connections")
            .warn("virtual addresses not written error={}", term->refusal);
    co_return !error;
}

coord::Task<void> AddressKeeper::State::work(coord::Loop::Run run) {
    if (!is_needed()) co_return;
    touch_due(*term);
    if (term->changed.empty()) {
        if (!term->waiting.empty()) loop.wake_at(term->retries_at);
        co_return;
    }
    const bool goes_on = co_await write(run);
    if (run.has_ended()) co_return;
    // Services that come in a row are written together.
    if (!goes_on || term->changed.size() < address_writes_max)
        loop.rest(std::chrono::milliseconds(goes_on ? 10 : 500));
    loop.wake();
}

AddressKeeper::AddressKeeper(coord::Client& client,
                             AddressStore& store,
                             std::function<std::int64_t()> clock_ms)
    : state_(std::make_unique<State>(client, store, std::move(clock_ms))) {
    store.on_change([&state = *state_](const auto& service) {
        if (!state.term) return;
        // Without a host that wants addresses, the set must not grow with each new name.
        if (state.hosts_by_range.empty()) return;
        state.term->note_change(service);
        state.loop.wake();
    });
}

AddressKeeper::~AddressKeeper() = default;

void AddressKeeper::publish(const catalog::Publication& publication) {
    auto& state = *state_;
    for (const auto& change : publication.services) state.note(change);
    const bool is_current = publication.synced && publication.connected;
    if (std::exchange(state.is_current, is_current) == is_current && publication.nodes.empty())
        return;
    for (const auto& [before, after] : publication.nodes) {
        if (before) state.note(before->record, false);
        if (after) state.note(after->record, true);
    }
    if (!state.term) return;
    if (state.hosts_by_range.empty()) state.term->size = 0;
    if (state.is_needed()) state.loop.wake();
}

Problems AddressKeeper::problems() const {
    const auto& state = *state_;
    if (!state.term || !state.is_needed()) return {};
    auto problems = state.find_services_without_ipv4();
    if (const auto& unserved = state.term->unserved; !unserved.empty())
        problems.push_back(
            {.name = "virtual_range_full",
             .text = fmt::format("{}{} no virtual address: {} is full; set a larger "
                                 "connections.range, or deregister a service and wait a minute",
                                 *unserved.begin(),
                                 unserved.size() > 1 ? " and other services have" : " has",
                                 net::format(state.largest_range()))});
    if (!state.term->refusal.empty())
        problems.push_back({.name = "virtual_addresses_not_written",
                            .text = "the core refuses virtual addresses: " + state.term->refusal,
                            .next = "roster servers"});
    if (state.hosts_by_range.size() > 1) {
        const auto& [one, hosts] = *state.hosts_by_range.begin();
        const auto& [other, others] = *state.hosts_by_range.rbegin();
        problems.push_back(
            {.name = "virtual_ranges_differ",
             .text = fmt::format("virtual addresses differ between hosts: connections.range is {} "
                                 "on {}, but {} on {}",
                                 one,
                                 *hosts.begin(),
                                 other,
                                 *others.begin()),
             .severity = Severity::notice});
    }
    return problems;
}

void AddressKeeper::begin(coord::Zxid fence) {
    state_->term = std::make_unique<State::Term>(fence);
    state_->loop.start();
}

void AddressKeeper::end() {
    state_->loop.stop();
    state_->term.reset();
}

}  // namespace agent::connections
