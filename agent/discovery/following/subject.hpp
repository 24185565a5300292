#pragma once
// The service, node or address that a question is about.
//
// Fed by:  dns and http, with the names that clients ask for.
// Read by: Following; the server's agent that is asked.
// Thread:  any; these are values.

#include "agent/base/model/service.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace agent::following {

struct Subject {
    enum class Kind : std::uint8_t {
        service,
        node,
        host,      // a node, and the services that have an instance on it
        instance,  // the services that have an instance with this id
        address,   // the nodes and services that have it
    };
    static constexpr std::array<std::string_view, 5> words{
        "service", "node", "host", "instance", "address"};

    Subject(Kind of, std::string_view called)
        : kind(of), name(of == Kind::instance ? std::string(called) : fold_case(called)) {}

    // "service/web"
    [[nodiscard]] std::string text() const {
        return std::string(words.at(static_cast<std::size_t>(kind))) + "/" + name;
    }
    static std::optional<Subject> parse(std::string_view text) {
        const auto slash = text.find('/');
        const auto* const word = std::find(words.begin(), words.end(), text.substr(0, slash));
        if (word == words.end() || slash == std::string_view::npos) return std::nullopt;
        return Subject(static_cast<Kind>(word - words.begin()), text.substr(slash + 1));
    }

    bool operator==(const Subject&) const = default;
    bool operator<(const Subject& other) const {
        return kind != other.kind ? kind < other.kind : name < other.name;
    }

    Kind kind;
    std::string name;
};

inline constexpr std::size_t subject_bytes_max = 1024;  // of its name

// An agent that follows all answers with a SavedCatalog of the subject in "?of=".
inline constexpr std::string_view excerpt_route = "/v1/roster/excerpt";
// With this parameter, also with other sites. Release 0.3.0 could not read those.
inline constexpr const char* with_sites_parameter = "sites";
// With this header, also with splits and warm-ups. Release 0.5.0 could not read those.
inline constexpr const char* steering_header = "X-Roster-Steering";
// With this header, it first catches up with the core: a client reads what it has just written.
inline constexpr const char* catch_up_header = "X-Roster-Catch-Up";

}  // namespace agent::following
