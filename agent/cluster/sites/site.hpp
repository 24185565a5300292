#pragma once
// The records of this site and of those that it is linked to, and the rules of failover.
//
// Fed by:  Links, which creates and removes the record of a site; the server that keeps the record,
//          with its state; operators, with drains and rules.
// Read by: the catalog, which publishes all of it.
// Thread:  any; values and pure functions.
// Holds:   only servers write these znodes. A record changes when something happens, never at
//          intervals, because each write reaches every agent.
// Fails:   decoding returns an error message for a malformed znode.

#include "agent/base/model/service.hpp"
#include "coord/base/fallible.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace agent::sites {

inline constexpr std::string_view sites_root = "/roster/sites";
inline constexpr std::string_view rules_root = "/roster/failover";
inline constexpr std::string_view links_root = "/roster/links";
inline constexpr std::string_view remote_root = "/roster/imported";

inline constexpr std::size_t sites_max = 32;  // besides the own
inline constexpr std::size_t rules_max = 1000;
inline constexpr std::size_t exclusive_rules_max = 100;
inline constexpr std::size_t needs_max = 100;                 // in a SiteReport
inline constexpr std::size_t remote_instances_max = 500'000;  // of all sites together

// These stand where the name of a site may stand.
inline constexpr std::string_view any_site = "any";
inline constexpr std::string_view all_sites = "all";

enum class SiteState : std::uint8_t {
    linked,  // its changes arrive, and are stored
    stale,   // they do not, so its instances are the last known ones
    lost,    // its instances no longer accept connections either
};
constexpr std::array<std::string_view, 3> words(SiteState /*type*/) {
    return {"linked", "stale", "lost"};
}
constexpr std::string_view format(SiteState state) {
    return words(state).at(static_cast<std::size_t>(state));
}

// Whether the ports of a site's instances have ever accepted a connection from this site.
enum class Ports : std::uint8_t { untried, accepted, never };
constexpr std::array<std::string_view, 3> words(Ports /*type*/) {
    return {"untried", "accepted", "never"};
}

// An operator's choice of the one site in which a service with an exclusive rule runs.
struct ActiveSite {
    std::string service = {};  // in lower case
    std::string site = {};
    std::int64_t at_ms = 0;    // later than every choice that was known then
    std::string made_in = {};  // a site
    // It is not 0 while the name moves, and has no answers. DNS caches expire within this time.
    std::uint32_t pause_ms = 0;
    bool is_forced = false;     // the move does not wait for sites that are not linked
    std::string differed = {};  // for a time: "the clients of east used east"

    [[nodiscard]] bool is_moving() const { return pause_ms != 0; }
    bool operator==(const ActiveSite&) const = default;
};

// What a site tells another one about itself.
struct SiteReport {
    std::string datacenter = {};          // in lower case
    std::vector<std::string> needs = {};  // services for which its clients have only the other site
    std::vector<ActiveSite> choices = {};  // of its exclusive rules
    // By the service of such a rule: the other sites that it knows to have one.
    std::map<std::string, std::vector<std::string>> partners = {};
    // Only if it has such a rule:
    std::vector<std::string> usable = {};  // itself, and the linked sites that it has not drained
    bool has_old_hosts = false;            // They ignore the rule.
    // Always:
    bool follows_splits = false;  // All its hosts know the splits of this site's services.

    bool operator==(const SiteReport&) const = default;
};

// The content of /roster/sites/<name>. The own site has only `is_own`.
struct SiteRecord {
    bool is_own = false;
    SiteState state = SiteState::stale;
    std::int64_t since_ms = 0;  // when it became linked, or was last current; 0: it never was
    std::string why = {};       // it is not linked
    bool is_steady = false;     // it is linked, and has not been stale for 30 seconds
    bool is_draining = false;   // by its own operators
    Ports ports = Ports::untried;
    std::uint32_t round_trip_ms = 0;  // rewritten only after a large change
    std::uint32_t left_out = 0;       // instances that it exports, but that were not stored
    std::string left_out_why = {};    // of one of them
    std::string keeper = {};          // the node that has the link, or had it last
    bool is_compared = false;         // that node has received the site's complete list
    // The site has stored all that was registered here up to this transaction.
    std::int64_t confirmed = 0;
    std::int64_t draining_until_ms = 0;  // by this site's clock; 0: no end is set
    // Services with a rule whose own ports contradict the state: they are lost in a stale site, or
    // not lost in a lost one. Sorted.
    std::vector<std::string> exceptions = {};
    // Some services whose rule prefers the site, though none of their ports has ever accepted.
    std::vector<std::string> untested = {};
    std::string exports = {};               // what this site gives to it, in words
    std::optional<SiteReport> report = {};  // Release 0.4.0 sends none.

    [[nodiscard]] SiteState state_of(std::string_view service) const;
    bool operator==(const SiteRecord&) const = default;
};

// The content of /roster/failover/<service>.
struct FailoverRule {
    std::string service = {};  // a name, "prefix*" or "*", in lower case; from the path
    std::uint16_t min = 1;     // sites are added until so many instances are healthy
    // The sites in their order. The own site is the first, unless it is listed. Empty: all sites,
    // by their round trip.
    std::vector<std::string> to = {};
    // Only an exclusive rule has it. `to` is then that site and this one, which release 0.4.0 reads
    // as an order.
    std::optional<ActiveSite> active = {};

