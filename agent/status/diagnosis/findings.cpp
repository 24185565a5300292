#include "agent/status/diagnosis/findings.hpp"

#include "agent/base/model/service.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace agent::diagnosis {
namespace {

constexpr std::int64_t together_ms = 60'000;  // hosts lost within this time may have one cause

struct Witnesses {
    const Sighting* own = nullptr;
    std::vector<Testimony> others = {};

    [[nodiscard]] std::size_t count() const { return others.size() + (own == nullptr ? 0 : 1); }
};

Witnesses hear(const Reports& reports, const Patient& patient) {
    Witnesses heard;
    for (const auto& [node, report] : reports) {
        const auto saw = std::find_if(report->saw.begin(), report->saw.end(), [&](const auto& one) {
            return Patient{one.service, one.instance, one.host} == patient;
        });
        if (saw == report->saw.end()) continue;
        if (node == patient.host)
            heard.own = &*saw;
        else
            heard.others.push_back({node, *saw});
    }
    return heard;
}

std::vector<bulletins::Evidence> evidence_of(const Witnesses& heard, const std::string& host) {
    std::vector<bulletins::Evidence> evidence;
    const auto add = [&](const std::string& by, const Sighting& saw) {
        if (auto text = describe(saw); !text.empty()) evidence.push_back({by, std::move(text)});
    };
    if (heard.own != nullptr) add(host, *heard.own);
    for (const auto& [by, saw] : heard.others) add(by, saw);
    return evidence;
}

std::string id_of(const Patient& patient) {
    if (patient.service.empty()) return patient.host;
    return patient.service + "/" + instance_name(patient.id, patient.host);
}

std::string_view word(bulletins::FindingKind kind) {
    return words(kind).at(static_cast<std::size_t>(kind));
}

auto group_of(const bulletins::Finding& finding) {
    return std::tuple(finding.service, finding.kind);
}

bool is_lost(const bulletins::AbsentHost& host) {
    return host.why == bulletins::Absence::lost && !host.is_terminated;
}

// How many hosts were lost at about the same time as this one.
std::size_t count_lost_with(const bulletins::HostsBulletin& hosts,
                            const bulletins::AbsentHost& host) {
    const auto is_near = [&](const auto& other) {
        return is_lost(other) && std::abs(other.since_ms - host.since_ms) <= together_ms;
    };
    const auto& absent = hosts.absent;
    auto count = static_cast<std::size_t>(std::count_if(absent.begin(), absent.end(), is_near));
    if (hosts.more > 0 && is_near(absent.back())) count += hosts.more;  // The oldest are left out.
    return count;
}

// The hosts that should be here.
std::size_t count_expected(const bulletins::HostsBulletin& hosts) {
    const auto off = std::count_if(
        hosts.absent.begin(), hosts.absent.end(), [](const auto& one) { return !is_lost(one); });
    return hosts.known - std::min<std::size_t>(hosts.known, static_cast<std::size_t>(off));
}

// The agent of a server talks only to that server. So it loses its session if the server can store
// nothing, though the leader has been in touch with it all the time.
bool is_stuck_server(const Inquiry& inquiry, const bulletins::AbsentHost& host) {
    return std::any_of(inquiry.servers.begin(), inquiry.servers.end(), [&](const auto& server) {
        return server.node == host.node && server.is_connected && server.since_ms < host.since_ms;
    });
}

// A server whose name is not known may be this host's.
bool is_removed_server(const Inquiry& inquiry, const bulletins::AbsentHost& host) {
    const auto may_be_its = [&](const auto& one) {
        return one.node.empty() || one.node == host.node;
    };
    return host.was_server && !inquiry.servers.empty() &&
           std::none_of(inquiry.servers.begin(), inquiry.servers.end(), may_be_its);
}

bool has_stuck_server(const Inquiry& inquiry, const std::string& host) {
    return std::any_of(inquiry.servers.begin(), inquiry.servers.end(), [&](const auto& server) {
        return server.node == host && server.is_stuck;
    });
}

void add_stuck(const Inquiry& inquiry, std::vector<bulletins::Finding>& to) {
    for (const auto& server : inquiry.servers) {
        const auto& host = server.node;
        if (!server.is_stuck || !inquiry.ill.hosts().contains(host) ||
            inquiry.ill.all().contains({"", "", host}))
            continue;
        to.push_back({.id = host,
                      .kind = bulletins::FindingKind::disk_full,
                      .host = host,
                      .since_ms = inquiry.now_ms,
                      .cause = std::string(bulletins::stuck_cause)});
    }
}

// Hosts that disappear together have one cause.
void join_lost(std::vector<bulletins::Finding>& findings) {
    constexpr std::size_t some = 3;
    const auto is_silent = [](const bulletins::Finding& one) {
        return one.kind == bulletins::FindingKind::host_unreachable;
    };
    const auto count = [&](const bulletins::Finding& host) {
        return std::count_if(findings.begin(), findings.end(), [&](const auto& other) {
            return is_silent(other) && std::abs(other.since_ms - host.since_ms) <= together_ms;
        });
    };
    std::vector<bulletins::Finding*> joined;
    for (auto& finding : findings)
        if (is_silent(finding) && std::cmp_greater_equal(count(finding), some))
            joined.push_back(&finding);
    for (auto* finding : joined) {
        finding->kind = bulletins::FindingKind::network_part;
        finding->cause = "several hosts were lost together, and no other host has reached them";
    }
}

}  // namespace

