// Tested by: tests/system/tokens_test.py
#include "http/consul/acl_request.hpp"

#include "http/consul/deed.hpp"
#include "http/server/gate.hpp"
#include "http/server/read.hpp"

#include <variant>

namespace http {
namespace {

// The first tokens are written together, and recorded afterwards. Logins would flood the journal.
bool is_for_journal(const Request& request) {
    const auto& path = request.target.path;
    return request.method != "GET" && path != "/v1/acl/bootstrap" && path != "/v1/acl/login" &&
           path != "/v1/acl/logout";
}

// token/self needs no right, so it has only the index of the caller's token.
std::uint64_t index_of_acls(const agent::rights::AclTable& table, const Request& request) {
    if (request.target.path != "/v1/acl/token/self") return table.index;
    const auto own = table.tokens.find(request.principal->token);
    const auto* changed =
        own == table.tokens.end() ? nullptr : own->second.if_contains("ModifyIndex");
    return changed == nullptr ? 1 : changed->to_number<std::uint64_t>();
}

}  // namespace

bool has_no_acls(const Api& api) { return !api.gate.has_tokens(); }

Response refuse_without_acls() { return plain(401, ApiError::tokens_disabled); }

Response missing_acl_item(std::string_view word) {
    return plain(404, "Requested " + std::string(word) + " does not exist: ACL not found");
}

// Nomad compares these words.
Response nothing_to_delete(std::string_view word) {
    return plain(404, "Cannot find " + std::string(word) + " to delete");
}

Response acl_not_written(const coord::Error& error) {
    if (error == coord::Errc::no_auth)
        return plain(403,
                     ApiError::permission_denied,
                     "only agents that run a server of the core can change "
                     "tokens, policies and roles. 'roster servers' lists them");
    return plain(500, "the coordination core did not accept the change: " + error.message());
}

Response acl_not_visible() { return plain(500, "the change is stored but not visible here yet"); }

coord::Task<Response> on_store(AdminApi& api, const Request& request, AclWork work) {
    if (has_no_acls(api)) co_return refuse_without_acls();
    auto asked = request;
    asked.on_hangup = nullptr;
    PreparedNote note;
    auto deed = name_deed(request);
    if (is_for_journal(request)) note = co_await prepare_note(api, request, std::move(deed));
    std::function<coord::Task<Response>()> errand = [&store = api.parts.acl,
                                                     now = api.options.clock_ms(),
                                                     asked,
                                                     note = std::move(note),
                                                     work = std::move(work)] {
        return work(AclRequest{store, now, asked, note});
    };
    co_return co_await on_agent(api, std::move(errand));
}

coord::Task<Response> read_store(AdminApi& api, const Request& request, AclWork work) {
    auto options = parse_read_options(request, api.options.datacenter);
    if (auto* refusal = std::get_if<Response>(&options)) co_return std::move(*refusal);
    auto response = co_await on_store(api, request, std::move(work));
    if (response.status != 200 && response.status != 404) co_return response;
    const auto index = index_of_acls(*api.gate.tokens(), request);
    add_read_headers(api, "stale", index, response);
    co_return response;
}

}  // namespace http
