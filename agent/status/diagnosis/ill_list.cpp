#include "agent/status/diagnosis/ill_list.hpp"

#include "agent/discovery/catalog/selection.hpp"
#include "agent/status/overview/conditions.hpp"

#include <algorithm>
#include <utility>

namespace agent::diagnosis {
namespace {

using catalog::InstanceView;

constexpr std::size_t gone_max = 100'000;  // hosts whose ports are remembered

net::HostPort place_of(const InstanceView& instance) {
    return {std::string(instance.address()), instance.record.port()};
}

// The first failed check; empty if none has said anything yet.
std::string complaint_of(const std::vector<Check>& checks) {
    for (const auto& check : checks)
        if (check.status.health == Health::critical && !check.status.output.empty())
            return catalog::describe(check);
    return {};
}

bool is_ill(const InstanceView& instance) {
    return instance.health == Health::critical && instance.record.health() == Health::critical &&
           !instance.draining && !instance.maintenance && instance.hold == catalog::Hold::none &&
           instance.node != nullptr && !instance.record.external() &&
           lasting_health(instance.record.checks()) == Health::critical;
}

// FNV-1a, so that agents of all builds agree. The last step spreads names that differ at their end.
std::uint64_t hash(std::string_view text, std::uint64_t state = 0xcbf29ce484222325U) {
    constexpr std::uint64_t prime = 0x100000001b3U;
    for (const char c : text) state = (state ^ static_cast<unsigned char>(c)) * prime;
    state ^= state >> 33U;
    state *= 0xff51afd7ed558ccdU;
    return state ^ (state >> 33U);
}

}  // namespace

void IllList::publish(const catalog::Publication& publication) {
    for (const auto& [before, after] : publication.nodes) {
        const auto& name = (after ? after : before)->record.name;
        ill_.erase({"", "", name});
        witnesses_.erase(name);
        if (after && !after->record.external) {
            hosts_.insert(name);
            if (!after->record.follows_asked) witnesses_.insert(name);
            look_at(*after);
        } else {
            hosts_.erase(name);
        }
    }
    for (const auto& [before, after] : publication.services) {
        const auto& name = (after ? after : before)->name;
        if (name == servers_service) continue;
        const auto first = ill_.lower_bound({name});
        auto last = first;
        while (last != ill_.end() && last->first.service == name) ++last;
        ill_.erase(first, last);
        if (before) remember_gone(*before, after.get());
        if (after) look_at(*after);
    }
}

void IllList::look_at(const catalog::NodeView& host) {
    const auto& record = host.record;
    auto complaint = complaint_of(record.checks);
    for (const auto condition : {overview::disk_is_full, overview::repair_has_failed}) {
        const auto found = record.conditions.find(std::string(condition));
        if (complaint.empty() && found != record.conditions.end()) complaint = found->second;
    }
    if (complaint.empty() || record.drain || ill_.size() >= ill_max) return;
    ill_[{"", "", record.name}] = {{}, std::move(complaint), host.modified_ms};
}

void IllList::look_at(const catalog::ServiceView& service) {
    for (const auto& instance : service.instances) {
        if (instance.hold != catalog::Hold::none) remember(instance);
        if (ill_.size() >= ill_max || !is_ill(instance)) continue;
        auto complaint = complaint_of(instance.record.checks());
        if (complaint.empty()) continue;
        ill_[{
            service.name, std::string(instance.record.id()), std::string(instance.record.node())}] =
            {place_of(instance), std::move(complaint), instance.since_ms};
    }
}

// Both lists are in the same order, but for the held instances at the end.
void IllList::remember_gone(const catalog::ServiceView& before, const catalog::ServiceView* after) {
    if (after != nullptr && after->instances.size() >= before.instances.size()) return;
    auto now = after == nullptr ? catalog::Instances::Iterator() : after->instances.begin();
    for (const auto& instance : before.instances) {
        if (after != nullptr) {
            while (now != after->instances.end() && catalog::in_order(*now, instance)) ++now;
            if (now != after->instances.end() && !catalog::in_order(instance, *now)) continue;
        }
        remember(instance);
    }
}

void IllList::remember(const InstanceView& instance) {
    auto place = place_of(instance);
    if (place.port == 0 || instance.record.external()) return;
    const auto host = gone_.find(instance.record.node());
    if (host == gone_.end() && gone_.size() >= gone_max) gone_.clear();
    auto& ports = gone_[std::string(instance.record.node())];
    if (std::find(ports.begin(), ports.end(), place) != ports.end()) return;
    if (ports.size() >= ports_max) ports.erase(ports.begin());
    ports.push_back(std::move(place));
}

std::vector<net::HostPort> IllList::ports_of_lost(std::string_view host) const {
    const auto found = gone_.find(host);
    return found == gone_.end() ? std::vector<net::HostPort>() : found->second;
}

std::vector<std::string> choose_witnesses(const Patient& patient,
                                          const std::set<std::string, std::less<>>& hosts) {
    const auto of_patient = hash(patient.host, hash(patient.id, hash(patient.service)));
    std::vector<std::pair<std::uint64_t, std::string_view>> best;
    for (const auto& host : hosts) {
        if (host == patient.host) continue;
        best.emplace_back(hash(host, of_patient), host);
        std::sort(best.begin(), best.end());
        if (best.size() > witnesses_max) best.pop_back();
    }
    std::vector<std::string> names;
    for (const auto& [rank, name] : best) names.emplace_back(name);
    return names;
}

}  // namespace agent::diagnosis
