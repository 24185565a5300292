#include "http/consul/txn.hpp"

#include "agent/consul/consul_store.hpp"
#include "coord/base/encoding.hpp"
#include "http/consul/deed.hpp"
#include "http/consul/kv.hpp"
#include "http/consul/session.hpp"
#include "http/server/api.hpp"
#include "http/server/body_reader.hpp"
#include "http/server/gate.hpp"
#include "http/server/held_keys.hpp"
#include "http/server/json.hpp"
#include "http/server/kv_view.hpp"
#include "http/server/read.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace http {
namespace {

bool is_of_tree(const agent::consul::KvOperation& operation) {
    return operation.verb == agent::consul::KvVerb::get_tree ||
           operation.verb == agent::consul::KvVerb::remove_tree;
}

}  // namespace

namespace body {

struct TxnOperation : agent::consul::KvOperation {
    std::string fault;  // reported with the failures of the other operations
};

void read_verb(const std::string& name, TxnOperation& out) {
    const auto& names = agent::consul::kv_verb_names;
    const auto found = std::find(names.begin(), names.end(), name);
    if (found == names.end())
        out.fault = "unknown KV verb \"" + name + "\"";
    else
        out.verb = static_cast<agent::consul::KvVerb>(found - names.begin());
}

void read(const Value& in, TxnOperation& out) {
    Members transaction(in);
    const auto of_keys = transaction.find("KV");
    if (!of_keys) return in.fail("a KV operation: this agent does not support others");
    Members members(*of_keys);
    std::string verb;
    members.take("Verb", verb);
    read_verb(verb, out);
    members.take("Key", out.key);
    if (out.key.empty() && out.fault.empty() && !is_of_tree(out)) out.fault = "Must provide key";
    members.take("Flags", out.flags);
    members.take("Index", out.index);
    members.take("Session", out.session);
    if (const auto value = members.find("Value")) {
        std::string encoded;
        read(*value, encoded);
        auto decoded = coord::from_base64(encoded);
        if (!decoded) return value->fail("base64");
        out.value = std::move(*decoded);
    }
    members.ignore({"Namespace", "Partition"});
}

}  // namespace body

namespace {

constexpr std::size_t txn_operations_max = 128;

// Returns a refusal if a key, a value or the number of operations exceeds its limit.
std::optional<Response>
refuse_operations(const Api& api, const std::vector<agent::consul::KvOperation>& operations) {
    if (operations.size() > txn_operations_max)
        return plain(413,
                     "Transaction contains too many operations (" +
                         std::to_string(operations.size()) + " > " +
                         std::to_string(txn_operations_max) + ")");
    const auto bytes_max = api.options.limits.kv_value_bytes_max;
    for (const auto& [verb, key, value, flags, index, session] : operations) {
        if (key.size() > agent::keys::kv_key_bytes_max) return refuse_key();
        if (value.size() > bytes_max)
            return plain(413,
                         "Value for key \"" + key + "\" is too large (" +
                             std::to_string(value.size()) + " > " + std::to_string(bytes_max) +
                             " bytes)");
    }
    return std::nullopt;
}

bool only_reads(const agent::consul::KvOperation& operation) {
    using Verb = agent::consul::KvVerb;
    return operation.verb >= Verb::get && operation.verb <= Verb::check_not_exists;
}

agent::registry::Verdict refuse_access(Api& api,
                                       const Request& request,
                                       const std::vector<agent::consul::KvOperation>& operations) {
    for (const auto& operation : operations) {
        const bool reads = only_reads(operation);
        const auto access = reads ? agent::rights::Access::read : agent::rights::Access::write;
        const auto& who = *request.principal;
        const auto& key = operation.key;
        const auto resource = agent::rights::Resource::key;
        if (auto refused = api.gate.refuse(who, resource, key, access)) return refused;
        if (!is_of_tree(operation) || who.rules->covers(resource, key, access)) continue;
        for (auto at = api.kv.lower_bound(key); at != api.kv.end() && at->first.starts_with(key);
             ++at) {
            if (auto refused = api.gate.refuse(who, resource, at->first, access)) return refused;
        }
    }
    return {};
}

// Returns a key that the transaction takes from someone else's session; empty: there is none.
coord::Task<std::string> find_taken(Api& api,
                                    const Request& request,
                                    const std::vector<agent::consul::KvOperation>& operations) {
    using Verb = agent::consul::KvVerb;
    for (const auto& [verb, key, value, flags, index, session] : operations) {
        if (verb != Verb::unlock && verb < Verb::remove) continue;
        auto taken = co_await find_foreign_lock(api, request, key, verb == Verb::remove_tree);
        if (!taken.empty()) co_return taken;
    }
    co_return std::string();
}

Response encode_outcome(const Request& request, const agent::consul::KvPlan& plan) {
    json::array errors;
    for (const auto& failure : plan.failures)
        errors.push_back({{"OpIndex", failure.operation}, {"What", text(failure.what)}});
    json::array results;
    for (const auto& result : plan.results)
        results.push_back(json::object{{"KV", encode_kv(result.entry)}});
    const bool has_failed = !errors.empty();
    json::object out{{"Results", nullptr}, {"Errors", nullptr}};
    if (has_failed)
        out["Errors"] = std::move(errors);
    else
        out["Results"] = std::move(results);
    auto response = reply(request, out);
    if (has_failed) response.status = 409;
    return response;
}

}  // namespace

