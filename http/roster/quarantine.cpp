#include "http/roster/quarantine.hpp"

#include "agent/discovery/checks/entry_quarantine.hpp"
#include "agent/discovery/checks/quarantine.hpp"
#include "http/server/api.hpp"
#include "http/server/json.hpp"

#include <boost/json.hpp>

namespace http {
namespace {

json::array encode_quarantine(const StatusApi& api) {
    json::array out;
    for (const auto& [id, crashes] : api.parts.quarantine.crashes()) {
        if (!api.parts.quarantine.holds(id)) continue;
        const auto& checks = api.stores.registrar.checks();
        const auto check = checks.find(id);
        const auto service =
            check == checks.end() ? std::string() : check->second.definition.service_id;
        out.emplace_back(
            json::object{{"CheckID", id}, {"ServiceID", service}, {"Crashes", crashes}});
    }
    if (api.parts.entries == nullptr) return out;
    for (const auto& [path, writer, crashes] : api.parts.entries->list())
        out.emplace_back(json::object{{"CheckID", ""},
                                      {"ServiceID", ""},
                                      {"Crashes", crashes},
                                      {"Entry", text(path)},
                                      {"Writer", text(writer)}});
    return out;
}

}  // namespace

coord::Task<Response> get_quarantine(StatusApi& api, const Request& request) {
    std::function<coord::Task<json::array>()> work = [&api]() -> coord::Task<json::array> {
        co_return encode_quarantine(api);
    };
    const auto held = co_await api.agent.run<json::array>(std::move(work), agent_patience);
    co_return held ? reply(request, *held) : refuse_late();
}

coord::Task<Response> put_quarantine_restore(StatusApi& api, const Request& request) {
    std::function<coord::Task<Response>()> work =
        [&api, id = request.parameter]() -> coord::Task<Response> {
        using enum agent::checks::EntryQuarantine::Restored;
        const auto entry = api.parts.entries == nullptr ? unknown : api.parts.entries->restore(id);
        if (entry == yes) co_return Response{};
        if (entry == not_saved)
            co_return plain(500,
                            "The agent cannot write to its data directory: see 'roster status'");
        if (!api.parts.quarantine.holds(id))
            co_return plain(404,
                            (id.starts_with('/') ? "Entry \"" : "Check \"") + id +
                                "\" is not in quarantine");
        api.parts.quarantine.clear(id);
        co_return Response{};
    };
    return on_agent(api, std::move(work));
}

}  // namespace http
