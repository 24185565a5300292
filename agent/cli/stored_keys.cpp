#include "agent/cli/stored_keys.hpp"

#include "agent/cli/reply.hpp"
#include "coord/base/encoding.hpp"

#include <iterator>
#include <utility>

namespace agent::cli {
namespace {

std::pair<std::string, StoredKey> read_stored_key(const JsonReader& in) {
    require(in, "ModifyIndex");
    auto value = coord::from_base64(in.text("Value"));
    if (!value) in.wrong("Value", "Base64");
    const auto* flags = in.find("Flags");
    boost::system::error_code no_number;
    return {in.text("Key"),
            {std::move(value).value_or(""),
             static_cast<std::uint64_t>(in.number("ModifyIndex")),
             in.text("Session"),
             flags == nullptr ? 0 : flags->to_number<std::uint64_t>(no_number)}};
}

}  // namespace

std::string path_of_key(const std::string& key) {
    return "/v1/kv/" +
           coord::percent_encode(key, [](char c) { return c == '/' || coord::is_unreserved(c); });
}

// Consul's commands remove that slash, so people who come from there do not mean it.
std::string warn_of_slash(const std::string& key) {
    if (!key.starts_with('/')) return {};
    return "the leading slash of " + coord::printable(key) +
           " is part of the name: leave it out, unless your keys begin with a slash";
}

std::optional<StoredKeys> parse_keys(std::string_view json) {
    if (json.empty()) return StoredKeys();
    auto keys = decode_list(json, read_stored_key);
    if (!keys.value) return std::nullopt;
    return StoredKeys(std::make_move_iterator(keys.value->begin()),
                      std::make_move_iterator(keys.value->end()));
}

std::vector<KeyChange> compare(const StoredKeys& before, const StoredKeys& after) {
    std::vector<KeyChange> changes;
    for (const auto& [key, entry] : before) {
        if (!after.contains(key)) changes.push_back({key, std::nullopt});
    }
    for (const auto& [key, entry] : after) {
        const auto old = before.find(key);
        if (old == before.end())
            changes.push_back({key, entry, true});
        else if (old->second.index != entry.index)
            changes.push_back({key, entry});
    }
    return changes;
}

}  // namespace agent::cli
