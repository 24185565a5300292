#include "agent/status/diagnosis/ill_list.hpp"

#include "agent/base/model/unit_transition.hpp"
#include "agent/status/overview/conditions.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace agent::diagnosis {
namespace {

using catalog::InstanceView;

constexpr std::size_t gone_max = 100'000;  // hosts whose ports are remembered

net::HostPort place_of(const InstanceView& instance) {
    return {std::string(instance.address()), instance.record.port()};
}

// The first failed check; empty if none has said anything yet.
Complaint complaint_of(const std::vector<Check>& checks) {
    for (const auto& check : checks)
        if (check.status.health == Health::critical && !check.status.output.empty())
            return read_complaint(check);
    return {};
}

bool may_be_ill(const InstanceView* instance) {
    return instance != nullptr && instance->is_failing() && !instance->is_held() &&
           instance->node != nullptr;
}

std::optional<Illness> find_illness(const InstanceView& instance) {
    const auto& record = instance.record;
    if (!may_be_ill(&instance) || record.health() != Health::critical || record.external())
        return std::nullopt;
    auto checks = record.checks();
    std::erase_if(checks, is_flap_check);  // Its own agent reports that.
    auto complaint = complaint_of(checks);
    if (complaint.text.empty() || lasting_health(checks) != Health::critical) return std::nullopt;
    auto at = place_of(instance);
    // Its host tries that port already, in a way that the program does not see.
    const auto is_container_under_way = [](const Check& check) {
        return is_of_container(check.definition) &&
               is_unit_in_transition(check.definition, check.status);
    };
    if (std::ranges::any_of(checks, is_container_under_way)) at.port = 0;
    return Illness{std::move(at), std::move(complaint), instance.since_ms};
}

std::optional<Illness> find_illness(const catalog::NodeView& host) {
    const auto& record = host.record;
    auto complaint = complaint_of(record.checks);
    for (const auto condition : {overview::disk_is_full, overview::repair_has_failed}) {
        const auto found = record.conditions.find(std::string(condition));
        if (complaint.text.empty() && found != record.conditions.end())
            complaint.text = found->second;
    }
    if (complaint.text.empty() || record.drain) return std::nullopt;
    return Illness{{}, std::move(complaint), host.modified_ms};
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
        const bool has_agent = after && !after->record.external;
        put({"", "", name}, has_agent ? find_illness(*after) : std::nullopt);
        if (has_agent)
            hosts_.insert(name);
        else
            hosts_.erase(name);
        if (has_agent && !after->record.follows_asked)
            witnesses_.insert(name);
        else
            witnesses_.erase(name);
        ++revision_;
    }
    for (const auto& service : publication.services)
        if (service.either().name != servers_service) look_at(service);
    while (ill_.size() < ill_max && !waiting_.empty())
        ill_.insert(waiting_.extract(waiting_.begin()));
    if (waiting_.empty()) return;
    for (const auto& service : publication.services) list_first_of(service.either().name);
}

void IllList::look_at(const catalog::Change<catalog::ServiceView>& service) {
    for (const auto& change : catalog::changed_instances(service)) {
        const auto& instance = change.either();
        if (change.after == nullptr || instance.is_held()) remember(instance);
        if (!may_be_ill(change.before) && !may_be_ill(change.after)) continue;
        const auto id = instance.record.id();
        const auto host = instance.record.node();
        std::optional<Illness> illness;
        for (const auto& one : catalog::instances_of(service.after.get()).with_id(host, id))
            if (auto found = find_illness(one)) illness = std::move(found);
        put({service.either().name, std::string(id), std::string(host)}, std::move(illness));
    }
}

void IllList::put(Patient patient, std::optional<Illness> illness) {
    waiting_.erase(patient);
    const bool was_listed = ill_.erase(patient) > 0;
    const bool is_listed = illness && ill_.size() < ill_max;
    if (was_listed || is_listed) ++revision_;
    if (illness && (is_listed || waiting_.size() < waiting_max))
        (is_listed ? ill_ : waiting_).emplace(std::move(patient), std::move(*illness));
}

void IllList::list_first_of(const std::string& service) {
    for (;;) {
        const auto first = waiting_.lower_bound({service});
        if (first == waiting_.end() || first->first.service != service) return;
        const auto end = ill_.lower_bound({service + '\0'});
        if (end == ill_.begin() || std::prev(end)->first < first->first) return;
        waiting_.insert(ill_.extract(std::prev(end)));
        ill_.insert(waiting_.extract(first));
        ++revision_;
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
    if (!hosts_.contains(instance.record.node())) ++revision_;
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
