#include "http/roster/overview.hpp"

#include "agent/discovery/following/following.hpp"
#include "agent/status/overview/advice.hpp"
#include "agent/status/overview/headline.hpp"
#include "agent/status/overview/host_watch.hpp"
#include "agent/status/overview/majority.hpp"
#include "agent/status/overview/picture.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/event_feed.hpp"
#include "http/server/json.hpp"
#include "http/server/proxy.hpp"
#include "http/server/read.hpp"

#include <boost/asio/this_coro.hpp>
#include <boost/json.hpp>

namespace http {
namespace {

namespace overview = agent::overview;

template <class Word>
std::string_view word(Word value) {
    return words(value).at(static_cast<std::size_t>(value));
}

json::object encode_line(const overview::Line& line) {
    json::array evidence;
    for (const auto& [by, says] : line.evidence)
        evidence.emplace_back(json::object{{"By", text(by)}, {"Says", text(says)}});
    return {{"Kind", word(line.subject)},
            {"Name", text(line.name)},
            {"Level", word(line.level)},
            {"Serving", line.serving},
            {"Of", line.all},
            {"Expected", line.expected},
            {"Instance", text(line.instance)},
            {"Host", text(line.host)},
            {"Why", text(line.why)},
            {"Finding", line.finding ? word(*line.finding) : ""},
            {"Evidence", std::move(evidence)},
            {"SinceMs", line.since_ms},
            {"UntilMs", line.until_ms},
            {"Problem", text(line.problem)},
            {"About", text(line.about)},
            {"Next", text(line.next)},
            {"Elsewhere", text(line.elsewhere)}};
}

json::array encode_lines(const std::vector<overview::Line>& lines) {
    json::array out;
    for (const auto& line : lines) out.emplace_back(encode_line(line));
    return out;
}

json::object encode_core(const overview::Core& core) {
    json::array servers;
    for (const auto& server : core.servers) {
        servers.emplace_back(
            json::object{{"Node", text(server.node)},
                         {"Address", text(server.address)},
                         {"Role", word(server.role)},
                         {"Leader", server.leads},
                         {"Connected", server.is_connected},
                         {"Late", server.is_late},
                         {"DiskFull", server.is_full},
                         {"Needed", overview::why_needed(core.servers, server)},
                         {"IfStopped", overview::foresee_stop(core.servers, server)},
                         {"SinceMs", server.since_ms}});
    }
    json::value may_fail;  // null: not known
    if (core.may_fail) may_fail = *core.may_fail;
    return {{"Reachable", core.is_reachable},
            {"RefusesWrites", core.refuses_writes},
            {"MayFail", std::move(may_fail)},
            {"Servers", std::move(servers)}};
}

json::object encode(const overview::Overview& all) {
    json::object out{{"Well", all.is_well()},
                     {"Text", text(all.text)},
                     {"Services",
                      {{"All", all.services},
                       {"Down", all.down},
                       {"Few", all.few},
                       {"Trouble", all.trouble},
                       {"Off", all.off}}},
                     {"Hosts", {{"All", all.hosts}, {"Absent", all.absent}}},
                     {"Wrong", encode_lines(all.wrong)},
                     {"OnPurpose", encode_lines(all.on_purpose)},
                     {"Soon", encode_lines(all.soon)},
                     {"Notices", encode_lines(all.notices)},
                     {"Core", encode_core(all.core)},
                     {"Master", text(all.master)},
                     {"LeftOut", all.left_out}};
    if (all.sites > 0) out["Sites"] = all.sites;
    return out;
}

// An agent that follows only a part answers itself only if no server does, or can know its state.
void admit_partial_sight(const Api& api, overview::Overview& known) {
    if (has_unpublished_problem(api)) {
        known.text = "Among the services that this host follows: " + known.text;
        return;
    }
    overview::Line line{.subject = overview::Subject::host,
                        .name = api.options.node,
                        .host = api.options.node,
                        .why = "no server's agent answers, so this status covers only the services "
                               "that this host follows",
                        .next = "roster servers"};
    known.wrong.insert(known.wrong.begin(), std::move(line));
    known.text =
        "No server's agent answers. Among the services that this host follows: " + known.text;
}

// Leaves out the services that the agent has only borrowed, because it gets no changes of them.
overview::Reader within(const agent::following::Coverage& coverage, overview::Reader reader) {
    reader.sees_service = [followed = coverage.lists()->services,
                           sees = reader.sees_service](auto name) {
        return followed->contains(name) && (!sees || sees(name));
    };
    return reader;
}

// A caller on another host, such as an agent that has passed the request on, runs commands there.
overview::Terminal terminal_of(const Api& api, const Who& who) {
    auto terminal = api.options.terminal;
    terminal.lists_hosts = api.catalog.synced() && api.catalog.directory() == nullptr;
    if (!who->caller.user) terminal = {.asks_hosts = terminal.asks_hosts};
    return terminal;
}

overview::Overview look(Api& api, const Who& who) {
    auto reader = reader_of(*who);
    if (api.stores.following != nullptr)
        reader = within(api.stores.following->coverage(), std::move(reader));
    auto known = api.picture.look(reader);
    if (known.services == 0 && who->is_hidden(agent::rights::Resource::service, ""))
        known.text = overview::headline(known, true);
    if (!api.catalog.synced()) known.text = "This agent has not read the catalog yet.";
    if (api.catalog.directory() != nullptr) admit_partial_sight(api, known);
    // Says how old the picture is.
    const auto silence = api.catalog.last_contact(std::chrono::steady_clock::now());
    for (auto& line : known.wrong)
        if (line.subject == overview::Subject::core && line.since_ms == 0 && silence.count() > 0)
            line.since_ms = api.options.clock_ms() - silence.count();
    overview::fit_advice(terminal_of(api, who), known);
    return known;
}

// The result reaches the picture before this returns, unless the agent is busy.
coord::Task<void> look_at_this_host(StatusApi& api) {
    constexpr std::chrono::milliseconds patience{3'000};  // a write may get no answer
    std::function<coord::Task<bool>()> work = [&api]() -> coord::Task<bool> {
        co_await api.parts.look_at_this_host();
        co_return true;
    };
    co_await api.agent.run<bool>(std::move(work), patience);
}

}  // namespace

overview::Reader reader_of(const Principal& who) {
    using agent::rights::Resource;
    const auto sees = [&who](Resource resource) -> decltype(overview::Reader::sees_host) {
        if (who.sees_all(resource)) return {};
        return [&who, resource](std::string_view name) { return !who.is_hidden(resource, name); };
    };
    return {.sees_service = sees(Resource::service),
            .sees_host = sees(Resource::node),
            .sees_core = !who.is_hidden(Resource::operations, ""),
            .is_here = who.caller.user.has_value(),
            .sees_all_services = who.sees_all(Resource::service)};
}

coord::Task<Response> get_overview(StatusApi& api, const Request& request) {
    auto options = parse_read_options(request, api.options.datacenter);
    if (auto* refusal = std::get_if<Response>(&options)) co_return std::move(*refusal);
    if (request.query("index").empty()) {
        // A restart of this agent or of its server is not a problem of the cluster.
        co_await api.catalog.await_connection();
        co_await look_at_this_host(api);
    }
    const auto evaluate = [&api, &request]() -> Answer {
        return {api.catalog.index(), reply(request, encode(look(api, request.principal)))};
    };
    if (!api.catalog.synced()) {
        auto response = evaluate().response;
        add_read_headers(api, "stale", api.catalog.index(), response);
        co_return response;
    }
    Query query{std::string(overview_key), evaluate};
    auto response = co_await read(api, request, std::get<ReadOptions>(std::move(options)), query);
    if (api.options.clock_ms)
        response.header.emplace_back("X-Roster-Now", std::to_string(api.options.clock_ms()));
    co_return response;
}

std::shared_ptr<const std::string> share_overview(Api& api, const Who& who) {
    return api.events.overview((who->caller.user ? "here " : "there ") + who->view(),
                               [&] { return json::serialize(encode(look(api, who))); });
}

std::string write_service(Api& api, const Who& who, const std::string& name) {
    if (who->is_hidden(agent::rights::Resource::service, name)) return {};
    if (const auto line = api.picture.find(name, reader_of(*who)))
        return json::serialize(encode_line(*line));
    return json::serialize(json::object{{"Kind", "service"}, {"Name", text(name)}, {"Gone", true}});
}

}  // namespace http
