#pragma once
// Counts instances by state, and finds what the ill ones have in common.
//
// Fed by:  the catalog's views, which must outlive a Census.
// Read by: the page's lists of services, hosts and instances.
// Thread:  any; values and pure functions.
// Holds:   a trait is common if all ill instances have it, and fewer than half of the healthy ones.
//          Drained instances count as neither.

#include "agent/discovery/catalog/views.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace http::page {

// From the worst to the best.
enum class State : std::uint8_t { failing, held, warning, drained, passing };
inline constexpr std::array<std::string_view, 5> state_names{
    "failing", "held", "warning", "drained", "passing"};

State state_of(const agent::catalog::InstanceView& instance);

struct Counts {
    std::array<std::size_t, state_names.size()> by_state{};

    void add(State state) { ++by_state.at(static_cast<std::size_t>(state)); }
    [[nodiscard]] std::size_t of(State state) const {
        return by_state.at(static_cast<std::size_t>(state));
    }
};

struct Trait {
    std::string kind;  // "host", "zone", "tag", "meta"
    std::string key;   // of the metadata
    std::string value;
    std::size_t others = 0;  // healthy instances that have it, too

    bool operator==(const Trait&) const = default;
};

struct Common {
    std::size_t ill = 0;
    std::size_t healthy = 0;
    std::vector<Trait> traits = {};  // the rarest among the healthy first
};

class Census {
public:
    // With more instances, only hosts and zones are compared: tags and metadata are slow to read.
    static constexpr std::size_t compared_max = 20'000;
    static constexpr std::size_t traits_max = 3;
    enum class Compared : std::uint8_t { places, everything };

    // `from_ms`: instances that have had their state since before this time are steady.
    explicit Census(std::int64_t from_ms = 0) : from_ms_(from_ms) {}

    void add(const agent::catalog::InstanceView& instance);
    [[nodiscard]] const Counts& counts() const { return counts_; }
    [[nodiscard]] const Counts& steady() const { return steady_; }
    // Instances with a warning are the ill ones only if none fails.
    [[nodiscard]] Common find_common(Compared compared) const;

private:
    using Instances = std::vector<const agent::catalog::InstanceView*>;

    std::int64_t from_ms_;
    Counts counts_;
    Counts steady_;
    Instances failing_;
    Instances warning_;
    Instances healthy_;
};

}  // namespace http::page
