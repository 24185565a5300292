#include "dns/update/updater.hpp"

#include "agent/base/net/within.hpp"
#include "coord/base/log.hpp"
#include "dns/update/update_transaction.hpp"
#include "dns/wire/octets.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace dns {

namespace {

constexpr int attempts_max = 20;  // if other updates are committed first
constexpr std::uint16_t edns_bytes = 1232;
constexpr std::int64_t fault_interval_ms = 1000;  // between log lines about refused updates

using Bytes = std::vector<std::uint8_t>;

constexpr std::array update_rcodes{Rcode::no_error,
                                   Rcode::format_error,
                                   Rcode::server_failure,
                                   Rcode::name_error,
                                   Rcode::refused,
                                   Rcode::name_exists,
                                   Rcode::rrset_exists,
                                   Rcode::rrset_missing,
                                   Rcode::not_auth,
                                   Rcode::not_zone,
                                   Rcode::bad_version};
constexpr auto update_rcode_names = [] {
    std::array<std::string_view, update_rcodes.size()> names;
    std::transform(update_rcodes.begin(), update_rcodes.end(), names.begin(), [](Rcode rcode) {
        return rcode_names[index_of(rcode)];
    });
    return names;
}();

std::string_view reason_of(TsigError error) {
    switch (error) {
        case TsigError::bad_key: return "unknown key or algorithm";
        case TsigError::bad_time: return "the clocks of client and agent differ by too much";
        case TsigError::bad_truncation: return "the signature is too short";
        default: return "invalid signature";
    }
}

struct Outcome {
    Rcode rcode = Rcode::no_error;
    std::optional<UpdateLease> lease = {};  // granted
    UpdateFault fault = {};
};

// Whether the target is stored in /roster/dns.
bool is_name(const UpdateTarget& target) {
    return target.kind == UpdateTarget::Kind::name || target.kind == UpdateTarget::Kind::pointer;
}

// RFC 2136 §3.8: builds a reply of the header and, if it is readable, the zone section.
Bytes reply_to(Octets request, const Message* message, const Outcome& outcome) {
    Bytes reply(request.begin(), request.begin() + header_bytes);
    reply[2] = 0x80U | opcode_update << 3U;
    const auto rcode = static_cast<std::uint32_t>(outcome.rcode);
    reply[3] = rcode & 0x0FU;
    std::fill(reply.begin() + 4, reply.end(), std::uint8_t{0});
    if (message == nullptr) return reply;
    append(reply, request.subspan(header_bytes, message->questions_end - header_bytes));
    reply[4] = request[4];
    reply[5] = request[5];
    if (!message->opt) return reply;
    reply.push_back(0);
    append_u16(reply, rr::opt);
    append_u16(reply, edns_bytes);
    append_u32(reply, rcode >> 4U << 24U);
    Bytes options;
    if (outcome.lease) append_update_lease(options, *outcome.lease);
    append_u16(reply, options.size());
    append(reply, options);
    reply[11] = 1;
    return reply;
}

}  // namespace

struct Updater::State : std::enable_shared_from_this<State> {
    State(boost::asio::io_context& with,
          agent::dns_updates::DynamicEntries& of_agent,
          const Grammar& of_zone,
          UpdaterOptions how,
          std::function<bool(const Labels& key)> is_static,
          LookUp looking_up)
        : io(with),
          entries(of_agent),
          options(std::move(how)),
          keys(make_keys(options.keys)),
          policy(options.rules, keys),
          reader(of_zone, std::move(is_static)),
          zone(of_zone),
          look_up(std::move(looking_up)) {
        if (!options.signed_ms) options.signed_ms = options.clock_ms;
        metrics.add({coord::MetricKind::gauge,
                     "roster_dns_updates_waiting",
                     "Updates waiting for their turn."},
                    [this] { return waiting.load(); });
    }

    static TsigKeyring make_keys(const std::vector<agent::config::DnsKeyConfig>& configured) {
        std::vector<TsigKey> made;
        for (const auto& key : configured) made.push_back(make_key(key));
        return TsigKeyring(std::move(made));
    }

