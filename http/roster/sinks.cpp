#include "http/roster/sinks.hpp"

#include "agent/discovery/sinks/sinks.hpp"
#include "http/server/api.hpp"
#include "http/server/json.hpp"

#include <boost/json.hpp>

#include <charconv>
#include <map>
#include <optional>
#include <system_error>

namespace http {
namespace {

using Counts = std::map<std::string, std::size_t>;
constexpr std::size_t rendered_instances_max = 10'000;

json::array encode_texts(const std::vector<std::string>& texts) {
    json::array out;
    for (const auto& one : texts) out.emplace_back(text(one));
    return out;
}

json::object encode_sink(agent::sinks::Follower& sink) {
    const auto& config = sink.config();
    const auto status = sink.status();
    json::object leaving;
    for (const auto& [instance, sessions] : status.leaving) leaving[text(instance)] = sessions;
    return {{"Name", config.name},
            {"Kind", config.kind},
            {"Services", encode_texts(config.services)},
            {"Into", text(config.into.string())},
            {"Wanted", static_cast<std::uint64_t>(status.wanted)},
            {"Live", static_cast<std::uint64_t>(status.live)},
            {"LiveSince", status.live_since_ms},
            {"Confirmed", status.is_confirmed},
            {"Stopped", status.is_stopped},
            {"Note", text(status.note)},
            {"Error", text(status.error)},
            {"NextTry", status.next_try_ms},
            {"LeftOut", status.left_out},
            {"Unknown", encode_texts(status.unknown)},
            {"Leaving", std::move(leaving)}};
}

// Parses each `with=web=3`. Returns nothing if one is malformed.
std::optional<Counts> parse_counts(const Request& request) {
    Counts counts;
    std::size_t total = 0;
    for (const auto& one : request.all("with")) {
        const auto equals = one.rfind('=');
        std::size_t count = 0;
        const auto* const end = one.data() + one.size();
        if (equals == std::string::npos || equals == 0) return std::nullopt;
        const auto read = std::from_chars(one.data() + equals + 1, end, count);
        if (read.ec != std::errc{} || read.ptr != end || count > rendered_instances_max - total)
            return std::nullopt;
        total += count;
        counts[one.substr(0, equals)] = count;
    }
    return counts;
}

}  // namespace

coord::Task<Response> get_sinks(SinkApi& api, const Request& request) {
    std::function<coord::Task<json::array>()> work =
        [&sinks = api.parts.sinks]() -> coord::Task<json::array> {
        json::array out;
        for (const auto& sink : sinks.all()) out.emplace_back(encode_sink(*sink));
        co_return out;
    };
    const auto all = co_await api.agent.run<json::array>(std::move(work), agent_patience);
    co_return all ? reply(request, *all) : refuse_late();
}

coord::Task<Response> get_sink_rendering(SinkApi& api, const Request& request) {
    const auto counts = parse_counts(request);
    if (!counts)
        co_return plain(400, "Invalid value for with: use SERVICE=N, with N from 0 to 10000");
    std::function<coord::Task<Response>()> work = [&sinks = api.parts.sinks,
                                                   name = request.parameter,
                                                   counts = *counts]() -> coord::Task<Response> {
        const auto sink = sinks.find(name);
        if (!sink) co_return plain(404, "No sink \"" + name + "\" is configured");
        auto rendered = co_await sink->render(counts);
        if (rendered.value) co_return plain(200, std::move(*rendered.value));
        const int status = rendered.code == std::errc::invalid_argument ? 404 : 500;
        co_return plain(status, std::move(rendered.error));
    };
    co_return co_await on_agent(api, std::move(work));
}

void add_holders(const agent::sinks::Holders& holders, json::object& reply) {
    reply["Waits"] = encode_texts(holders.awaited);
    if (!holders.awaited.empty() && !holders.has_balancer) reply["OnlyClients"] = true;
    if (!holders.lapsed.empty()) reply["LapsedClients"] = encode_texts(holders.lapsed);
}

coord::Task<std::optional<agent::sinks::HostReports>> read_sink_reports(SinkApi& api) {
    using Reports = coord::Result<agent::sinks::HostReports>;
    std::function<coord::Task<Reports>()> work =
        [&reports = api.parts.sink_reports]() -> coord::Task<Reports> {
        co_return co_await reports.read();
    };
    auto reports = co_await api.agent.run<Reports>(std::move(work), agent_patience);
    if (!reports || !*reports) co_return std::nullopt;
    co_return std::move(**reports);
}

}  // namespace http
