#include "http/server/api.hpp"

#include "coord/base/log.hpp"
#include "http/server/cross_origin.hpp"
#include "http/server/deed.hpp"

#include <boost/asio/post.hpp>
#include <fmt/ranges.h>

#include <utility>

namespace http {

Response refuse_late() {
    return plain(500, "rpc error: the coordination core did not answer in time");
}

std::optional<Response> refuse_hosts(Api& api, const Request& request) {
    constexpr auto nodes = agent::rights::Resource::node;
    const auto& who = *request.principal;
    if (!who.is_hidden(nodes, "")) return std::nullopt;
    const auto refused = api.gate.refuse(who, nodes, "", agent::rights::Access::read);
    return refused ? std::optional(plain(403, refused->message)) : std::nullopt;
}

coord::Task<Response> on_agent(Api& api, std::function<coord::Task<Response>()> work) {
    auto response = co_await api.agent.run<Response>(std::move(work), agent_patience);
    if (response) co_return std::move(*response);
    co_return refuse_late();
}

void record(Backend& backend, agent::journal::Entry deed, const Principal& who) {
    deed.by = who.describe();
    coord::logger("agent.journal").info("{} by=\"{}\"", deed.request, deed.by);
    if (backend.notes != nullptr) return backend.notes->write(std::move(deed));
    backend.journal.add({std::move(deed)});
}

Response refuse_without_core(const Api& api) {
    std::vector<std::string> servers;
    for (const auto& [name, node] : api.catalog.nodes())
        if (!node->record.raft_id.empty()) servers.push_back(name);
    if (servers.empty()) {  // All have stopped, which is when people ask.
        for (const auto& server : api.picture.bulletins().core.servers)
            servers.push_back(server.node);
    }
    if (servers.empty()) servers = api.options.servers.joined;
    if (servers.empty())
        return plain(501, "this agent has no server of the core: use the tools of the ensemble");
    return plain(501,
                 fmt::format("this host has no server of the core. Run this on one that has: {}",
                             fmt::join(servers, ", ")));
}

coord::Task<void> tell_journal(Api& api, const Request& request, std::string_view what) {
    auto deed = name_deed(request);
    if (!what.empty()) deed.request.append(": ").append(shown(what));
    if (deed.kind == agent::journal::Subject::host && deed.host.empty())
        deed.host = api.options.node;
    return tell_deed(api, request, std::move(deed));
}

coord::Task<void> tell_deed(Api& api, const Request& request, agent::journal::Entry deed) {
    request.is_noted = true;
    const auto who = co_await api.gate.complete(request.principal);
    boost::asio::post(api.backend.agent_io,
                      [&backend = api.backend, deed = std::move(deed), who]() mutable {
                          record(backend, std::move(deed), *who);
                      });
}

coord::Note PreparedNote::make() const {
    return notes == nullptr ? coord::Note() : notes->make(deed);
}

void PreparedNote::write(std::vector<agent::journal::Entry> changes) const {
    if (notes == nullptr) return;
    for (auto& change : changes) notes->write(std::move(change));
}

coord::Task<PreparedNote>
prepare_note(Api& api, const Request& request, agent::journal::Entry deed) {
    request.is_noted = true;
    const auto who = co_await api.gate.complete(request.principal);
    deed.by = who->describe();
    co_return PreparedNote{api.backend.notes, std::move(deed)};
}

coord::Task<coord::Result<void>> catch_up(Backend& backend) {
    const auto synced = co_await backend.consul.sync();  // the keys as well
    if (!synced) co_return synced.error();
    if (!backend.last_zxid) co_return coord::Result<void>();
    co_return co_await backend.catalog.reached(backend.last_zxid(), view_patience);
}

}  // namespace http
