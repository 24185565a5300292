#include "modules/page/keys.hpp"

#include "agent/base/model/field_json.hpp"
#include "http/server/api.hpp"
#include "http/server/gate.hpp"
#include "http/server/held_keys.hpp"
#include "http/server/json.hpp"
#include "http/server/kv_view.hpp"
#include "modules/page/listing.hpp"

#include <boost/json.hpp>

#include <string>

namespace http::page {
namespace {

constexpr std::size_t value_bytes_max = 64U << 10U;

struct KeyRow {
    std::string_view name;
    const agent::keys::KvEntry* entry = nullptr;  // null: a folder
};

json::object encode_row(const KeyRow& row) {
    json::object out{{"Key", text(row.name)}, {"Folder", row.entry == nullptr}};
    if (row.entry == nullptr) return out;
    out["Bytes"] = row.entry->value.size();
    out["Locked"] = !row.entry->session.empty();
    out["Index"] = static_cast<std::uint64_t>(row.entry->modify_index);
    return out;
}

json::object read_key(const Api& api, const Request& request) {
    const auto key = request.query("key");
    const auto entry = api.kv.find(key);
    Ranked<KeyRow> rows(0);
    if (entry && !request.principal->is_hidden(agent::rights::Resource::key, key))
        rows.add(0, {key, entry.get()});
    auto found = rows.encode([](const KeyRow& row) {
        auto out = encode_row(row);
        const auto value = agent::valid_utf8(row.entry->value, value_bytes_max);
        out["Value"] = value;
        out["Cut"] = row.entry->value.size() > value_bytes_max;
        out["Exact"] = value == row.entry->value;
        out["Flags"] = std::to_string(row.entry->flags);  // JavaScript's numbers have 53 bits.
        return out;
    });
    const auto access = request.principal->rules->find(agent::rights::Resource::key, key);
    found["MayWrite"] = !api.gate.is_enforcing() || access >= agent::rights::Access::write;
    return found;
}

json::object list_keys(const KvView& kv, const Request& request, const Listing& listing) {
    const auto prefix = request.query("prefix");
    Ranked<KeyRow> rows(listing.offset);
    for (auto at = kv.lower_bound(prefix); at != kv.end() && at->first.starts_with(prefix);) {
        const std::string_view key = at->first;
        const auto* const entry = at->second.get();
        ++at;
        if (request.principal->is_hidden(agent::rights::Resource::key, key)) continue;
        const auto slash = key.find('/', prefix.size());
        if (!listing.search.is_empty() || slash == std::string_view::npos) {
            if (listing.search.is_part_of(key.substr(prefix.size()))) rows.add(1, {key, entry});
            continue;
        }
        rows.add(0, {key.substr(0, slash + 1)});
        at = kv.lower_bound(std::string(key.substr(0, slash)) + '0');  // '0' follows '/'.
    }
    return rows.encode([](const KeyRow& row) { return encode_row(row); });
}

}  // namespace

coord::Task<Response> get_keys(Api& api, const Request& request) {
    auto parsed = parse_listing(api, request);
    if (auto* refusal = std::get_if<Response>(&parsed)) co_return std::move(*refusal);
    if (!api.kv.synced())
        co_return plain(500, ApiError::no_leader, "this agent has not read the keys yet");
    const bool is_one = request.has("key");
    const agent::keys::KeyRange range{std::string(request.query(is_one ? "key" : "prefix")),
                                      !is_one};
    auto held = co_await hold_keys(api, range);
    if (held.refusal) co_return std::move(*held.refusal);
    const auto found =
        is_one ? read_key(api, request) : list_keys(api.kv, request, std::get<Listing>(parsed));
    co_return held.are_dropped() ? refuse_large_keys() : reply(request, found);
}

}  // namespace http::page
