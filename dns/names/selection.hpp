#pragma once
// The DNS settings of the instances that agent::catalog::select() chooses: priority, weight, TTL, bindings.
//
// Fed by:  ServiceNames, with all instances that have a name, healthy or not.
// Thread:  any; pure functions.
// Fails:   malformed settings are ignored and counted in `faults`.
//
// Besides the settings that decide whether it is selected, an instance can have these in its Meta:
//   dns-alpn = "h2,h3"         the protocols it speaks, for HTTPS and SVCB records (RFC 9460)
//   dns-scheme = "https"       the scheme of these records; "https" if only dns-alpn is set

#include "agent/discovery/catalog/selection.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dns {

// The settings for HTTPS and SVCB records. "http", "ws" and "wss" count as "https" (RFC 9460 §9.5).
struct BindingSettings {
    std::string scheme = "https";
    std::string alpn = {};  // in wire form, with length prefixes; empty: the scheme's default

    bool operator==(const BindingSettings&) const = default;
};

// An instance with its settings.
struct Candidate {
    explicit Candidate(const agent::catalog::InstanceView& of);

    agent::catalog::Choice choice;  // the input of agent::catalog::select()
    std::optional<std::chrono::seconds> ttl;
    std::optional<std::uint16_t> addresses = {};  // per reply; Answer::no_limit: all
    std::optional<BindingSettings> binding = {};
    std::size_t faults = 0;
};

using agent::catalog::priority_key;
using agent::catalog::priority_max;
using agent::catalog::ttl_key;

// Settings are not published as metadata.
bool is_setting(std::string_view meta_key);

struct Selected {
    const Candidate* candidate = nullptr;
    const agent::catalog::InstanceView* instance = nullptr;
    std::uint16_t priority = 1;  // of SRV
    std::uint16_t weight = 1;
    bool first = true;  // has the lowest priority value; A and AAAA answers have only these
};

struct Selection {
    std::vector<Selected> instances;
    // The lowest value of all instances; empty: no instance sets it.
    std::optional<std::chrono::seconds> ttl;
    std::optional<std::uint16_t> addresses = {};
};

Selection select(const std::vector<const Candidate*>& candidates,
                 const agent::catalog::Question& question);

}  // namespace dns