const std::vector<bulletins::Finding>& Findings::conclude(const Inquiry& inquiry) {
    is_waiting_ = false;
    std::vector<bulletins::Finding> now;
    for (const auto& [patient, illness] : inquiry.ill.all())
        conclude_instance(inquiry, patient, illness, now);
    for (const auto& host : inquiry.hosts.absent)
        if (is_lost(host) && !inquiry.ill.hosts().contains(host.node))
            conclude_lost(inquiry, host, now);
    std::erase_if(cases_, [&](const auto& one) {
        const auto& patient = one.first;
        const bool is_lost = patient.service.empty() && !inquiry.ill.hosts().contains(patient.host);
        return !is_lost && !inquiry.ill.all().contains(patient);
    });
    add_stuck(inquiry, now);
    join_lost(now);
    now = summarize(std::move(now));
    for (auto& one : now)
        if (const auto* old = find(one.id)) one.since_ms = std::min(one.since_ms, old->since_ms);
    findings_ = std::move(now);
    return findings_;
}

void Findings::conclude_instance(const Inquiry& inquiry,
                                 const Patient& patient,
                                 const Illness& illness,
                                 std::vector<bulletins::Finding>& to) {
    auto heard = hear(inquiry.reports, patient);
    const auto* known = find(id_of(patient));
    const bool has_port = illness.at.port != 0;
    if (!is_ready(inquiry, patient, has_port ? heard.count() : heard.count() + witnesses_max)) {
        if (known != nullptr) to.push_back(*known);
        return;
    }
    auto evidence = evidence_of(heard, patient.host);
    auto cause = diagnose({illness.check, heard.own, std::move(heard.others)});
    // Its agent may have written that it is ill, but no longer why.
    const bool is_stuck = patient.service.empty() && has_stuck_server(inquiry, patient.host);
    if (is_stuck && cause.kind != bulletins::FindingKind::disk_full)
        cause = {bulletins::FindingKind::disk_full, std::string(bulletins::stuck_cause)};
    to.push_back({.id = id_of(patient),
                  .kind = cause.kind,
                  .service = patient.service,
                  .instance = patient.id,
                  .host = patient.host,
                  .since_ms = illness.since_ms,
                  .cause = std::move(cause.text),
                  .evidence = std::move(evidence)});
}

