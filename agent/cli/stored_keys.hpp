#pragma once
// Parses keys of the key-value store from the API, and compares two such answers.
//
// Fed by:  kv and watch, with responses of /v1/kv.
// Thread:  any; pure functions.
// Fails:   returns nothing for an unexpected response.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::cli {

struct StoredKey {
    std::string value;
    std::uint64_t index = 0;  // its ModifyIndex
    std::string session;      // the one that has locked it; empty: none
    std::uint64_t flags = 0;
};
using StoredKeys = std::map<std::string, StoredKey>;  // by key

// "/v1/kv/app/color"
std::string path_of_key(const std::string& key);
// Returns a warning if the key or prefix begins with a slash; else empty. Use it for absent keys.
std::string warn_of_slash(const std::string& key);

// The body is empty if there are none.
std::optional<StoredKeys> parse_keys(std::string_view json);

struct KeyChange {
    std::string key;
    std::optional<StoredKey> after;  // nothing: it was deleted
    bool is_new = false;
};

std::vector<KeyChange> compare(const StoredKeys& before, const StoredKeys& after);

}  // namespace agent::cli