    void enqueue(UpdateMessage message);
    coord::Task<void> run();
    coord::Task<void> answer(UpdateMessage message);
    coord::Task<Outcome> process(const Message& message, const TsigVerdict& verdict);
    coord::Task<Outcome> execute(UpdateRequest request, const TsigKey& key);
    coord::Task<Outcome> attempt(const UpdateRequest& request, const TsigKey& key, bool& again);
    [[nodiscard]] ZoneState state_of(const UpdateRequest& request,
                                     const agent::dns_updates::DynamicView& view,
                                     const TsigKey& key) const;
    [[nodiscard]] agent::dns_updates::DynamicChange
    change_of(const ZoneState& state, const agent::dns_updates::DynamicView& view) const;
    [[nodiscard]] const Outcome* find_outcome(const std::string& signature);
    void remember(const std::string& signature, std::int64_t until_ms, const Outcome& outcome);
    void
    log_refusal(const UpdateMessage& message, const TsigVerdict& verdict, const Outcome& outcome);
    void count(Rcode rcode);

    boost::asio::io_context& io;
    agent::dns_updates::DynamicEntries& entries;
    UpdaterOptions options;
    TsigKeyring keys;
    UpdatePolicy policy;
    UpdateReader reader;
    UpdateZone zone;
    LookUp look_up;
    std::deque<UpdateMessage> queue;
    bool running = false;
    bool stopped = false;
    std::atomic<std::size_t> waiting = 0;  // in the queue, on their way to it, or running

    struct Remembered {
        std::int64_t until_ms = 0;
        Outcome outcome;
    };
    std::map<std::string, Remembered> outcomes;           // by signature
    std::set<std::pair<std::int64_t, std::string>> ages;  // the same, ordered by expiry

    coord::MetricSet metrics;
    coord::CounterArray<update_rcodes.size()> answered{
        {metrics, "roster_dns_updates_total", "DNS updates answered, by rcode.", "rcode"},
        update_rcode_names};
    coord::Counter full{metrics,
                        "roster_dns_updates_full_total",
                        "Updates answered with SERVFAIL because too many were waiting."};
    coord::Counter retries{metrics,
                           "roster_dns_update_retries_total",
                           "Updates retried because another one was committed first."};
    coord::Counter replays{metrics,
                           "roster_dns_update_replays_total",
                           "Repeated updates answered with the first response."};
    coord::Counter forgotten{metrics,
                             "roster_dns_update_replays_forgotten_total",
                             "Responses for repeated updates dropped early for lack of space."};
    std::int64_t next_log_ms = 0;
    std::uint64_t suppressed = 0;  // refused updates not logged since the last log line
};

void Updater::State::enqueue(UpdateMessage message) {
    if (stopped) return;
    queue.push_back(std::move(message));
    if (std::exchange(running, true)) return;
    coord::spawn(io, "dns update", [state = shared_from_this()]() -> coord::Task<void> {
        co_await state->run();
    });
}

coord::Task<void> Updater::State::run() {
    while (!queue.empty() && !stopped) {
        auto message = std::move(queue.front());
        queue.pop_front();
        co_await answer(std::move(message));
        --waiting;
    }
    running = false;
}

coord::Task<void> Updater::State::answer(UpdateMessage message) {
    const Octets octets(message.octets);
    const auto parsed = parse_message(octets);
    if (!parsed) {
        count(Rcode::format_error);
        if (!stopped) message.reply(reply_to(octets, nullptr, {Rcode::format_error}));
        co_return;
    }
    TsigVerdict verdict;
    if (parsed->tsig) {
        const auto now = static_cast<std::uint64_t>(options.signed_ms() / 1000);
        verdict = verify(octets, *parsed, keys, now);
    }
    const bool is_signed = parsed->tsig && verdict.rcode != Rcode::format_error;
    const auto signature = verdict.record.key + verdict.record.mac;
    const bool is_good = is_signed && verdict.rcode == Rcode::no_error;
    const auto* known = is_good ? find_outcome(signature) : nullptr;
    Outcome outcome{verdict.rcode};
    if (verdict.rcode == Rcode::not_auth) {
        outcome.fault = fault_of(verdict.record.key, rr::tsig, reason_of(verdict.error));
    }
    if (known != nullptr) {
        replays.add();
        outcome = *known;
    } else {
        if (verdict.rcode == Rcode::no_error) outcome = co_await process(*parsed, verdict);
        count(outcome.rcode);
        log_refusal(message, verdict, outcome);
        // After SERVFAIL the client may retry, so that outcome is not remembered.
        if (is_good && outcome.rcode != Rcode::server_failure) {
            const auto end = verdict.record.signed_at + verdict.record.fudge + 1;
            remember(signature, static_cast<std::int64_t>(end) * 1000, outcome);
        }
    }
    // A repeated message may have another ID, so even a remembered outcome needs a new reply.
    auto reply = reply_to(octets, &*parsed, outcome);
    if (is_signed) {
        TsigSigner(verdict).sign(reply, static_cast<std::uint64_t>(options.signed_ms() / 1000));
    }
    if (!stopped) message.reply(std::move(reply));
}