    // Whether the service may be answered with instances of another site.
    [[nodiscard]] bool allows(std::string_view other) const;
    // Whether it must not be answered with those of this site.
    [[nodiscard]] bool bars_home() const {
        return active && (active->is_moving() || to.size() > 1);
    }
    // Whether `to` puts the other site before this one.
    [[nodiscard]] bool prefers(std::string_view other, std::string_view own) const;
    bool operator==(const FailoverRule&) const = default;
};

// clang-format off
constexpr auto fields_of(const ActiveSite*) {
    return std::tuple{
        Field{&ActiveSite::service, {.znode = "service"}},
        Field{&ActiveSite::site, {.znode = "site"}},
        Field{&ActiveSite::at_ms, {.znode = "at"}},
        Field{&ActiveSite::made_in, {.znode = "madeIn"}},
        Field{&ActiveSite::pause_ms, {.znode = "pause"}},
        Field{&ActiveSite::is_forced, {.znode = "forced"}},
        Field{&ActiveSite::differed, {.znode = "differed"}},
    };
}

constexpr auto fields_of(const SiteReport*) {
    return std::tuple{
        Field{&SiteReport::datacenter, {.znode = "datacenter"}},
        Field{&SiteReport::needs, {.znode = "needs"}},
        Field{&SiteReport::choices, {.znode = "choices"}},
        Field{&SiteReport::partners, {.znode = "partners"}},
        Field{&SiteReport::usable, {.znode = "usable"}},
        Field{&SiteReport::has_old_hosts, {.znode = "oldHosts"}},
        Field{&SiteReport::follows_splits, {.znode = "followsSplits"}},
    };
}

constexpr auto fields_of(const SiteRecord*) {
    return std::tuple{
        Field{&SiteRecord::is_own, {.znode = "own"}},
        Field{&SiteRecord::state, {.znode = "state"}},
        Field{&SiteRecord::since_ms, {.znode = "since"}},
        Field{&SiteRecord::why, {.znode = "why"}},
        Field{&SiteRecord::is_steady, {.znode = "steady"}},
        Field{&SiteRecord::is_draining, {.znode = "draining"}},
        Field{&SiteRecord::ports, {.znode = "ports"}},
        Field{&SiteRecord::round_trip_ms, {.znode = "roundTrip"}},
        Field{&SiteRecord::left_out, {.znode = "leftOut"}},
        Field{&SiteRecord::left_out_why, {.znode = "leftOutWhy"}},
        Field{&SiteRecord::keeper, {.znode = "keeper"}},
        Field{&SiteRecord::is_compared, {.znode = "compared"}},
        Field{&SiteRecord::confirmed, {.znode = "confirmed"}},
        Field{&SiteRecord::draining_until_ms, {.znode = "drainingUntil"}},
        Field{&SiteRecord::exceptions, {.znode = "exceptions"}},
        Field{&SiteRecord::untested, {.znode = "untested"}},
        Field{&SiteRecord::exports, {.znode = "exports"}},
        Field{&SiteRecord::report, {.znode = "report"}},
    };
}

constexpr auto fields_of(const FailoverRule*) {
    return std::tuple{
        Field{&FailoverRule::min, {.znode = "min"}},
        Field{&FailoverRule::to, {.znode = "to"}},
        Field{&FailoverRule::active, {.znode = "active"}},
    };
}
// clang-format on

struct Site {
    std::string name;  // in lower case
    SiteRecord record = {};
    std::int32_t version = 0;         // of the record's znode; it fences the keeper's writes
    std::optional<Drain> drain = {};  // by this site's operators: /roster/sites/<name>/drain
    // Of the own site: the transaction that last wrote /roster/sites/<name>/confirm. All linked
    // sites are then asked to confirm it.
    std::int64_t to_confirm = 0;
    // The transaction that last wrote `drain`. An equal drain has a new deadline, which the master
    // must begin.
    std::int64_t drained_at = 0;

    [[nodiscard]] bool is_drained() const { return drain || record.is_draining; }
    bool operator==(const Site&) const = default;
};

struct Sites {
    std::vector<Site> all = {};            // by name, with the own
    std::vector<FailoverRule> rules = {};  // by service

    // These return null if there is none. They ignore case.
    [[nodiscard]] const Site* find(std::string_view name) const;
    // Also by the `datacenter` of another site, unless several have it.
    [[nodiscard]] const Site* find_named(std::string_view name) const;
    [[nodiscard]] const Site* own() const;
    // The rule with the service's name, or else with the longest pattern that covers it.
    [[nodiscard]] const FailoverRule* rule_of(std::string_view service) const;
    [[nodiscard]] bool bars_home(std::string_view service) const;  // see FailoverRule

    bool operator==(const Sites&) const = default;
};

// Names are in lower case.
coord::Fallible check_site_name(std::string_view name);
coord::Fallible check_report(const SiteReport& report);

inline constexpr std::string_view drain_child = "drain";
inline constexpr std::string_view confirm_child = "confirm";
std::string site_path(std::string_view site, std::string_view child = {});
std::string rule_path(std::string_view service);
// Only servers follow these: the ports of the site that have accepted, and who dials it.
std::string ports_path(std::string_view site);
std::string dialler_path(std::string_view site);

std::string encode(const SiteRecord& record);
std::string encode(const FailoverRule& rule);
std::string encode_drain(const Drain& drain);
Parsed<SiteRecord> decode_site(std::string_view json);
Parsed<FailoverRule> decode_rule(std::string_view service, std::string_view json);
Parsed<Drain> decode_drain(std::string_view json);

}  // namespace agent::sites
