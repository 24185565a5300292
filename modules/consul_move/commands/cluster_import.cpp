// Tested by: tests/system/import_consul_test.py
#include "modules/consul_move/commands/cluster_import.hpp"

#include "agent/base/model/service.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/interrupt_notice.hpp"
#include "agent/cli/keys/key_copier.hpp"
#include "agent/cli/keys/key_spool.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/fallible.hpp"
#include "modules/consul_move/commands/acl_import.hpp"
#include "modules/consul_move/commands/catalog_import.hpp"
#include "modules/consul_move/commands/consul_items.hpp"
#include "modules/consul_move/commands/import_run.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

namespace agent::cli::consul_move {
namespace {

namespace json = boost::json;

constexpr std::string_view import_words = "import consul";

// Returns the token that Consul takes us for: null if it has no ACLs, {} for the anonymous one.
std::variant<json::value, ApiFailure> read_own_token(ConsulClient& consul) {
    const auto result = consul.get("/v1/acl/token/self");
    if (const auto* reply = std::get_if<net::HttpReply>(&result)) {
        boost::system::error_code malformed;
        auto token = json::parse(reply->body, malformed);
        if (token.is_object()) return token;
        return ApiFailure{exit_failed, "the program at this address does not answer like Consul"};
    }
    auto failure = std::get<ApiFailure>(result);
    if (failure.error == net::ApiError::tokens_disabled) return json::value();
    if (failure.status == 403 && !consul.has_token()) return json::value(json::object());
    if (failure.status == 403)
        failure.message += "\nIt refuses the token of CONSUL_HTTP_TOKEN or --token-file.";
    if (failure.status == 404) failure.message += "\nThis is not Consul, or one before 1.5.";
    return failure;
}

// Returns null if it cannot be read.
json::value read_linked(ConsulClient& consul, const std::string& kind, const json::value& link) {
    const auto result =
        consul.get("/v1/acl/" + kind + "/" + coord::percent_encode(text_at(link, "ID")));
    const auto* reply = std::get_if<net::HttpReply>(&result);
    boost::system::error_code malformed;
    return reply == nullptr ? json::value() : json::parse(reply->body, malformed);
}

// Even beside global-management, a policy can deny.
bool sees_all(ConsulClient& consul, const json::value& token) {
    if (token.is_null()) return true;
    auto links = list_at(token, "Policies");
    for (const auto& link : list_at(token, "Roles")) {
        const auto role = read_linked(consul, "role", link);
        if (!role.is_object()) return false;
        for (const auto& policy : list_at(role, "Policies")) links.push_back(policy);
    }
    const auto is_management = [](const auto& link) {
        return text_at(link, "ID") == management_policy_id;
    };
    const auto never_denies = [&](const auto& link) {
        if (is_management(link)) return true;
        const auto policy = read_linked(consul, "policy", link);
        return policy.is_object() &&
               fold_case(text_at(policy, "Rules")).find("deny") == std::string::npos;
    };
    return std::ranges::any_of(links, is_management) && std::ranges::all_of(links, never_denies);
}

ApiFailure may_have_hidden() {
    return {exit_failed,
            "Consul may have hidden items: give a token with the policy global-management alone, "
            "in CONSUL_HTTP_TOKEN or by --token-file"};
}

// Names the lock. Returns whether the key would end with its session.
bool tell_of_lock(ImportRun& run, const ListedKey& entry, const json::value& session) {
    const auto name = text_at(session, "Name");
    const auto node = text_at(session, "Node");
    run.report.note(entry.key,
                    "locked by " +
                        (name.empty() ? "session " + entry.session : "\"" + name + "\"") +
                        (node.empty() ? "" : " on " + node));
    return text_at(session, "Behavior") == "delete";
}

// Keys arrive as they would be if their sessions had ended. Returns the number of locks.
std::size_t import_keys(ImportRun& run) {
    if (run.has_failed()) return 0;
    KeySpool spool(KeySource::api);
    const auto result = run.consul.get("/v1/kv/?recurse&consistent",
                                       [&](std::string_view piece) { return spool.add(piece); });
    const auto* failure = std::get_if<ApiFailure>(&result);
    if (failure == nullptr) spool.finish();
    if (!spool.error().empty()) run.fail({exit_failed, "Consul's keys: " + spool.error()});
    if (failure != nullptr && (failure->status != 404 || failure->index.empty()))
        run.fail(*failure);
    std::map<std::string, json::value> sessions;
    for (const auto& session : run.list(Side::consul, "/v1/session/list"))
        sessions[text_at(session, "ID")] = session;
    if (run.has_failed()) return 0;

    run.report.begin("key", "keys", spool.size());
    KeyCopier copier(run.roster, run.report);
    std::size_t locks = 0;
    spool.replay([&](ListedKey entry) {
        if (!entry.session.empty()) ++locks;
        if (!entry.session.empty() && tell_of_lock(run, entry, sessions[entry.session]))
            run.skip(Imported::left_out, entry.key, "it ends with its session");
        else if (has_lost_name(entry, [&](const auto& path) { return run.consul.get(path); }))
            run.skip(Imported::refused, entry.key, "its name is not UTF-8");
        else
            copier.add(std::move(entry));
    });
    if (auto unwritten = copier.finish()) run.fail(std::move(*unwritten));
    if (!spool.error().empty()) run.fail({exit_failed, spool.error()});
    return locks;
}

// Fails if the query has no use in Roster.
coord::Fallible check_query(const json::value& query) {
    if (!text_at(query, "Session").empty()) return coord::failure("it ends with its session");
    const auto& service = member_at(query, "Service");
    if (!pick_members(service, {"Connect", "Peer", "SamenessGroup"}).empty())
        return coord::failure("it asks for the mesh or for another cluster");
    return {};
}

ApiResult write_query(const ImportRun& run, json::object body, const std::string& id, bool is_new) {
    body["ID"] = id;
    auto result =
        run.roster.put(is_new ? "/v1/query?import" : "/v1/query/" + coord::percent_encode(id),
                       json::serialize(body));
    // As in Consul, an invalid query gets 500.
    auto* failure = std::get_if<ApiFailure>(&result);
    if (failure != nullptr && failure->status == 500 &&
        (failure->error == net::ApiError::invalid_query ||
         failure->error == net::ApiError::query_name_taken))
        failure->status = 400;
    return result;
}

// The template without a name answers for all names, and there is only one.
std::string query_match_name(const json::value& query) {
    const auto name = fold_case(text_at(query, "Name"));
    const bool is_template = !text_at(member_at(query, "Template"), "Type").empty();
    const bool has_name = is_template || !name.empty();
    return has_name && text_at(query, "Session").empty() ? "name " + name : "";
}

void import_queries(ImportRun& run) {
    const auto queries = run.list(Side::consul, "/v1/query");
    const auto ours = run.list(Side::roster, "/v1/query");
    if (run.has_failed()) return;
    const auto pairing = pair_items(queries, ours, query_match_name);
    run.report.begin("query", "prepared queries", queries.size(), pairing.only_in_roster);
    for (const auto& pair : pairing.pairs) {
        const auto& query = *pair.consul;
        const auto name = text_at(query, "Name");
        auto id = text_at(query, "ID");
        ImportItem item{name.empty() ? id : name, query_form(query), std::nullopt};
        if (const auto usable = check_query(query); usable.failed()) {
            run.skip(Imported::left_out, item.name, usable.why());
            continue;
        }
        if (pair.roster != nullptr) {
            item.present = query_form(*pair.roster);
            id = text_at(*pair.roster, "ID");
        }
        if (!run.settle(item, [&] { return write_query(run, item.wanted, id, !item.present); }))
            continue;
        const auto& failover = member_at(member_at(query, "Service"), "Failover");
        if (!pick_members(failover, {"NearestN", "Datacenters", "Targets"}).empty())
            run.report.note(item.name, "it fails over only to sites that 'roster sites' lists");
        if (!text_at(query, "Token").empty())
            run.report.note(item.name, "its token is left out: callers need their own rights");
    }
}

}  // namespace

std::optional<ApiFailure> check_token_sees_all(ConsulClient& consul) {
    const auto own = read_own_token(consul);
    if (const auto* failure = std::get_if<ApiFailure>(&own)) return *failure;
    if (sees_all(consul, std::get<json::value>(own))) return std::nullopt;
    return may_have_hidden();
}

int import_cluster(const Console& console,
                   const ConsulOptions& from,
                   const std::string& http_addr,
                   ImportMode mode) {
    const ApiClient roster(http_addr);
    ConsulClient consul;
    if (const auto failure = consul.open(from, roster))
        return complain(console, import_words, *failure);
    const auto own = read_own_token(consul);
    if (const auto* failure = std::get_if<ApiFailure>(&own))
        return complain(console, import_words, *failure);
    const auto& token = std::get<json::value>(own);

    const InterruptNotice notice(import_words, "you can run it again: it skips what is copied");
    ImportReport report(console, std::string(import_words), mode);
    ImportRun run(consul, roster, report);
    const bool hides = !sees_all(consul, token);
    std::size_t locks = 0;
    if (!mode.only_nodes) {
        if (token.is_null())
            report.note("Consul has no ACLs, so no policies, roles or tokens.");
        else
            import_acls(run, console.clock_ms());
        locks = import_keys(run);
        run.end_step();
        import_queries(run);
        run.end_step();
    }
    import_external_nodes(run);
    run.end_step();
    if (locks > 0)
        report.note("Locks held in Consul: " + std::to_string(locks) +
                    ". Keys and locks are not bridged, so programs that share one must move "
                    "together.");
    if (hides || consul.has_filtered()) report.fail(may_have_hidden());
    return report.finish();
}

}  // namespace agent::cli::consul_move