void Updater::State::count(Rcode rcode) {
    const auto* const found = std::find(update_rcodes.begin(), update_rcodes.end(), rcode);
    answered[found - update_rcodes.begin()].add();
}

void Updater::State::log_refusal(const UpdateMessage& message,
                                 const TsigVerdict& verdict,
                                 const Outcome& outcome) {
    const auto& fault = outcome.fault;
    if (fault.why.empty()) return;
    const auto now = options.signed_ms();
    if (now < next_log_ms) {
        ++suppressed;
        return;
    }
    next_log_ms = now + fault_interval_ms;
    const auto* key = verdict.key;
    coord::logger("dns.update")
        .warn("update refused client={} key={} rcode={} name={} type={} why=\"{}\" suppressed={}",
              format_ip(message.client),
              key == nullptr ? "-" : format_name(octets(key->name)),
              rcode_names[index_of(outcome.rcode)],
              fault.name,
              fault.type,
              fault.why,
              std::exchange(suppressed, 0));
}

// Checks the EDNS version (RFC 6891 §6.1.3), then the zone, the signature and the rest, in the
// order of RFC 2136 §3.
coord::Task<Outcome> Updater::State::process(const Message& message, const TsigVerdict& verdict) {
    if (message.opt && (message.opt->ttl >> 16U & 0xFFU) != 0) {
        co_return Outcome{Rcode::bad_version};
    }
    const auto in_zone = reader.check_zone(message);
    const auto refuse = [&](Rcode rcode, std::string_view why) {
        const auto& zones = message.questions;
        return Outcome{
            rcode, {}, fault_of(zones.empty() ? Labels() : zones.front().name, rr::soa, why)};
    };
    if (in_zone != Rcode::no_error) co_return refuse(in_zone, "not a zone that accepts updates");
    if (!message.tsig) co_return refuse(Rcode::refused, "the update is not signed");
    UpdateRequest request;
    const auto read = reader.read(message, request);
    if (read != Rcode::no_error) co_return Outcome{read, {}, std::move(request.fault)};
    if (request.lease) request.lease = grant(*request.lease, request.updates, *verdict.key, policy);
    const auto lease = request.lease;
    auto done = co_await agent::net::within(
        io, options.timeout, "dns update", execute(std::move(request), *verdict.key));
    auto outcome = std::move(done).value_or(Outcome{Rcode::server_failure});
    coord::logger("dns.update")
        .info("update key={} prerequisites={} updates={} rcode={}",
              format_name(octets(verdict.key->name)),
              message.section(MessageSection::answer).size(),
              message.section(MessageSection::authority).size(),
              rcode_names[index_of(outcome.rcode)]);
    // RFC 9664 §4.3: a successful reply has the granted lease.
    if (outcome.rcode == Rcode::no_error) outcome.lease = lease;
    co_return outcome;
}

coord::Task<Outcome> Updater::State::execute(UpdateRequest request, const TsigKey& key) {
    const auto alive = shared_from_this();
    for (int i = 0; i < attempts_max && !stopped; ++i) {
        bool again = false;
        auto outcome = co_await attempt(request, key, again);
        if (!again) co_return outcome;
        retries.add();
        const auto synced = co_await entries.sync();
        if (!synced) break;
    }
    co_return Outcome{Rcode::server_failure};
}

// Reads the records, applies the update and commits the result. Sets `again` if another update was
// committed first.
coord::Task<Outcome>
Updater::State::attempt(const UpdateRequest& request, const TsigKey& key, bool& again) {
    agent::dns_updates::DynamicWanted wanted;
    std::set<UpdateTarget> targets;
    for (const auto* section : {&request.prerequisites, &request.updates}) {
        for (const auto& entry : *section) targets.insert(entry.target);
    }
    for (const auto& target : targets) {
        if (target.kind == UpdateTarget::Kind::service) wanted.services.push_back(target.name);
        if (is_name(target)) wanted.names.push_back(target.name);
    }
    auto view = co_await entries.read(std::move(wanted));
    if (!view) co_return Outcome{Rcode::server_failure};
    auto state = state_of(request, *view, key);
    UpdateTransaction transaction(zone, state, options.clock_ms());
    auto rcode = transaction.check(request.prerequisites);
    if (rcode == Rcode::no_error) {
        rcode = transaction.apply(request.updates, key, policy, request.lease);
    }
    if (rcode != Rcode::no_error) co_return Outcome{rcode, {}, transaction.fault()};
    auto change = change_of(state, *view);
    if (change.empty()) co_return Outcome{};
    if (!change.names.empty() && entries.is_full()) {
        const auto& record = request.updates.front().record;
        co_return Outcome{
            Rcode::refused, {}, fault_of(record.owner, record.type, "there are too many names")};
    }
    const auto committed = co_await entries.commit(std::move(*view), std::move(change));
    if (committed) co_return Outcome{};
    again = coord::is_conflict(committed.error());
    if (!again)
        coord::logger("dns.update")
            .warn("update not committed why=\"{}\"", committed.error().message());
    co_return Outcome{Rcode::server_failure};
}

