#include "modules/fleet/jobs/host_choice.hpp"

#include "agent/discovery/gate/rule.hpp"
#include "agent/discovery/gate/unreached.hpp"
#include "modules/fleet/jobs/allowed_command.hpp"
#include "modules/fleet/jobs/selector.hpp"

#include <algorithm>
#include <bitset>
#include <cstring>
#include <map>
#include <set>
#include <utility>

namespace agent::jobs {
namespace {

constexpr std::size_t chosen_services_max = 16;

// A host with an agent, alone or with one of its instances.
struct Candidate {
    const NodeRecord& node;
    const catalog::InstanceView* instance = nullptr;
    std::string_view service = {};

    // An instance's own zone and metadata take precedence over its host's.
    [[nodiscard]] std::vector<std::string> values_for(const Term& term) const {
        if (instance == nullptr && (term.key == Term::Key::service || term.key == Term::Key::tag))
            return {};
        switch (term.key) {
            case Term::Key::host: return {node.name};
            case Term::Key::service: return {std::string(service)};
            case Term::Key::zone:
                return {instance == nullptr ? node.zone : std::string(instance->zone())};
            case Term::Key::tag: {
                const auto tags = instance->record.tags();
                return {tags.begin(), tags.end()};
            }
            case Term::Key::meta: break;
        }
        auto meta = instance == nullptr ? Params() : instance->record.meta();
        meta.insert(node.meta.begin(), node.meta.end());
        const auto found = meta.find(term.meta_name());
        if (found == meta.end()) return {};
        return {found->second};
    }
};

bool has_key(const Selector& selector, Term::Key key) {
    return std::any_of(
        selector.begin(), selector.end(), [key](const auto& term) { return term.key == key; });
}

// Compares a selector with all hosts that may take the job.
class HostSurvey {
public:
    HostSurvey(const Selector& selector, const Fleet& fleet)
        : selector_(selector), fleet_(fleet), known_(selector.size()) {
        for (const auto& node : fleet.catalog.nodes) look_at(Candidate{node->record});
        if (has_key(selector, Term::Key::service) || has_key(selector, Term::Key::tag))
            for (const auto& service : fleet.catalog.services) look_at(*service);
        for (const auto& host : fleet.absent) look_at(host);
    }

    // Returns a value that no host has, with its key; empty: there is none.
    [[nodiscard]] std::string find_unmatched() const {
        for (std::size_t i = 0; i < selector_.size(); ++i) {
            const auto value = selector_[i].find_unmatched(known_[i]);
            if (!value.empty()) return selector_[i].name + "=" + value;
        }
        return {};
    }

    // Returns the services that the terms have matched; none if they are many.
    [[nodiscard]] std::vector<std::string> list_services() const {
        std::set<std::string> names;
        for (std::size_t i = 0; i < selector_.size(); ++i)
            if (selector_[i].key == Term::Key::service)
                names.insert(known_[i].begin(), known_[i].end());
        if (names.size() > chosen_services_max) return {};
        return {names.begin(), names.end()};
    }

    void add_hosts(Job& job) const {
        for (const auto& [host, matched] : present_)
            if (matched.count() == selector_.size()) job.hosts.push_back(host);
        // The tags, the zone and the metadata of an absent host are unknown.
        const bool is_sure = !has_key(selector_, Term::Key::tag) &&
                             !has_key(selector_, Term::Key::zone) &&
                             !has_key(selector_, Term::Key::meta);
        for (const auto& host : absent_) {
            if (present_.contains(host)) continue;
            const auto names_it = [&host](const auto& term) {
                return term.key == Term::Key::host && term.values.contains(fold_case(host));
            };
            if (fleet_.is_eligible)
                (is_sure ? job.away : job.left_out).push_back(host);
            else if (is_sure && std::any_of(selector_.begin(), selector_.end(), names_it))
                job.hosts.push_back(host);
            else
                job.away.push_back(host);
        }
    }

private:
    using Matches = std::bitset<terms_max>;  // by term

    [[nodiscard]] bool is_eligible(const std::string& host) const {
        return !fleet_.is_eligible || fleet_.is_eligible(host);
    }

    // Remembers the values, and returns whether the term allows one.
    bool compare(std::size_t index, const std::vector<std::string>& values) {
        const auto& term = selector_[index];
        bool is_allowed = false;
        for (const auto& value : values) {
            if (!term.allows(value)) continue;
            known_[index].insert(term.normalize(value));
            is_allowed = true;
        }
        return is_allowed;
    }

