// Tested by: tests/system/xds_test.py
#include "modules/xds/review.hpp"

#include "agent/base/model/field_json.hpp"
#include "coord/base/encoding.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace agent::xds {
namespace {

constexpr std::chrono::seconds reported_after{1};
// The reports share a znode with those of the sinks. Drains do not wait for what is left out.
constexpr std::size_t reported_bytes_max = 256U << 10U;
constexpr std::size_t report_overhead_bytes = 100;
constexpr std::size_t unknown_services_max = 8;  // of a client
constexpr std::size_t named_clients_max = 8;     // in `roster status`
constexpr std::int64_t no_version = INT64_MAX;   // of a split that a stream has not accepted

// Readers take a name with a star for a pattern.
bool is_reportable(const std::string& service) {
    return !service.ends_with('*') && sinks::follows({service}, service) &&
           coord::printable(valid_utf8(service)) == service;
}

// The drains and splits that some streams have accepted.
struct Progress {
    std::set<std::string> services;
    std::set<std::string> unknown;         // services that are not registered
    std::map<std::string, bool> released;  // by instance_name()
    std::map<std::string, std::int64_t> splits;

    void add(const std::string& service, const EndpointList& list, Revision accepted) {
        if (!is_reportable(service)) return;
        (list.is_registered ? services : unknown).insert(service);
        if (unknown.size() > unknown_services_max) unknown.erase(std::prev(unknown.end()));
        for (const auto& [instance, since] : list.drained)
            released.try_emplace(instance, true).first->second &= since <= accepted;
        if (list.split_since > accepted)
            splits[service] = no_version;
        else if (list.split != 0)
            splits.try_emplace(service, list.split);
    }
    void add(const Stream& stream) {
        for (const auto& [name, resource] : stream.endpoints())
            if (resource.subscription && resource.subscription->list().is_awaited)
                add(resource.target.service,
                    resource.subscription->list(),
                    std::max(stream.accepted(), resource.asked_at));
    }
};

bool is_behind(const Stream& stream) {
    Progress progress;
    progress.add(stream);
    return std::ranges::any_of(progress.released, [](const auto& one) { return !one.second; }) ||
           std::ranges::any_of(progress.splits,
                               [](const auto& one) { return one.second == no_version; });
}

// `room`: the bytes that are left for all reports.
sinks::SinkReport make_report(const Progress& progress, std::size_t& room) {
    // With `spans_sites`, a mistyped name causes no alert of a missing service.
    sinks::SinkReport report{.services = {}, .spans_sites = true, .splits = progress.splits};
    for (const auto* services : {&progress.services, &progress.unknown}) {
        for (const auto& service : *services) {
            const auto bytes = 2 * service.size() + 3;  // in JSON, at most
            if (bytes > room) continue;
            room -= bytes;
            report.services.push_back(service);
        }
    }
    for (const auto& [instance, is_released] : progress.released)
        if (is_released) report.released.insert(instance);
    return report;
}

using Groups = std::map<std::pair<std::string, std::string>, Progress>;  // by client and lapse

// The clients with few services come first, so that a greedy one cannot push them out.
sinks::HostReport make_reports(const Groups& groups) {
    std::multimap<std::size_t, const Groups::value_type*> by_size;
    for (const auto& group : groups) by_size.emplace(group.second.services.size(), &group);
    sinks::HostReport reports;
    auto room = reported_bytes_max;
    for (const auto& [size, group] : by_size) {
        const auto& [client, lapse] = group->first;
        room -= std::min(room, 2 * (client.size() + lapse.size()) + report_overhead_bytes);
        auto report = make_report(group->second, room);
        report.client = client;
        report.lapse = lapse;
        if (!report.services.empty())
            reports["xDS, " + client + (lapse.empty() ? "" : ", ") + lapse] = std::move(report);
    }
    return reports;
}

}  // namespace

Review review_streams(const std::set<Stream*>& streams, Time now, std::optional<Time>& next) {
    const auto has_come = [&](std::optional<Time> since, std::chrono::seconds wait) {
        if (since && now < *since + wait)
            next = std::min(next.value_or(Time::max()), *since + wait);
        return since && now >= *since + wait;
    };
    Groups groups;
    std::map<std::string, std::string> complaints;  // by client
    for (const auto* const stream : streams) {
        const auto& client = stream->client().name;
        const auto rejection = stream->rejection();
        const std::string lapse = rejection ? "rejects its list"
                                  : has_come(stream->silent_since(), sinks::xds_client_patience)
                                      ? "does not acknowledge its list"
                                      : "";
        if (!lapse.empty()) {
            auto& complaint = complaints[client];
            complaint = std::max(complaint, rejection ? lapse + ": " + *rejection : lapse);
        }
        if (!stream->began_at() || has_come(stream->began_at(), reported_after) ||
            is_behind(*stream))
            groups[{client, lapse}].add(*stream);
    }
    Review review{make_reports(groups)};
    for (const auto& [client, complaint] : complaints)
        if (review.problems.size() < named_clients_max)
            review.problems.push_back({.name = "xds_client_behind",
                                       .text = "the xDS client of " + client + " " + complaint,
                                       .severity = Severity::notice,
                                       .about = client});
    return review;
}

}  // namespace agent::xds
