#include "http/consul/status.hpp"

#include "http/server/api.hpp"
#include "http/server/json.hpp"
#include "http/server/read.hpp"

#include <boost/json.hpp>

namespace http {
namespace {

CoordStatus coord_status(const Api& api) {
    return api.options.coord_status ? api.options.coord_status() : CoordStatus{};
}

}  // namespace

coord::Task<Response> get_root(Api& api, const Request&) {
    co_return plain(200, "Roster " + api.options.version + ": the HTTP API is below /v1/\n");
}

coord::Task<Response> get_leader(Api& api, const Request& request) {
    auto options = parse_read_options(request, api.options.datacenter);
    if (auto* refusal = std::get_if<Response>(&options)) co_return std::move(*refusal);
    const auto status = coord_status(api);
    co_return reply(
        request, json::value(status.known_leader ? json::string(status.leader) : json::string()));
}

coord::Task<Response> get_peers(Api& api, const Request& request) {
    auto options = parse_read_options(request, api.options.datacenter);
    if (auto* refusal = std::get_if<Response>(&options)) co_return std::move(*refusal);
    json::array peers;
    for (const auto& peer : coord_status(api).peers) peers.emplace_back(peer);
    co_return reply(request, peers);
}

coord::Task<Response> get_core(Api& api, const Request& request) {
    auto access = agent::net::encode_core_access(api.options.core_access);
    access["Node"] = text(api.options.node);
    co_return reply(request, access);
}

coord::Task<Response> refuse_mesh(Api&, const Request&) {
    co_return plain(500, "Connect must be enabled in order to use this endpoint");
}

coord::Task<Response> refuse_unserved(Api&, const Request& request) {
    co_return plain(501, std::string(words_of(ApiError::not_served)) + " " + request.target.path);
}

}  // namespace http