    void look_at(const catalog::ServiceView& service) {
        for (const auto& instance : service.instances)
            if (instance.node && !instance.is_held())
                look_at(Candidate{instance.node->record, &instance, service.name});
    }

    // Each `service` term may be met by another instance, which must meet all other terms.
    void look_at(const Candidate& one) {
        if (one.node.external || !is_eligible(one.node.name)) return;
        Matches matches;
        bool meets_others = true;
        for (std::size_t i = 0; i < selector_.size(); ++i) {
            matches[i] = compare(i, one.values_for(selector_[i]));
            if (!matches[i] && selector_[i].key != Term::Key::service) meets_others = false;
        }
        if (meets_others) present_[one.node.name] |= matches;
    }

    void look_at(const bulletins::AbsentHost& host) {
        if (host.why == bulletins::Absence::revoked || !is_eligible(host.node)) return;
        bool may_match = !has_key(selector_, Term::Key::tag) || !host.services.empty();
        for (std::size_t i = 0; i < selector_.size(); ++i) {
            const auto key = selector_[i].key;
            if (key == Term::Key::host && !compare(i, {host.node})) may_match = false;
            if (key == Term::Key::service && !compare(i, host.services)) may_match = false;
        }
        if (may_match) absent_.push_back(host.node);
    }

