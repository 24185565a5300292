// Tested by: tests/system/site_links_test.py
#include "http/roster/site_links.hpp"

#include "agent/cluster/sites/links.hpp"
#include "agent/discovery/failover/site_store.hpp"
#include "agent/discovery/following/server_requests.hpp"
#include "http/roster/to_server.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace http {
namespace {

using agent::sites::LinkAnswer;
using agent::sites::LinkOrder;
using agent::sites::Links;
using LinkWork = std::function<coord::Task<LinkAnswer>()>;

// The exports that cover no service of this site.
json::array find_unmatched_exports(const Api& api, const Request& request) {
    json::array all;
    for (const auto& pattern : request.all("export")) {
        const auto is_covered = [&](const auto& one) {
            return agent::catalog::covers(pattern, one.first) &&
                   !request.principal->is_hidden(agent::rights::Resource::service, one.first);
        };
        if (pattern != "*" && std::ranges::none_of(api.catalog.services(), is_covered))
            all.emplace_back(text(pattern));
    }
    return all;
}

coord::Task<Response> change_links(Api& api, const Request& request, LinkWork work) {
    request.is_noted = true;  // Links writes the note, with the name of the site.
    const auto answer = co_await api.agent.run<LinkAnswer>(std::move(work), agent_patience);
    if (!answer) co_return refuse_late();
    if (!answer->refusal.empty()) co_return plain(answer->is_unknown ? 404 : 409, answer->refusal);
    json::object body{{"Restarts", answer->restarts}};
    if (!answer->own.empty()) body["Name"] = text(answer->own);
    if (!answer->site.empty()) body["Site"] = text(answer->site);
    if (!answer->token.empty()) body["Token"] = answer->token;
    if (!answer->exports.empty()) {
        body["Exports"] = text(answer->exports);
        body["Unmatched"] = find_unmatched_exports(api, request);
    }
    auto done = reply(request, body);
    if (answer->restarts) done.status = 202;
    co_return done;
}

// A token is a secret, so it does not cross the network.
coord::Task<Response> order_link(SiteApi& api,
                                 const Request& request,
                                 coord::Task<LinkAnswer> (Links::*carry_out)(LinkOrder)) {
    if (!request.principal->caller.address.empty())
        co_return plain(403, "Only processes on the agent's own host can do this");
    if (request.has("wan") && request.has("no_wan"))
        co_return plain(400, "Give either wan or no_wan");
    LinkOrder order{.name = std::string(request.query("name")),
                    .terms = {request.all("export"), request.has("wan")},
                    .no_wan = request.has("no_wan"),
                    .addresses = request.all("address"),
                    .token = request.body};
    order.by = co_await find_author(api, request);
    LinkWork work = [&links = api.parts.links, carry_out, order] {
        return (links.*carry_out)(order);
    };
    co_return co_await change_links(api, request, std::move(work));
}

}  // namespace

coord::Task<Response> put_site_invite(SiteApi& api, const Request& request) {
    return order_link(api, request, &Links::invite);
}

coord::Task<Response> put_site_join(SiteApi& api, const Request& request) {
    return order_link(api, request, &Links::join);
}

coord::Task<Response> delete_site_link(SiteApi& api, const Request& request) {
    if (api.stores.server_requests.is_member()) {
        auto passed = co_await pass_to_server(api, request);
        // The caller's next look at this agent lacks the site.
        std::function<coord::Task<bool>()> read = [&api] { return api.parts.sites.catch_up(); };
        if (passed.status == 200) co_await api.agent.run<bool>(std::move(read), agent_patience);
        co_return passed;
    }
    const auto by = co_await find_author(api, request);
    LinkWork work = [&links = api.parts.links, name = request.parameter, by] {
        return links.remove(name, by);
    };
    co_return co_await change_links(api, request, std::move(work));
}

}  // namespace http