ZoneState Updater::State::state_of(const UpdateRequest& request,
                                   const agent::dns_updates::DynamicView& view,
                                   const TsigKey& key) const {
    ZoneState state;
    const auto records_of = [&](const UpdateTarget& target) -> ZoneRecords {
        if (target.kind == UpdateTarget::Kind::service) {
            const auto* rule = policy.find(key, target.name + ".service");
            const auto found = view.services.find(target.name);
            if (found == view.services.end()) return {};
            return zone.to_records(found->second, rule != nullptr && rule->may_remove_registered);
        }
        const auto found = view.names.find(target.name);
        auto records =
            found == view.names.end() ? ZoneRecords() : UpdateZone::to_records(found->second.name);
        // A reverse name without records from DNS UPDATE has those of the catalog.
        const bool is_pointer = target.kind == UpdateTarget::Kind::pointer;
        return records.empty() && is_pointer ? look_up(target.whole, rr::ptr) : records;
    };
    for (const auto* section : {&request.prerequisites, &request.updates}) {
        for (const auto& [target, record] : *section) {
            if (target.kind != UpdateTarget::Kind::other) {
                if (!state.contains(target)) state.emplace(target, records_of(target));
                continue;
            }
            auto found = look_up(target.whole, record.type);
            auto& records = state[target];
            records.insert(records.end(), found.begin(), found.end());
        }
    }
    return state;
}

agent::dns_updates::DynamicChange
Updater::State::change_of(const ZoneState& state,
                          const agent::dns_updates::DynamicView& view) const {
    agent::dns_updates::DynamicChange change;
    for (const auto& [target, records] : state) {
        if (target.kind == UpdateTarget::Kind::service) {
            zone.add_service_change(target.name, records, view, options.clock_ms(), change);
        } else if (is_name(target)) {
            UpdateZone::add_name_change(target.name, records, view, change);
        }
    }
    return change;
}

const Outcome* Updater::State::find_outcome(const std::string& signature) {
    const auto now = options.signed_ms();
    while (!ages.empty() && ages.begin()->first < now) {
        outcomes.erase(ages.begin()->second);
        ages.erase(ages.begin());
    }
    const auto found = outcomes.find(signature);
    return found == outcomes.end() ? nullptr : &found->second.outcome;
}

void Updater::State::remember(const std::string& signature,
                              std::int64_t until_ms,
                              const Outcome& outcome) {
    while (outcomes.size() >= options.remembered_max) {
        forgotten.add();
        outcomes.erase(ages.begin()->second);
        ages.erase(ages.begin());
    }
    if (outcomes.try_emplace(signature, Remembered{until_ms, outcome}).second) {
        ages.emplace(until_ms, signature);
    }
}

Updater::Updater(boost::asio::io_context& io,
                 agent::dns_updates::DynamicEntries& entries,
                 const Grammar& grammar,
                 UpdaterOptions options,
                 std::function<bool(const Labels& key)> is_static,
                 LookUp look_up)
    : state_(std::make_shared<State>(
          io, entries, grammar, std::move(options), std::move(is_static), std::move(look_up))) {}

Updater::~Updater() { stop(); }

void Updater::stop() { state_->stopped = true; }

std::optional<Rcode> Updater::take(UpdateMessage message) {
    auto& s = *state_;
    const bool is_allowed =
        message.client.is_loopback() || contains(s.options.allow, message.client);
    if (!is_allowed || s.policy.empty()) return Rcode::refused;
    if (s.waiting.fetch_add(1) >= s.options.waiting_max) {
        --s.waiting;
        s.full.add();
        return Rcode::server_failure;
    }
    boost::asio::post(s.io, [state = state_, message = std::move(message)]() mutable {
        state->enqueue(std::move(message));
    });
    return std::nullopt;
}

std::vector<coord::Metric> Updater::metrics() const { return state_->metrics.read(); }

}  // namespace dns
