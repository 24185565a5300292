#pragma once
// The cluster's record of a service: how many instances should serve, and whether it is missed.
//
// Fed by:  `roster expect`, with a number; the master, with all the rest.
// Read by: Picture, through publications; the gate, from the znode.
// Thread:  any; values and pure functions.
// Holds:   only servers write /roster/expected/<service>.
// Fails:   decoding returns an error message for a malformed record.

#include "agent/base/model/fields.hpp"
#include "coord/base/change.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::expectations {

inline constexpr std::string_view expectations_root = "/roster/expected";
inline constexpr std::chrono::hours lost_instances_count_for{1};

// Whether `by`, as in `commanded_by`, names this user, as in `declared_by`. Never for an empty one.
bool names_user(std::string_view by, std::string_view user);

// The content of /roster/expected/<service>.
struct Expectation {
    std::optional<std::uint16_t> commanded = {};  // by `roster expect`
    std::optional<std::uint16_t> declared = {};   // the largest `expect` of its definitions
    std::string declared_on = {};                 // the host of that definition
    std::int64_t since_ms = 0;                    // when its first instance came; 0: none has
    bool is_established = false;                  // it has lived for ten minutes
    std::string host = {};      // of one instance, or of the last; empty: that has no agent
    std::int64_t ended_ms = 0;  // since when it has no instance; 0: it has one
    std::string loss = {};      // how the last one went; empty: it was deregistered
    std::string sink = {};      // while it has no instance: a sink that has its very name
    std::int64_t short_ms = 0;  // since when it has fewer instances than its number; 0: it has not
    std::int64_t lost_ms = 0;   // while it has one instance: when another was lost; 0: none was
    std::string lost_on = {};   // the host of that one
    // Who has set `commanded`: "1000@host1". Empty: somebody who may change all instances of the name.
    std::string commanded_by = {};
    // Who may lower `declared`: "1000", on any host. Empty: the same as above.
    std::string declared_by = {};
    // Somebody other than that user has registered one of its instances, or of its last ones.
    bool is_shared = false;
    // The empty `commanded_by` or `declared_by` is meant. Release 0.4.0 has recorded no authors, and
    // its records look like root's of 0.5.0.
    bool is_commanded_by_right = false;
    bool is_declared_by_right = false;
    // The master clears `lost_ms` when that is over. One of release 0.5.0 leaves it to the readers.
    bool is_loss_timed = false;

    // Whether nobody knows who has declared the number, so that every user's definition may lower it.
    [[nodiscard]] bool is_unclaimed() const {
        return declared && declared_by.empty() && !is_declared_by_right;
    }
    // Whether the number overrules that of the definitions, and those under other spellings.
    [[nodiscard]] bool is_final() const { return commanded && commanded_by.empty(); }
    [[nodiscard]] bool has_zero_of_user() const { return declared == 0 && !declared_by.empty(); }
    // Whether `by` has declared the number, and nobody else relies on the service.
    [[nodiscard]] bool belongs_to(std::string_view by) const {
        return declared && !is_shared && sink.empty() && names_user(by, declared_by);
    }
    // The number in force: so many instances should serve. 0: the service may be gone.
    [[nodiscard]] std::optional<std::uint16_t> number() const {
        if (!commanded) return declared;
        const bool wins = commanded_by.empty() || (commanded == 0 && belongs_to(commanded_by));
        return wins ? commanded : std::max(commanded, declared);
    }
    [[nodiscard]] bool has_recent_loss(std::int64_t now_ms) const {
        const std::chrono::milliseconds age(now_ms - lost_ms);
        return lost_ms != 0 && (is_loss_timed || age < lost_instances_count_for);
    }
    // Without a number, a service has several instances for a while after it has lost all but one.
    [[nodiscard]] std::uint16_t number_for_gate(std::int64_t now_ms) const {
        return number().value_or(has_recent_loss(now_ms) ? 2 : 0);
    }
    // Whether a service without instances is missed.
    [[nodiscard]] bool is_missed() const {
        return number() ? *number() > 0 : !loss.empty() || !sink.empty();
    }
    // Whether that is only a notice.
    [[nodiscard]] bool is_notice() const { return !number() && sink.empty() && !is_established; }

    bool operator==(const Expectation&) const = default;
};

constexpr auto fields_of(const Expectation*) {
    return std::tuple{
        Field{&Expectation::commanded, {.znode = "commanded"}},
        Field{&Expectation::declared, {.znode = "declared"}},
        Field{&Expectation::declared_on, {.znode = "declaredOn"}},
        Field{&Expectation::since_ms, {.znode = "since"}},
        Field{&Expectation::is_established, {.znode = "established"}},
        Field{&Expectation::host, {.znode = "host"}},
        Field{&Expectation::ended_ms, {.znode = "ended"}},
        Field{&Expectation::loss, {.znode = "loss"}},
        Field{&Expectation::sink, {.znode = "sink"}},
        Field{&Expectation::short_ms, {.znode = "short"}},
        Field{&Expectation::lost_ms, {.znode = "lost"}},
        Field{&Expectation::lost_on, {.znode = "lostOn"}},
        Field{&Expectation::commanded_by, {.znode = "commandedBy"}},
        Field{&Expectation::declared_by, {.znode = "declaredBy"}, {.optional = true}},
        Field{&Expectation::is_shared, {.znode = "shared"}, {.optional = true}},
        Field{&Expectation::is_commanded_by_right, {.znode = "commandedByRight"}},
        Field{&Expectation::is_declared_by_right, {.znode = "declaredByRight"}},
        Field{&Expectation::is_loss_timed, {.znode = "lossTimed"}, {.optional = true}},
    };
}

// Returns the record after `roster expect`; no number means --unset. `by` is as `commanded_by`.
// Returns nothing if `by` may not do this, because it would end an alarm that others rely on.
std::optional<Expectation>
with_command(Expectation record, std::optional<std::uint16_t> number, const std::string& by);

// Returns why a definition's `number` does not lower the one in force; empty if it does, or if the
// caller's own definitions decide. `user` is as `declared_by`, and `right` names what such a user
// lacks. `of_others`: the largest number in the definitions of other users.
std::string explain_kept_number(const Expectation& record,
                                std::uint16_t number,
                                std::uint16_t of_others,
                                std::string_view user,
                                const std::string& right);

std::string expectation_path(std::string_view service);
std::string encode(const Expectation& expectation);
Parsed<Expectation> decode_expectation(std::string_view json);

// A record as it stands in the tree.
struct StoredExpectation {
    std::string service;
    Expectation expectation = {};
    std::int32_t version = 0;     // of its znode
    std::int64_t written_at = 0;  // the transaction that wrote it
    std::int64_t written_ms = 0;
};

// The publication: what has changed since the last one. The first has all records.
struct Expectations {
    std::vector<coord::Change<StoredExpectation>> changes;  // by service
};

}  // namespace agent::expectations