coord::Task<Response> put_txn(Api& api, const Request& request) {
    auto options = parse_read_options(request, api.options.datacenter);
    if (auto* refusal = std::get_if<Response>(&options)) co_return std::move(*refusal);
    auto decoded = told(request, body::decode<std::vector<body::TxnOperation>>(request.body));
    if (!decoded.value) co_return plain(400, decoded.error);
    std::vector<agent::consul::KvOperation> operations(decoded.value->begin(),
                                                       decoded.value->end());
    if (auto refusal = refuse_operations(api, operations)) co_return std::move(*refusal);
    if (const auto refused = refuse_access(api, request, operations)) co_return reject(*refused);
    agent::consul::KvPlan malformed;
    for (std::size_t i = 0; i < operations.size(); ++i) {
        const auto& fault = decoded.value->at(i).fault;
        if (!fault.empty()) malformed.failures.push_back({i, fault});
    }
    if (!malformed.failures.empty()) co_return encode_outcome(request, malformed);
    const bool writes = !std::ranges::all_of(operations, only_reads);
    auto held = co_await hold_keys(api,
                                   agent::consul::ranges_in(operations),
                                   writes ? agent::keys::Keep::briefly : agent::keys::Keep::always);
    if (held.refusal) co_return std::move(*held.refusal);
    if (!held.holds.empty()) {  // Only now does the view have all keys below the prefixes.
        if (const auto refused = refuse_access(api, request, operations))
            co_return reject(*refused);
        if (held.are_dropped()) co_return refuse_large_keys();
    }
    const auto taken = co_await find_taken(api, request, operations);
    PreparedNote note;
    if (writes) {
        auto deed = name_deed(request);
        note = co_await prepare_note(api, request, std::move(deed));
    }
    std::function<coord::Task<Response>()> work =
        [&stores = api.stores,
         note = std::move(note),
         request,
         operations = std::move(operations)]() -> coord::Task<Response> {
        auto changes = name_key_changes(note.deed, operations, stores.kv.entries());
        const auto done = co_await stores.consul.run(operations);
        if (done && done->failures.empty()) note.write(std::move(changes));
        if (done) co_return encode_outcome(request, *done);
        if (done.error() == coord::Errc::quota_exceeded)
            co_return plain(413,
                            "Transaction too large, max size: " +
                                std::to_string(agent::consul::multi_bytes_max) + " bytes");
        co_return plain(500, "rpc error: " + done.error().message());
    };
    auto response = co_await on_agent(api, std::move(work));
    if (response.status == 200) co_await tell_taken(api, request, taken);
    add_read_headers(api, "leader", api.kv.index(), response);
    co_return response;
}

}  // namespace http
