#pragma once
// How far each host is with a set.
//
// Fed by:  VersionStore, with the set's records and the hosts' reports.
// Read by: http.
// Thread:  any; values and pure functions.

#include "modules/fleet/files/records.hpp"

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace agent::files {

enum class HostState : std::uint8_t {
    active,  // it has its decided version, or the one that is rolling
    behind,  // it is about to take the decided version
    failed,  // it cannot
    edited,  // it has the version, but somebody has changed a file
    away,
};
constexpr std::array<std::string_view, 5> words(HostState) {
    return {"active", "behind", "failed", "edited", "away"};
}

struct HostView {
    std::string node = {};
    HostState state{};
    std::uint32_t version = 0;  // that it has; 0: none, or unknown
    std::uint32_t decided = 0;
    std::string why = {};

    bool operator==(const HostView&) const = default;
};

constexpr auto fields_of(const HostView*) {
    return std::tuple{
        Field{&HostView::node, {.consul = "Node"}},
        Field{&HostView::state, {.consul = "State"}},
        Field{&HostView::version, {.consul = "Version"}},
        Field{&HostView::decided, {.consul = "Decided"}},
        Field{&HostView::why, {.consul = "Why"}},
    };
}

struct SetView {
    std::string name = {};
    std::uint32_t version = 0;  // decided for all hosts; 0: none
    std::uint32_t rolling = 0;
    std::vector<Push> pushes = {};  // the newest first
    std::vector<HostView> hosts = {};
};

// `report`: null if the host has no agent.
HostView view_host(const Decision& decision, const std::string& node, const SetReport* report);

}  // namespace agent::files
