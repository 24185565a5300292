#pragma once
// A split divides the new connections of a service among groups of instances, by their tags.
//
// Fed by:  `roster split`, through /roster/splits/<service>.
// Read by: CatalogTree, which puts each instance into its group. Outputs read only these groups, so
//          a split also holds in a saved catalog, and for the clients in linked sites.
// Thread:  any; values and pure functions.
// Holds:   the shares have distinct tags, and add up to 100 % at most. The instances without any of
//          the tags get the rest. One with several of the tags is in the group with the least share.
// Fails:   parsing returns an error message.

#include "agent/base/model/fields.hpp"
#include "agent/discovery/catalog/views.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace agent::catalog {

inline constexpr std::string_view splits_root = "/roster/splits";
inline constexpr std::size_t splits_max = 10'000;
inline constexpr std::size_t split_shares_max = 20;
inline constexpr std::size_t split_tag_bytes_max = 255;

struct Share {
    std::string tag;  // in lower case
    std::uint16_t percent = 0;

    bool operator==(const Share&) const = default;
};

struct Split {
    std::vector<Share> shares;   // by tag
    bool draws_address = false;  // A and AAAA answers have one address, drawn by weight.
    std::string by = {};         // "user ann on host1"
    // Of its znode:
    std::int64_t version = 0;  // the transaction that wrote it
    std::int64_t since_ms = 0;

    // The percentage for the instances that have none of the tags.
    [[nodiscard]] std::uint16_t rest() const;
    [[nodiscard]] bool divides_like(const Split& other) const {
        return shares == other.shares && draws_address == other.draws_address;
    }
};

constexpr auto fields_of(const Share*) {
    return std::tuple{
        Field{&Share::tag, {.consul = "Tag", .znode = "tag"}},
        Field{&Share::percent, {.consul = "Percent", .znode = "percent"}},
    };
}
constexpr auto fields_of(const Split*) {
    return std::tuple{
        Field{&Split::shares, {.consul = "Shares", .znode = "shares"}},
        Field{&Split::draws_address, {.consul = "Dns", .znode = "dns"}},
        Field{&Split::by, {.consul = "By", .znode = "by"}},
    };
}

// Reads words such as "canary=5" or "canary=5%".
Parsed<std::vector<Share>> parse_shares(const std::vector<std::string>& words);
// "canary 5 %, others 95 %"
std::string describe(const Split& split);

inline bool ignores_splits(const NodeRecord& host) { return is_older_than(host, "0.6.0"); }

// All spellings of a name share the znode of its lower case.
std::string split_path(std::string_view service);
std::string encode(const Split& split);
Parsed<Split> decode_split(std::string_view json);
// Returns null if the service has none. `splits` may be null.
const Split* find_split(const Splits* splits, std::string_view service);

// Returns the version of the split in whose groups the instances are; 0: they are in none.
std::int64_t split_version(const Instances& instances);
SplitGroup find_group(const Split& split, const InstanceView& instance);
// Returns `now` with every instance in its group; in none if `split` is null. It looks only at the
// instances that differ from `grouped`, which must be in the groups of the same split.
Instances put_into_groups(const Split* split, const Instances& now, const Instances& grouped);

}  // namespace agent::catalog
