#include "agent/discovery/sinks/sink_reports.hpp"

#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/record_json.hpp"
#include "agent/discovery/sinks/desired_set.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <utility>

namespace agent::sinks {
namespace {

namespace json = boost::json;

// `roster drain` waits in vain for instances beyond this limit, until its deadline.
constexpr std::size_t released_bytes_max = 512U << 10U;
constexpr std::size_t version_bytes_max = 24;  // of a split, in JSON

std::vector<std::string> read_texts(const JsonReader& in, std::string_view key) {
    std::vector<std::string> texts;
    for (const auto& one : in.list(key)) {
        if (one.is_string())
            texts.emplace_back(one.get_string());
        else
            in.wrong(key, "a list of strings");
    }
    return texts;
}

void take(const coord::Result<coord::ZnodeData>& znode,
          std::string_view component,
          HostReports& reports) {
    const auto host = read_component(component);
    if (!znode || !host) return;
    auto report = decode_host_report(znode->data);
    if (report.value) reports[*host] = std::move(*report.value);
}

}  // namespace

std::string encode(const HostReport& report) {
    json::object out;
    std::size_t bytes = 0;
    for (const auto& [name, sink] : report) {
        json::array released;
        for (const auto& instance : sink.released) {
            bytes += instance.size();
            if (bytes <= released_bytes_max) released.emplace_back(instance);
        }
        out[name] = {{"services", json::value_from(sink.services)},
                     {"released", std::move(released)}};
        auto& report_of_sink = out[name].as_object();
        if (sink.spans_sites) report_of_sink["spansSites"] = true;
        if (!sink.ignores_splits.empty()) report_of_sink["ignoresSplits"] = sink.ignores_splits;
        if (!sink.client.empty()) report_of_sink["client"] = sink.client;
        if (!sink.lapse.empty()) {  // Release 0.5.0 would wait for a sink with services.
            report_of_sink["lapse"] = sink.lapse;
            report_of_sink["lapsedServices"] = json::value_from(sink.services);
            report_of_sink["services"] = json::array();
        }
        json::object splits;
        for (const auto& [service, version] : sink.splits) {
            bytes += service.size() + version_bytes_max;
            if (bytes <= released_bytes_max) splits[service] = version;
        }
        if (!splits.empty()) report_of_sink["splits"] = std::move(splits);
    }
    return json::serialize(out);
}

Parsed<HostReport> decode_host_report(std::string_view text) {
    boost::system::error_code malformed;
    const auto value = json::parse(text, malformed);
    if (malformed) return {std::nullopt, "not JSON: " + malformed.message()};
    std::string error;
    const JsonReader all(value, error);
    HostReport report;
    if (value.is_object()) {
        for (const auto& [name, sink] : value.get_object()) {
            const JsonReader in(sink, error);
            const auto released = read_texts(in, "released");
            report[name] = {read_texts(in, in.has("lapse") ? "lapsedServices" : "services"),
                            {released.begin(), released.end()},
                            in.flag("spansSites"),
                            in.get<decltype(SinkReport::splits)>("splits"),
                            in.text("ignoresSplits"),
                            in.text("client"),
                            in.text("lapse")};
        }
    }
    if (!error.empty()) return {std::nullopt, std::move(error)};
    return {std::move(report), {}};
}

std::string name_sink(const HostReport::value_type& sink, const std::string& host) {
    const auto& [name, report] = sink;
    return (report.client.empty() ? "sink \"" + name + "\""
                                  : "the xDS client of " + report.client) +
           " on host \"" + host + "\"";
}

bool holds(const SinkReport& sink, const DrainedInstances& drained) {
    return std::any_of(drained.begin(), drained.end(), [&](const auto& one) {
        return follows(sink.services, one.first) && !sink.released.contains(one.second);
    });
}

void Holders::add(const HostReport::value_type& sink, const std::string& host) {
    const auto& report = sink.second;
    if (!report.lapse.empty())
        return lapsed.push_back(name_sink(sink, host) + ", which " + report.lapse);
    awaited.push_back(name_sink(sink, host));
    has_balancer = has_balancer || report.client.empty();
}

Holders find_holders(const HostReports& reports, const DrainedInstances& drained) {
    Holders holders;
    for (const auto& [host, sinks] : reports) {
        for (const auto& sink : sinks)
            if (holds(sink.second, drained)) holders.add(sink, host);
    }
    return holders;
}

SinkReports::SinkReports(coord::Client& client, std::string_view node)
    : client_(client),
      path_(std::string(sinks_root) + "/" + escape_component(node)),
      writer_(
          client.io(),
          client,
          {},
          [this](const auto&) {
              return here_.empty() ? std::nullopt : std::optional(encode(here_));
          },
          [](const auto&) {}) {
    writer_.restored(path_);  // The previous agent may have had sinks.
}

void SinkReports::put(const std::string& sink, SinkReport report) {
    if (report.services.empty())
        here_.erase(sink);
    else
        here_[sink] = std::move(report);
    writer_.changed(path_);
}

coord::Task<coord::Result<HostReports>> SinkReports::read() const {
    const auto hosts = co_await client_.get_children(std::string(sinks_root));
    if (!hosts && hosts.error() == coord::Errc::no_node) co_return HostReports{};
    if (!hosts) co_return hosts.error();
    std::vector<std::string> paths;
    for (const auto& name : hosts->names) paths.push_back(std::string(sinks_root) + "/" + name);
    const auto found = co_await client_.get_data_of(std::move(paths));
    if (!found) co_return found.error();
    HostReports reports;
    for (std::size_t i = 0; i < found->size(); ++i) take((*found)[i], hosts->names[i], reports);
    co_return reports;
}

}  // namespace agent::sinks
