#pragma once
// The grammar of `--on`, and of "On" in a request.
//
//   word   = "all" | [values ","] term {"," term} | values      values without a key are hosts
//   term   = key "=" values
//   key    = "service" | "tag" | "zone" | "meta." NAME | "host" | "node"
//   values = value {"," value}                                  a value may end with "*"
//
// A host must match every term, also those with the same key, and one value of each.
//
// Read by: host_choice; the command line, which refuses a malformed word before it sends it.
// Thread:  any; pure functions.
// Fails:   an error message.

#include "agent/base/model/fields.hpp"

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace agent::jobs {

inline constexpr std::size_t terms_max = 32;
inline constexpr std::size_t values_max = 10'000;  // of all terms

struct Term {
    enum class Key : std::uint8_t { host, service, tag, zone, meta };

    Key key{};
    std::string name = {};              // of the key, as it was written: "meta.rack"
    std::string text = {};              // the whole term, likewise
    std::set<std::string> values = {};  // see normalize()
    std::vector<std::string> prefixes = {};

    // Hosts, services and tags ignore case.
    [[nodiscard]] std::string normalize(std::string_view value) const;
    [[nodiscard]] bool allows(std::string_view value) const;
    // Returns a value that matches none of `known`, which are normalized; empty: there is none.
    [[nodiscard]] std::string find_unmatched(const std::set<std::string>& known) const;
    [[nodiscard]] std::string meta_name() const;
};

using Selector = std::vector<Term>;  // empty: all hosts

Parsed<Selector> parse_selector(const std::vector<std::string>& words);

// How many hosts act at a time.
struct Batch {
    std::int64_t number = 0;
    bool is_percent = false;
};

Parsed<Batch> parse_batch(std::string_view text);

}  // namespace agent::jobs
