#include "http/consul/metrics.hpp"

#include "agent/base/host/sockets.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/status/overview/conditions.hpp"
#include "agent/status/overview/picture.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/json.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <map>
#include <string>
#include <string_view>
#include <tuple>

namespace http {
namespace {

constexpr std::size_t endpoints_max = 10'000;  // whose connections are counted

std::string escaped(std::string_view text, bool quotes) {
    std::string out;
    for (const char c : text) {
        if (c == '\n') {
            out += "\\n";
            continue;
        }
        if (c == '\\' || (quotes && c == '"')) out += '\\';
        out += c;
    }
    return out;
}

std::string number(double value) {
    if (std::isnan(value)) return "NaN";
    if (std::isinf(value)) return value > 0 ? "+Inf" : "-Inf";
    char text[32];
    const auto end = std::to_chars(text, text + sizeof text, value).ptr;
    return {text, end};
}

std::string labels_of(const coord::Metric& sample) {
    if (sample.labels.empty()) return {};
    std::string out = "{";
    for (const auto& [name, value] : sample.labels) {
        if (out.size() > 1) out += ',';
        out.append(name).append("=\"").append(escaped(agent::valid_utf8(value), true)).append("\"");
    }
    return out + "}";
}

// Appends metrics of the catalog. Each service has one for every status, even if it is 0, so that
// alerts can compare them.
void append_catalog(const Api& api, std::vector<coord::Metric>& samples) {
    using coord::MetricKind;
    samples.push_back({MetricKind::gauge,
                       "roster_catalog_connected",
                       "1 while the agent is connected to the coordination core; otherwise it "
                       "answers with the last known state.",
                       api.catalog.connected() ? 1.0 : 0.0});
    const auto max = api.options.config.service_metrics_max.value_or(0);
    if (max == 0 || !api.catalog.synced()) return;
    std::size_t count = 0;
    for (const auto& [name, service] : api.catalog.services()) {
        if (name == agent::servers_service || ++count > max) continue;
        for (std::size_t i = 0; i < status_names.size(); ++i) {
            samples.push_back({MetricKind::gauge,
                               "roster_service_instances",
                               "Instances of a service on all hosts, by status.",
                               static_cast<double>(service.counts.at(i)),
                               {{"service", name}, {"status", std::string(status_names.at(i))}}});
        }
    }
    samples.push_back({MetricKind::gauge,
                       "roster_services_left_out",
                       "Services without roster_service_instances: there are more than "
                       "http.service_metrics_max.",
                       static_cast<double>(count - std::min(count, max))});
}

// Prometheus must not lose the findings when the master changes, so all servers have them. With an
// existing ensemble there are none, so every agent has them.
bool shows_findings(const Api& api) {
    const auto& servers = api.catalog.server_nodes();
    return servers.empty() || std::any_of(servers.begin(), servers.end(), [&](const auto& one) {
               return one.second == api.options.node;
           });
}

void append_problems(const agent::overview::Overview& overview,
                     std::vector<coord::Metric>& samples) {
    const auto kinds = words(agent::overview::Subject());
    for (std::size_t i = 0; i < kinds.size(); ++i)
        samples.push_back({coord::MetricKind::gauge,
                           "roster_problems",
                           "Problems that 'roster status' shows on this host, without notices, "
                           "planned work and starts.",
                           static_cast<double>(overview.problems.at(i)),
                           {{"kind", std::string(kinds.at(i))}}});
}

void append_sites(const Api& api, std::vector<coord::Metric>& samples) {
    if (api.catalog.sites() == nullptr) return;
    for (const auto& site : api.catalog.sites()->all) {
        const auto& record = site.record;
        samples.push_back({coord::MetricKind::gauge,
                           "roster_site_drained",
                           "1 while the site is drained, from here or by its own operators.",
                           site.is_drained() ? 1.0 : 0.0,
                           {{"site", site.name}}});
        if (record.is_own) continue;
        for (const auto state : words(record.state))
            samples.push_back({coord::MetricKind::gauge,
                               "roster_site_state",
                               "1 for the state that the other site has.",
                               state == format(record.state) ? 1.0 : 0.0,
                               {{"site", site.name}, {"state", std::string(state)}}});
        samples.push_back({coord::MetricKind::gauge,
                           "roster_site_round_trip_seconds",
                           "The round trip to the other site, as of its last large change.",
                           record.round_trip_ms / 1000.0,
                           {{"site", site.name}}});
    }
}

// Whether the overview has the finding's service or host only as out on purpose.
bool is_planned(const agent::overview::Overview& overview,
                const agent::bulletins::Finding& finding) {
    using agent::overview::Subject;
    const auto is_about = [&](const agent::overview::Line& line) {
        return finding.service.empty()
                   ? line.subject == Subject::host && line.name == finding.host
                   : line.subject == Subject::service &&
                         agent::catalog::is_same_name(line.name, finding.service);
    };
    return std::any_of(overview.on_purpose.begin(), overview.on_purpose.end(), is_about) &&
           std::none_of(overview.wrong.begin(), overview.wrong.end(), is_about);
}

void append_findings(const Api& api,
                     const agent::overview::Overview& overview,
                     std::vector<coord::Metric>& samples) {
    if (!shows_findings(api)) return;
    using Labels = std::tuple<std::string_view, std::string, std::string>;
    std::map<Labels, double> counts;
    for (const auto& finding : api.picture.bulletins().ill.findings) {
        const auto kind = words(finding.kind).at(static_cast<std::size_t>(finding.kind));
        if (finding.ended_ms == 0 && !is_planned(overview, finding))
            counts[{kind, finding.service, finding.host}] += finding.hosts;
    }
    // The master may never hear of that, or be unable to tell.
    if (api.picture.own().conditions.contains(std::string(agent::overview::disk_is_full)))
        counts.try_emplace({agent::overview::disk_is_full, "", api.options.node}, 1);
    for (const auto& [labels, count] : counts) {
        const auto& [kind, service, host] = labels;
        samples.push_back(
            {coord::MetricKind::gauge,
             "roster_finding",
             "Failing instances or lost hosts with this cause, as diagnosed by the master. All "
             "servers report the same values, and each adds its own full disk.",
             count,
             {{"kind", std::string(kind)}, {"service", service}, {"host", host}}});
    }
}

// Returns the endpoints of a service's instances that are out of service.
agent::host::ConnectionCounts endpoints_out(const CatalogView::Service& service) {
    agent::host::ConnectionCounts endpoints;
    const auto passing_or_warning = service.counts[0] + service.counts[1];
    if (passing_or_warning == service.view->instances.size()) return endpoints;
    for (const auto& instance : service.view->instances) {
        if (instance.is_healthy()) continue;
        boost::system::error_code is_name;
        const auto address = boost::asio::ip::make_address(instance.address(), is_name);
        if (!is_name) endpoints.emplace(agent::host::Endpoint(address, instance.record.port()), 0);
    }
    return endpoints;
}

// Asks the kernel once, and only if an instance is out of service.
void append_connections(const Api& api, std::vector<coord::Metric>& samples) {
    std::map<std::string, agent::host::ConnectionCounts> out;
    agent::host::ConnectionCounts counts;
    for (const auto& [name, service] : api.catalog.services()) {
        if (counts.size() >= endpoints_max) break;
        auto endpoints = endpoints_out(service);
        if (endpoints.empty()) continue;
        counts.insert(endpoints.begin(), endpoints.end());
        out.emplace(name, std::move(endpoints));
    }
    if (counts.empty() || !agent::host::count_connections(counts)) return;
    for (const auto& [name, endpoints] : out) {
        std::size_t left = 0;
        for (const auto& [endpoint, unused] : endpoints) left += counts.at(endpoint);
        samples.push_back({coord::MetricKind::gauge,
                           "roster_connections_left",
                           "This host's connections to instances of a service that are out of "
                           "service or critical.",
                           static_cast<double>(left),
                           {{"service", name}}});
    }
}

std::vector<coord::Metric> collect(const Api& api) {
    auto samples = api.own_metrics ? api.own_metrics() : std::vector<coord::Metric>();
    samples.push_back({coord::MetricKind::gauge,
                       "roster_build_info",
                       "Always 1. The labels say which release runs and what it was built from.",
                       1,
                       {{"version", api.options.version}, {"commit", api.options.commit}}});
    append_catalog(api, samples);
    append_connections(api, samples);
    append_sites(api, samples);
    const auto overview = api.picture.look();
    append_problems(overview, samples);
    append_findings(api, overview, samples);
    for (const auto& source : api.options.metrics) {
        for (auto& sample : source()) samples.push_back(std::move(sample));
    }
    return samples;
}

Response prometheus(const Api& api) {
    Response response;
    response.content_type = "text/plain; version=0.0.4";
    response.body = format_prometheus(collect(api));
    return response;
}

// Boost.JSON writes the double 10 as 1E1. Go rejects numbers that are too large for their type.
json::value json_number(double value) {
    constexpr double exact_max = 9007199254740992;  // 2^53
    if (std::isnan(value)) return 0;
    if (std::trunc(value) == value && std::abs(value) <= exact_max) {
        return static_cast<std::int64_t>(value);
    }
    constexpr double float_max = 3.4e38;
    return std::clamp(value, -float_max, float_max);
}

// Go's clients read counts into an int, including counts of seconds.
std::int64_t json_count(double value) {
    constexpr double exact_max = 9007199254740992;  // 2^53
    return std::isnan(value) ? 0 : static_cast<std::int64_t>(std::clamp(value, 0.0, exact_max));
}

json::object encode_gauge(const coord::Metric& sample, json::object labels) {
    return {
        {"Name", sample.name}, {"Value", json_number(sample.value)}, {"Labels", std::move(labels)}};
}

json::object encode_counter(const coord::Metric& sample, json::object labels) {
    return {{"Name", sample.name},
            {"Count", json_count(sample.value)},
            {"Sum", json_number(sample.value)},
            {"Labels", std::move(labels)}};
}

// "2026-01-30 10:15:00 +0000 UTC", from milliseconds since 1970.
std::string timestamp(std::int64_t milliseconds) {
    const auto seconds = static_cast<std::time_t>(milliseconds / 1000);
    std::tm utc{};
    ::gmtime_r(&seconds, &utc);
    char text[64] = {};
    std::strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S +0000 UTC", &utc);
    return text;
}

}  // namespace

std::string format_prometheus(std::vector<coord::Metric> samples) {
    std::stable_sort(samples.begin(), samples.end(), [](const auto& a, const auto& b) {
        return a.name < b.name;
    });
    std::string out;
    std::string_view family;
    for (const auto& sample : samples) {
        if (sample.name != family) {
            family = sample.name;
            const bool counts = sample.kind == coord::MetricKind::counter;
            out.append("# HELP ").append(sample.name).append(" ");
            out.append(escaped(sample.help, false)).append("\n# TYPE ").append(sample.name);
            out.append(counts ? " counter\n" : " gauge\n");
        }
        out.append(sample.name).append(labels_of(sample)).append(" ");
        out.append(number(sample.value)).append("\n");
    }
    return out;
}

coord::Task<Response> get_metrics(Api& api, const Request&) { co_return prometheus(api); }

coord::Task<Response> get_agent_metrics(Api& api, const Request& request) {
    if (request.query("format") == "prometheus" ||
        request.find_header("Accept").find("text/plain") != std::string_view::npos) {
        co_return prometheus(api);
    }
    json::array gauges;
    json::array counters;
    for (const auto& sample : collect(api)) {
        json::object labels;
        for (const auto& [name, value] : sample.labels)
            labels.emplace(name, agent::valid_utf8(value));
        if (sample.kind == coord::MetricKind::gauge)
            gauges.emplace_back(encode_gauge(sample, std::move(labels)));
        else
            counters.emplace_back(encode_counter(sample, std::move(labels)));
    }
    const auto now = api.options.clock_ms ? api.options.clock_ms() : 0;
    co_return reply(request,
                    json::object{{"Timestamp", timestamp(now)},
                                 {"Gauges", std::move(gauges)},
                                 {"Points", json::array()},
                                 {"Counters", std::move(counters)},
                                 {"Samples", json::array()}});
}

}  // namespace http
