#include "agent/discovery/remote/port_evidence.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

namespace agent::remote {
namespace {

constexpr std::size_t ports_seen_max = 64;     // of a service
constexpr std::size_t ports_accepted_max = 3;  // that are remembered of it
constexpr std::size_t ports_drawn_max = 3;     // besides those, in one round
constexpr std::size_t sampled_services_max =
    5;  // without a rule: external ones, and as many others
constexpr std::size_t untested_named_max = 20;

std::vector<SitePort> list_ports(const std::string& service, const catalog::Instances& instances) {
    std::vector<SitePort> ports;
    for (const auto& one : instances) {
        if (!one.is_healthy() || one.record.port() == 0 || !net::is_ip_address(one.address()))
            continue;
        ports.push_back(
            {service, {std::string(one.address()), one.record.port()}, one.record.external()});
        if (ports.size() == ports_seen_max) break;
    }
    return ports;
}

bool has_failed(const SitePort& port) {
    return port.answer != host::PortAnswer::open && port.answer != host::PortAnswer::untried;
}

// One port that accepts outweighs all that fail.
void note_answer(std::optional<bool>& has_accepted, bool is_evidence, bool is_open) {
    if (is_evidence) has_accepted = is_open || has_accepted.value_or(false);
}

}  // namespace

std::string encode_ports(const AcceptedPorts& ports) {
    return boost::json::serialize(
        boost::json::object{{"accepted", value_json(ports, &Keys::znode)}});
}

AcceptedPorts decode_ports(std::string_view json) {
    const auto read = [](const JsonReader& in) { return in.get<AcceptedPorts>("accepted"); };
    return decode_json<AcceptedPorts>(json, read).value.value_or(AcceptedPorts());
}

PortEvidence::PortEvidence(std::string site,
                           sites::SiteRecord stored,
                           const AcceptedPorts& accepted)
    : site_(std::move(site)), stored_(std::move(stored)) {
    for (const auto& [name, ports] : accepted) services_[name].accepted = ports;
}

AcceptedPorts PortEvidence::accepted() const {
    AcceptedPorts all;
    for (const auto& [name, service] : services_)
        if (!service.accepted.empty()) all.emplace(name, service.accepted);
    return all;
}

bool PortEvidence::has_accepted(const SitePort& port) const {
    const auto service = services_.find(port.service);
    return service != services_.end() &&
           std::ranges::count(service->second.accepted, net::format(port.to)) > 0;
}

// Returns the services with a rule, those with a rule of their own name first, and a sample of the others.
std::vector<PortEvidence::Candidate>
PortEvidence::choose_services(const catalog::RemoteTree::Services& remote,
                              const sites::Sites& sites) {
    std::vector<Candidate> chosen;
    std::vector<Candidate> by_pattern;
    std::array<std::vector<Candidate>, 2> others;  // by whether they are external
    for (const auto& [name, parts] : remote) {
        const auto part = std::ranges::find(parts, site_, &catalog::SitePart::site);
        if (part == parts.end() || part->healthy == 0) continue;
        const auto* const rule = sites.rule_of(name);
        auto& list = rule == nullptr ? others.at(part->instances.front().record.external() ? 1 : 0)
                     : rule->service.ends_with('*') ? by_pattern
                                                    : chosen;
        list.emplace_back(&name, &part->instances);
    }
    chosen.insert(chosen.end(), by_pattern.begin(), by_pattern.end());
    chosen.resize(std::min(chosen.size(), tested_services_max));
    for (auto& list : others) {
        std::ranges::shuffle(list, random_);
        std::ranges::partition(list, [this](const Candidate& one) {
            const auto known = services_.find(*one.first);
            return known != services_.end() && !known->second.accepted.empty();
        });
        list.resize(std::min(list.size(), sampled_services_max));
        chosen.insert(chosen.end(), list.begin(), list.end());
    }
    return chosen;
}

std::vector<SitePort>
PortEvidence::choose_ports(Service& service, std::vector<SitePort> ports, bool is_linked) {
    std::ranges::shuffle(ports, random_);
    std::vector<SitePort> known;
    std::vector<SitePort> drawn;
    std::set<std::string> present;
    for (auto& port : ports) {
        const auto [text, is_new] = present.insert(net::format(port.to));
        if (is_new && std::ranges::count(service.accepted, *text) > 0)
            known.push_back(std::move(port));
        else if (is_new && drawn.size() < ports_drawn_max)
            drawn.push_back(std::move(port));
    }
    std::erase_if(service.accepted, [&](const auto& one) { return !present.contains(one); });
    if (ports.empty()) service.fruitless_rounds = failed_rounds_max;
    if (is_linked) return known.size() < ports_accepted_max ? drawn : std::vector<SitePort>();
    // One port is enough for as long as it accepts, unless it says less about the site than another.
    const bool are_external = std::ranges::all_of(known, &SitePort::is_external);
    for (const auto& port : known) {
        if (service.failed_rounds == 0 && net::format(port.to) == service.last_open &&
            port.is_external == are_external)
            return {port};
    }
    known.insert(known.end(), drawn.begin(), drawn.end());
    return known;
}

std::vector<SitePort> PortEvidence::plan(const catalog::RemoteTree::Services& remote,
                                         const sites::Sites& sites,
                                         bool is_linked) {
    const auto chosen = choose_services(remote, sites);
    auto before = std::exchange(services_, {});
    const auto stored = std::exchange(stored_, std::nullopt);
    const auto* const own = sites.own();
    std::vector<SitePort> ports;
    for (const auto& [name, instances] : chosen) {
        auto& service = services_[*name] = std::move(before[*name]);
        if (stored && stored->state_of(*name) == sites::SiteState::lost)
            service.failed_rounds = failed_rounds_max;
        if (stored && std::ranges::count(stored->untested, *name) > 0)
            service.fruitless_rounds = failed_rounds_max;
        const auto* const rule = sites.rule_of(*name);
        service.has_rule = rule != nullptr;
        service.is_preferred =
            rule != nullptr && own != nullptr && !rule->active && rule->prefers(site_, own->name);
        for (auto& port : choose_ports(service, list_ports(*name, *instances), is_linked))
            ports.push_back(std::move(port));
    }
    return ports;
}

std::optional<bool> PortEvidence::report(const std::vector<SitePort>& tested, bool is_linked) {
    // An answer of an agent's host counts for more than that of an external instance.
    std::array<std::optional<bool>, 2> of_site;
    std::map<std::string, std::optional<bool>> of_services;
    for (const auto& port : tested) {
        const bool is_open = port.answer == host::PortAnswer::open;
        const bool is_known = has_accepted(port);
        const bool is_evidence = is_open || (is_known && has_failed(port));
        note_answer(of_services[port.service], is_evidence, is_open);
        note_answer(of_site.at(port.is_external ? 1 : 0), is_evidence, is_open);
        if (!is_open) continue;
        auto& service = services_[port.service];
        service.last_open = net::format(port.to);
        if (!is_known && service.accepted.size() == ports_accepted_max) service.accepted.pop_back();
        if (!is_known) service.accepted.push_back(service.last_open);
    }
    for (const auto& [name, found] : of_services) {
        auto& service = services_[name];
        service.fruitless_rounds = service.accepted.empty() ? service.fruitless_rounds + 1 : 0;
        if (found) service.failed_rounds = *found ? 0 : service.failed_rounds + 1;
    }
    const auto found = of_site[0] ? of_site[0] : of_site[1];
    if (found || !is_linked || tested.empty() || !accepted().empty()) return found;
    return false;
}

// Without evidence of its own, a service is lost with its site only where that site merely stands in.
void PortEvidence::judge(sites::SiteRecord& record) {
    const bool is_linked = record.state == sites::SiteState::linked;
    if (is_linked || !stored_) record.exceptions.clear();
    if (stored_) return;
    const bool is_site_lost = record.state == sites::SiteState::lost;
    record.untested.clear();
    for (auto& [name, service] : services_) {
        if (is_linked) service.failed_rounds = 0;
        if (!service.has_rule) continue;
        const bool is_unproven = service.accepted.empty();
        const bool is_lost = service.failed_rounds >= failed_rounds_max ||
                             (is_site_lost && is_unproven && !service.is_preferred);
        if (is_lost != is_site_lost) record.exceptions.push_back(name);
        if (is_unproven && service.is_preferred && !is_lost &&
            service.fruitless_rounds >= failed_rounds_max &&
            record.untested.size() < untested_named_max)
            record.untested.push_back(name);
    }
}

}  // namespace agent::remote
