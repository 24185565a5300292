#include "agent/status/overview/host_book.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"

#include <algorithm>
#include <set>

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

std::set<std::string_view> ids_of(const SeenHosts& hosts) {
    std::set<std::string_view> ids;
    for (const auto& [node, host] : hosts)
        if (!host.id.empty()) ids.insert(host.id);
    return ids;
}

Presence presence_of_absent(const SeenHost* last) {
    if (last == nullptr) return Presence::lost;
    if (last->is_revoked) return Presence::revoked;
    return last->is_leaving ? Presence::stopped : Presence::lost;
}

bool is_over(const HostRecord& record, const SeenHost* last, std::int64_t now_ms) {
    if (record.is_sidecar && presence_of_absent(last) != Presence::lost) return true;
    const std::chrono::milliseconds kept =
        record.is_sidecar ? lost_sidecars_kept : absent_hosts_kept;
    return record.state != Presence::here && now_ms - record.since_ms > kept.count();
}

// Returns nothing if the record needs no change.
std::optional<HostRecord>
judge_absent(HostRecord record, const SeenHost* last, Judged judged, std::int64_t now_ms) {
    const auto state = presence_of_absent(last);
    const bool was_here = record.state == Presence::here;
    const bool is_revoked = state == Presence::revoked && record.state != Presence::revoked;
    if (!is_revoked && (!was_here || (last == nullptr && judged != Judged::all)))
        return std::nullopt;
    record.state = state;
    record.since_ms = now_ms;
    record.stays_up = last != nullptr && last->stays_up;
    record.has_hook = last != nullptr && last->has_hook;
    if (was_here && last != nullptr) record.services = last->services;
    record.services.resize(std::min(record.services.size(), services_named_max));
    return record;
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
                                                        std::int64_t now_ms) {
    std::map<std::string, std::optional<HostRecord>> changes;
    for (const auto& [node, host] : here) {
        const auto found = known.find(node);
        if (found == known.end() && known.size() + changes.size() >= hosts_max) continue;
        const bool is_known = found != known.end() && found->second.state == Presence::here;
        HostRecord record{host.id,
                          host.address,
                          host.version,
                          Presence::here,
                          now_ms,
                          {},
                          host.is_server,
                          host.is_sidecar};
        if (is_known) record.since_ms = found->second.since_ms;
        if (!is_known || record != found->second) changes[node] = std::move(record);
    }
    const auto ids = ids_of(here);
    for (const auto& [node, record] : known) {
        if (here.contains(node)) continue;
        const auto last = gone.find(node);
        const bool is_renamed = ids.contains(record.id);
        const auto* const seen = last == gone.end() ? nullptr : &last->second;
        if (is_renamed || is_over(record, seen, now_ms))
            changes[node] = std::nullopt;
        else if (auto judgement = judge_absent(record, seen, judged, now_ms))
            changes[node] = std::move(judgement);
    }
    return changes;
}

bulletins::HostsBulletin list_absent(const HostRecords& known, const SeenHosts& here) {
    bulletins::HostsBulletin bulletin;
    bulletin.known = static_cast<std::uint32_t>(known.size());
    for (const auto& [node, record] : known) {
        if (record.state == Presence::here || here.contains(node)) continue;
        bulletin.absent.push_back({node,
                                   record.address,
                                   absence_of(record.state),
                                   record.since_ms,
                                   record.services,
                                   record.version,
                                   record.is_server,
                                   record.state == Presence::stopped && record.stays_up,
                                   record.has_hook});
    }
    auto& absent = bulletin.absent;
    std::sort(absent.begin(), absent.end(), [](const auto& a, const auto& b) {
        return a.since_ms > b.since_ms;
    });
    if (absent.size() > bulletins::bulletin_entries_max) {
        bulletin.more = static_cast<std::uint32_t>(absent.size() - bulletins::bulletin_entries_max);
        absent.resize(bulletins::bulletin_entries_max);
    }
    return bulletin;
}

}  // namespace agent::overview