    const Selector& selector_;
    const Fleet& fleet_;
    std::vector<std::set<std::string>> known_;  // by term: the allowed values that hosts have
    std::map<std::string, Matches> present_;
    std::vector<std::string> absent_;  // those that may match
};

// web2 comes before web10.
void sort_hosts(std::vector<std::string>& hosts) {
    std::sort(hosts.begin(), hosts.end(), [](const auto& a, const auto& b) {
        return ::strverscmp(a.c_str(), b.c_str()) < 0;
    });
}

// Hosts with an instance that does not serve, or that clients cannot reach, come first. Those that the
// gate would stop now come last, when the others may have recovered.
void order_for_gate(Job& job, const Fleet& fleet) {
    std::set<std::string_view> broken;
    std::set<std::string_view> needed;
    const auto unreached = gate::list_unreached(fleet.catalog.nodes);
    for (const auto& [client, reports] : unreached)
        for (const auto& report : reports)
            if (job.services.empty() || std::ranges::any_of(job.services, [&](const auto& name) {
                    return report.is_about(name);
                }))
                broken.insert(report.host);
    for (const auto& service : fleet.catalog.services) {
        const bool is_chosen =
            job.services.empty() ||
            std::binary_search(job.services.begin(), job.services.end(), fold_case(service->name));
        if (!is_chosen) continue;
        std::vector<std::string_view> serving;
        for (const auto& instance : service->instances) {
            if (instance.counts_as_capacity())
                serving.push_back(instance.record.node());
            else
                broken.insert(instance.record.node());
        }
        const auto expected = fleet.find_expected(service->name);
        if (std::max(expected, service->instances.size()) > 1 &&
            serving.size() <= gate::count_needed(expected))
            needed.insert(serving.begin(), serving.end());
    }
    const auto last =
        std::stable_partition(job.hosts.begin(), job.hosts.end(), [&](const auto& host) {
            return !needed.contains(host);
        });
    std::stable_partition(
        job.hosts.begin(), last, [&](const auto& host) { return broken.contains(host); });
}

// A share is rounded down, but one host may always act.
std::uint32_t count_batch(const Batch& batch, std::size_t hosts) {
    constexpr std::int64_t percent = 100;
    const auto all = static_cast<std::int64_t>(hosts);
    const auto wanted = batch.is_percent ? all * batch.number / percent : batch.number;
    return static_cast<std::uint32_t>(std::clamp<std::int64_t>(wanted, 1, all));
}

using Places = std::map<std::string_view, std::uint32_t>;  // in the job's hosts
using Groups = std::set<std::set<std::uint32_t>>;

// Hosts do not ask the gate if they or the master run release 0.3.0. A service on a single host cannot
// be spared, and one on more hosts than a batch has needs no care.
void group_services(const Job& job, const Places& places, const Fleet& fleet, Groups& to) {
    for (const auto& service : fleet.catalog.services) {
        std::set<std::uint32_t> group;
        const auto is_inside = [&](const auto& instance) {
            if (!instance.is_healthy()) return true;
            const auto place = places.find(instance.record.node());
            if (place != places.end()) group.insert(place->second);
            return place != places.end() && group.size() <= job.batch;
        };
        const auto& instances = service->instances;
        if (std::all_of(instances.begin(), instances.end(), is_inside) && group.size() > 1)
            to.insert(std::move(group));
    }
}

// Servers of the core act one at a time, so that a majority stays. Without a batch, that holds only
// for those that reboot.
void group_servers(const Job& job, const Places& places, const Fleet& fleet, Groups& to) {
    std::vector<std::uint32_t> servers;
    for (const auto& node : fleet.catalog.nodes) {
        const auto place = places.find(node->record.name);
        if (node->record.raft_id.empty() || place == places.end()) continue;
        if (job.batch == 0 && !fleet.reboots(node->record.name)) continue;
        for (const auto other : servers) to.insert({other, place->second});
        servers.push_back(place->second);
    }
}

void find_groups(Job& job, const Fleet& fleet) {
    Places places;
    for (const auto& host : job.hosts) places.emplace(host, places.size());
    Groups groups;
    if (job.batch > 0 && !job.is_forced) group_services(job, places, fleet, groups);
    group_servers(job, places, fleet, groups);
    for (const auto& group : groups) job.groups.emplace_back(group.begin(), group.end());
}

std::string say_no_host(const Job& job, const Fleet& fleet) {
    return fleet.is_eligible ? "no host with [[" + job.kind + "]] \"" + job.name + "\"" : "no host";
}

std::string say_none_matches(const Job& job, const Selector& selector) {
    std::string why = selector.empty() ? " exists" : " matches";
    std::set<std::string> keys;
    for (const auto& term : selector) {
        why += (keys.empty() ? " " : " and ") + term.text;
        keys.insert(term.name);
    }
    if (keys.size() < selector.size())
        return why + ": a repeated key narrows the choice; for either value, write a,b";
    if (!job.away.empty()) why += " now; " + job.away.front() + " is absent";
    return why;
}

// Returns why the job cannot pause; empty if it can. The master passes the pause on to the hosts.
std::string refuse_pause(const Job& job, const Fleet& fleet) {
    constexpr std::chrono::hours pause_max{24};
    if (job.pause.count() == 0) return {};
    if (job.kind != command_kind || job.batch == 0)
        return "only a command that runs in batches can pause: add --batch";
    if (job.pause.count() < 0 || job.pause > pause_max) return "a pause may last at most 24h";
    const std::set<std::string_view> chosen(job.hosts.begin(), job.hosts.end());
    for (const auto& node : fleet.catalog.nodes) {
        const auto& host = node->record;
        if (is_older_than(host, "0.6.0") && (!host.raft_id.empty() || chosen.contains(host.name)))
            return "a pause needs release 0.6.0 on the servers and on the chosen hosts, but " +
                   host.name + " has " + host.version;
    }
    return {};
}

}  // namespace

Parsed<Job> address(Job job, const Targets& targets, const Fleet& fleet) {
    if (targets.on.empty() && !fleet.is_eligible)
        return {{}, "say which hosts are meant, such as service=web, host1 or all"};
    const auto selector = parse_selector(targets.on);
    if (!selector.value) return {{}, selector.error};
    const auto batch = parse_batch(targets.batch);
    if (!batch.value && !targets.batch.empty()) return {{}, batch.error};
    const HostSurvey survey(*selector.value, fleet);
    if (const auto unmatched = survey.find_unmatched(); !unmatched.empty())
        return {{}, say_no_host(job, fleet) + " matches " + unmatched};
    survey.add_hosts(job);
    for (auto* hosts : {&job.hosts, &job.away, &job.left_out}) sort_hosts(*hosts);
    if (job.hosts.empty())
        return {{}, say_no_host(job, fleet) + say_none_matches(job, *selector.value)};
    if (job.hosts.size() > hosts_max)
        return {{}, "a job can have at most " + std::to_string(hosts_max) + " hosts"};
    job.batch = batch.value ? count_batch(*batch.value, job.hosts.size()) : 0;
    job.is_forced = targets.is_forced;
    job.pause = targets.pause;
    if (auto refusal = refuse_pause(job, fleet); !refusal.empty()) return {{}, std::move(refusal)};
    job.services = survey.list_services();
    if (job.batch > 0) order_for_gate(job, fleet);
    if (job.batch != 1) find_groups(job, fleet);
    job.stops_on_failure = targets.stops_on_failure;
    job.reason = targets.reason;
    return {std::move(job), {}};
}

}  // namespace agent::jobs
