#include "agent/status/overview/host_book.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"

#include <algorithm>
#include <tuple>
#include <unordered_set>

namespace agent::overview {
namespace {

bulletins::Absence absence_of(Presence state) {
    switch (state) {
        case Presence::stopped: return bulletins::Absence::stopped;
        case Presence::revoked: return bulletins::Absence::revoked;
        case Presence::lost:
        case Presence::here: break;
    }
    return bulletins::Absence::lost;
}

using KnownHosts = std::vector<const HostRecords::value_type*>;

// Returns the ids of absent hosts that a present host has now.
std::unordered_set<std::string_view> find_renamed(const KnownHosts& absent, const SeenHosts& here) {
    std::unordered_set<std::string_view> ids;
    for (const auto* known : absent)
        if (!known->second.id.empty()) ids.insert(known->second.id);
    std::unordered_set<std::string_view> renamed;
    if (ids.empty()) return renamed;
    for (const auto& [node, host] : here)
        if (ids.contains(host.id)) renamed.insert(host.id);
    return renamed;
}

bool is_recorded(const SeenHost& host, const HostRecord& record) {
    const auto facts_of = [](const auto& one) {
        return std::tie(
            one.id, one.address, one.version, one.is_server, one.is_sidecar, one.is_disposable);
    };
    return record.state == Presence::here && facts_of(host) == facts_of(record) &&
           record.services.empty() && !record.stays_up && !record.has_hook;
}

Presence presence_of_absent(const SeenHost* last) {
    if (last == nullptr) return Presence::lost;
    if (last->is_revoked) return Presence::revoked;
    return last->is_leaving ? Presence::stopped : Presence::lost;
}

bool is_over(const HostRecord& record, const SeenHost* last, Now now, Ages& ages) {
    if (record.is_sidecar && presence_of_absent(last) != Presence::lost) return true;
    const std::chrono::milliseconds kept =
        record.is_sidecar || record.is_disposable ? lost_sidecars_kept : absent_hosts_kept;
    return record.state != Presence::here && ages.note(record.since_ms, now) > kept;
}

// Returns nothing if the record needs no change.
std::optional<HostRecord>
judge_absent(const HostRecord& known, const SeenHost* last, Judged judged, std::int64_t now_ms) {
    const auto state = presence_of_absent(last);
    const bool was_here = known.state == Presence::here;
    const bool is_revoked = state == Presence::revoked && known.state != Presence::revoked;
    if (!is_revoked && (!was_here || (last == nullptr && judged != Judged::all)))
        return std::nullopt;
    auto record = known;
    record.state = state;
    record.since_ms = now_ms;
    record.stays_up = last != nullptr && last->stays_up;
    record.has_hook = last != nullptr && last->has_hook;
    if (was_here && last != nullptr) record.services = last->services;
    record.services.resize(std::min(record.services.size(), services_named_max));
    return record;
}

// Whether three hosts, and a fifth of all, were lost within moments. `losses`: their times, sorted.
bool is_one_of_many(std::int64_t lost_ms,
                    const std::vector<std::int64_t>& losses,
                    std::size_t hosts) {
    constexpr std::int64_t together_ms = 15'000;
    const auto together =
        static_cast<std::size_t>(std::ranges::upper_bound(losses, lost_ms + together_ms) -
                                 std::ranges::lower_bound(losses, lost_ms - together_ms));
    return together >= 3 && 5 * together >= hosts;
}

}  // namespace

std::string encode(const HostRecord& record) {
    return boost::json::serialize(fields_json(record, &Keys::znode));
}

Parsed<HostRecord> decode_host(std::string_view json) { return decode_fields<HostRecord>(json); }

std::map<std::string, std::optional<HostRecord>> review(const HostRecords& known,
                                                        const SeenHosts& here,
                                                        const SeenHosts& gone,
                                                        Judged judged,
                                                        Now now,
                                                        Ages& ages) {
    ages.forget_unused();
    ages.note(now.day_ms, now);  // for the hosts that become absent now
    std::map<std::string, std::optional<HostRecord>> changes;
    // This runs each second while hosts come and go. So it walks both maps side by side, and copies
    // only what changes.
    KnownHosts absent;
    auto next = known.begin();
    for (const auto& [node, host] : here) {
        for (; next != known.end() && next->first < node; ++next) absent.push_back(&*next);
        const auto* const old =
            next != known.end() && next->first == node ? &(next++)->second : nullptr;
        if (old != nullptr ? is_recorded(host, *old) : known.size() + changes.size() >= hosts_max)
            continue;
        const bool was_here = old != nullptr && old->state == Presence::here;
        changes[node] = HostRecord{host.id,
                                   host.address,
                                   host.version,
                                   Presence::here,
                                   was_here ? old->since_ms : now.day_ms,
                                   {},
                                   host.is_server,
                                   host.is_sidecar,
                                   false,
                                   false,
                                   host.is_disposable};
    }
    for (; next != known.end(); ++next) absent.push_back(&*next);
    const auto renamed = find_renamed(absent, here);
    for (const auto* one : absent) {
        const auto& [node, record] = *one;
        const auto last = gone.find(node);
        const auto* const seen = last == gone.end() ? nullptr : &last->second;
        if (renamed.contains(record.id) || is_over(record, seen, now, ages))
            changes[node] = std::nullopt;
        else if (auto judgement = judge_absent(record, seen, judged, now.day_ms))
            changes[node] = std::move(judgement);
    }
    return changes;
}

bulletins::HostsBulletin list_absent(const HostRecords& known, const SeenHosts& here) {
    bulletins::HostsBulletin bulletin;
    bulletin.known = static_cast<std::uint32_t>(known.size());
    KnownHosts absent;
    for (const auto& one : known)
        if (one.second.state != Presence::here && !here.contains(one.first)) absent.push_back(&one);
    std::vector<std::int64_t> losses;
    for (const auto* one : absent)
        if (one->second.state == Presence::lost) losses.push_back(one->second.since_ms);
    std::ranges::sort(losses);
    KnownHosts listed(std::min(absent.size(), bulletins::bulletin_entries_max));
    std::ranges::partial_sort_copy(absent, listed, [](const auto* a, const auto* b) {
        return std::tie(b->second.since_ms, a->first) < std::tie(a->second.since_ms, b->first);
    });
    bulletin.more = static_cast<std::uint32_t>(absent.size() - listed.size());
    for (const auto* one : listed) {
        const auto& [node, record] = *one;
        bulletin.absent.push_back({node,
                                   record.address,
                                   absence_of(record.state),
                                   record.since_ms,
                                   record.services,
                                   record.version,
                                   record.is_server,
                                   record.state == Presence::stopped && record.stays_up,
                                   record.has_hook,
                                   record.is_disposable && record.state == Presence::lost &&
                                       !is_one_of_many(record.since_ms, losses, known.size())});
    }
    return bulletin;
}

}  // namespace agent::overview