void Findings::conclude_lost(const Inquiry& inquiry,
                             const bulletins::AbsentHost& host,
                             std::vector<bulletins::Finding>& to) {
    const auto together = count_lost_with(inquiry.hosts, host);
    if (is_own_network(together, count_expected(inquiry.hosts))) {
        const std::string id(word(bulletins::FindingKind::own_network));
        const auto is_same = [&](const auto& one) { return one.id == id; };
        if (std::any_of(to.begin(), to.end(), is_same)) return;
        to.push_back({.id = id,
                      .kind = bulletins::FindingKind::own_network,
                      .since_ms = host.since_ms,
                      .cause = "half of the hosts were lost together: their state is unknown, "
                               "because the network on this side may have failed",
                      .hosts = static_cast<std::uint32_t>(together)});
        return;
    }
    const Patient patient{"", "", host.node};
    const auto heard = hear(inquiry.reports, patient);
    if (!is_ready(inquiry, patient, heard.others.size())) {
        if (const auto* known = find(host.node)) to.push_back(*known);
        return;
    }
    auto cause = diagnose_lost(heard.others);
    if (is_stuck_server(inquiry, host))
        cause = {bulletins::FindingKind::disk_full, std::string(bulletins::stuck_cause)};
    if (is_removed_server(inquiry, host))
        cause = {bulletins::FindingKind::agent_gone, "its server was removed from the core"};
    to.push_back({.id = host.node,
                  .kind = cause.kind,
                  .host = host.node,
                  .since_ms = host.since_ms,
                  .cause = std::move(cause.text),
                  .evidence = evidence_of(heard, host.node)});
}

bool Findings::is_ready(const Inquiry& inquiry, const Patient& patient, std::size_t heard) {
    const auto [found, is_new] = cases_.try_emplace(patient);
    if (is_new) {
        const bool has_agent = inquiry.ill.hosts().contains(patient.host);
        found->second = {inquiry.now,
                         choose_witnesses(patient, inquiry.ill.witnesses()).size() +
                             (has_agent ? 1 : 0)};
    }
    const auto& [begun, witnesses] = found->second;
    const bool is_done = heard >= witnesses || inquiry.now - begun >= patience;
    is_waiting_ = is_waiting_ || !is_done;
    return is_done;
}

const bulletins::Finding* Findings::find(const std::string& id) const {
    const auto found = std::find_if(
        findings_.begin(), findings_.end(), [&](const auto& one) { return one.id == id; });
    return found == findings_.end() ? nullptr : &*found;
}

void Findings::restore(std::vector<bulletins::Finding> findings) {
    findings_ = std::move(findings);
    std::erase_if(findings_, [](const auto& one) { return one.ended_ms != 0; });
    for (auto& one : findings_) one.told = 0;  // Alerter has taken that over.
}

std::vector<bulletins::Finding> summarize(std::vector<bulletins::Finding> findings) {
    std::map<std::tuple<std::string, bulletins::FindingKind>, std::vector<bulletins::Finding>>
        groups;
    for (auto& finding : findings) groups[group_of(finding)].push_back(std::move(finding));
    std::vector<bulletins::Finding> all;
    for (auto& [group, alike] : groups) {
        if (alike.size() <= Findings::alike_max) {
            std::move(alike.begin(), alike.end(), std::back_inserter(all));
            continue;
        }
        const auto first =
            std::min_element(alike.begin(), alike.end(), [](const auto& a, const auto& b) {
                return a.since_ms < b.since_ms;
            });
        auto one = std::move(*first);
        const auto& [service, kind] = group;
        one.id = (service.empty() ? "hosts" : service) + ": " + std::string(word(kind));
        one.instance.clear();
        one.host.clear();
        one.hosts = static_cast<std::uint32_t>(alike.size());
        all.push_back(std::move(one));
    }
    return all;
}

bool is_cut_off(const std::string& node, const Reports& reports) {
    constexpr std::size_t enough = 2;
    const auto own = reports.find(node);
    if (own == reports.end()) return false;
    std::size_t reached_by_others = 0;
    for (const auto& saw : own->second->saw) {
        if (saw.host == node || saw.port == Port::untried) continue;
        if (saw.port != Port::silent) return false;
        const auto heard = hear(reports, {saw.service, saw.instance, saw.host});
        const auto& others = heard.others;
        if (std::any_of(others.begin(), others.end(), [](const auto& other) {
                return other.saw.port == Port::open || other.saw.port == Port::refused;
            }))
            ++reached_by_others;
    }
    return reached_by_others >= enough;
}

}  // namespace agent::diagnosis
