#include "agent/status/overview/unreached_instances.hpp"

#include "agent/base/model/problem.hpp"
#include "agent/status/overview/headline.hpp"
#include "agent/status/overview/overview.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace agent::overview {
namespace {

// Returns nothing if the reader sees none of the clients.
std::optional<Line> join_reports(const std::map<std::string, Problem>& reports,
                                 const Reader& reader,
                                 const std::string& here) {
    std::vector<std::string> clients;
    for (const auto& [client, report] : reports)
        if (sees(reader.sees_host, client)) clients.push_back(client);
    if (clients.empty()) return std::nullopt;
    const bool is_client = reader.is_here && std::ranges::binary_search(clients, here);
    const auto& client = is_client ? here : clients.front();
    const auto& report = reports.at(client);
    const bool has_service = !report.service.empty();
    const auto host = sees(reader.sees_host, report.about) ? report.about : "";
    // If only one client fails, its own host is the likelier cause.
    const auto& suspect = clients.size() == 1 || host.empty() ? client : host;
    Line line{.subject = has_service ? Subject::service : Subject::host,
              .name = has_service ? report.service : suspect,
              .host = host,
              .why = report.text,
              .since_ms = report.since_ms,
              .next = "roster members",  // It lists what each host reports.
              .problem = report.name,
              .about = host};
    for (const auto& one : clients)
        line.since_ms = std::min(line.since_ms, reports.at(one).since_ms);
    const bool may_quote = has_service || reader.sees_all_services;
    if (clients.size() > 1 || !may_quote || host.empty())
        line.why = name_some(clients) + " cannot reach " +
                   (has_service ? report.service : "instances") + " on " +
                   (host.empty() ? "another host" : host);
    // Only a client's host knows what it leaves out, and why.
    if (!may_quote || report.next.empty()) return line;
    if (is_client)
        line.next = report.next_here.empty() ? report.next : report.next_here;
    else
        line.elsewhere = "on " + client + ": " + report.next;
    return line;
}

}  // namespace

void UnreachedInstances::put(const std::string& client, const Problems& problems) {
    if (const auto before = of_clients_.extract(client)) {
        for (const auto& report : before.mapped()) {
            auto& hosts = reports_[report.service];
            hosts[report.about].erase(client);
            if (hosts[report.about].empty()) hosts.erase(report.about);
            if (hosts.empty()) reports_.erase(report.service);
        }
    }
    for (const auto& report : problems) {
        if (report.name != is_not_reached) continue;
        of_clients_[client].push_back(report);
        reports_[report.service][report.about][client] = report;
    }
}

std::vector<Line> UnreachedInstances::find(const std::string& service,
                                           const Reader& reader,
                                           const std::string& here) const {
    std::vector<Line> lines;
    const auto hosts = reports_.find(service);
    if (hosts == reports_.end() || (!service.empty() && !sees(reader.sees_service, service)))
        return lines;
    for (const auto& [host, reports] : hosts->second)
        if (auto line = join_reports(reports, reader, here)) lines.push_back(std::move(*line));
    return lines;
}

std::vector<std::string> UnreachedInstances::services() const {
    std::vector<std::string> names;
    names.reserve(reports_.size());
    for (const auto& [name, hosts] : reports_) names.push_back(name);
    return names;
}

}  // namespace agent::overview
