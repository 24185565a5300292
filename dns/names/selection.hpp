#pragma once
// The DNS settings of the instances that agent::verdict::select() chooses: priority, weight, TTL, bindings.
//
// Fed by:  ServiceRecords, with all instances that have a name, healthy or not.
// Thread:  any, but one for each Candidate.
// Fails:   malformed settings are ignored and counted in `faults`.
//
// Besides the settings that decide whether it is selected, an instance can have these in its Meta:
//   dns-alpn = "h2,h3"         the protocols it speaks, for HTTPS and SVCB records (RFC 9460)
//   dns-scheme = "https"       the scheme of these records; "https" if only dns-alpn is set

#include "agent/discovery/catalog/meta_settings.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "dns/names/answer.hpp"
#include "dns/names/target.hpp"

#include <array>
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

using Tags = std::vector<std::string>;  // lower-case, sorted, unique

Tags tags_of(const std::vector<std::string_view>& tags);

// An instance with its settings. The data of its records is derived at the first use, and kept.
class Candidate {
public:
    explicit Candidate(const agent::catalog::InstanceView& of);

    using Ips = std::array<IpAddress, 2>;  // An absent one has the size 0.
    // Returns its lan_addresses(); nothing if one of them is not an IP address.
    [[nodiscard]] const std::optional<Ips>& ips() const;
    [[nodiscard]] const std::optional<Target>& target(const Grammar& grammar) const;
    [[nodiscard]] std::optional<Target> target_at(const Grammar& grammar,
                                                  std::string_view address) const;
    [[nodiscard]] const Tags& tags() const;
    // Returns its browse_name() in lower case; empty if it has none.
    [[nodiscard]] const Labels& browse_key(const Grammar& grammar, const Labels& type) const;

    agent::verdict::Choice choice;  // the input of agent::verdict::select()
    std::optional<std::chrono::seconds> ttl;
    std::optional<std::uint16_t> addresses = {};  // per reply; Answer::no_limit: all
    std::uint16_t port;
    std::optional<BindingSettings> binding = {};
    std::size_t faults = 0;
    const std::string* site = nullptr;  // null: it is of this site

private:
    mutable std::optional<std::optional<Ips>> ips_;
    mutable std::optional<std::optional<Target>> target_;
    mutable std::optional<Tags> tags_;
    mutable Labels browse_key_;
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
    NearMark near = NearMark::none;
};

struct Selection {
    std::vector<Selected> instances;
    // The lowest value of all instances; empty: no instance sets it.
    std::optional<std::chrono::seconds> ttl;
    std::optional<std::uint16_t> addresses = {};
    bool is_stale = false;       // an instance is of a site that is not linked
    bool draws_address = false;  // a split has --dns
};

// `abroad` has the sites of the candidates; null if the question is only about this site.
Selection select(const std::vector<const Candidate*>& candidates,
                 const agent::verdict::Question& question,
                 const agent::catalog::Abroad* abroad = nullptr,
                 std::size_t vacant = 0);

}  // namespace dns
