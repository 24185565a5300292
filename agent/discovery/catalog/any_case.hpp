#pragma once
// Finds services, nodes and tags by name as DNS does: case-insensitively.
//
// Fed by:  http and sinks, with names from callers and files, and the catalog's views.
// Thread:  any; pure functions.
// Holds:   names are shown as they were registered. Services whose names differ only in case appear
//          as one, with the instances of both.

#include "agent/discovery/catalog/views.hpp"

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace agent::catalog {

bool is_same_name(std::string_view a, std::string_view b);
bool has_tag(const InstanceView& instance, std::string_view tag);
// "api-*" covers "API-users". Without a star, only the name itself matches.
bool covers(std::string_view pattern, std::string_view name);

// Finds all spellings of a name in a map that is ordered by AnyCaseOrder.
struct AnyCase {
    std::string_view name;
};

// The spellings of a name are adjacent, in byte order.
struct AnyCaseOrder {
    using is_transparent = void;

    bool operator()(std::string_view a, std::string_view b) const;
    bool operator()(const AnyCase& a, std::string_view b) const;
    bool operator()(std::string_view a, const AnyCase& b) const;
};

// All spellings of a name are one key.
struct FoldedOrder {
    using is_transparent = void;

    bool operator()(std::string_view a, std::string_view b) const {
        return AnyCaseOrder()(AnyCase{a}, b);
    }
};

template <class T>
using ByAnyCase = std::map<std::string, T, AnyCaseOrder>;

// Returns the values of all spellings of the name.
template <class T>
std::vector<T> spellings(const ByAnyCase<T>& of, std::string_view name) {
    std::vector<T> all;
    const auto [first, last] = of.equal_range(AnyCase{name});
    for (auto at = first; at != last; ++at) all.push_back(at->second);
    return all;
}

// Returns the spellings of the name among the keys of an ordinary map. It tries both cases of each
// letter, but follows only the prefixes that some key has.
template <class Map>
std::vector<std::string> spellings_in_byte_order(const Map& of, std::string_view name) {
    constexpr char case_bit = 'a' - 'A';
    std::vector<std::string> prefixes{""};
    for (const char c : fold_case(name)) {
        std::vector<std::string> longer;
        const auto add = [&](std::string prefix) {
            const auto next = of.lower_bound(prefix);
            if (next != of.end() && next->first.starts_with(prefix))
                longer.push_back(std::move(prefix));
        };
        for (const auto& prefix : prefixes) {
            if (c >= 'a' && c <= 'z') add(prefix + static_cast<char>(c - case_bit));
            add(prefix + c);
        }
        prefixes = std::move(longer);
    }
    std::erase_if(prefixes, [&](const std::string& one) { return !of.contains(one); });
    return prefixes;
}

// Merges the views into one, with the first one's name. Null if there are none.
std::shared_ptr<const ServiceView>
unite(const std::vector<std::shared_ptr<const ServiceView>>& spellings);

}  // namespace agent::catalog
