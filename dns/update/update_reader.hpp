#pragma once
// Reads the zone, prerequisites and updates of an UPDATE message (RFC 2136).
//
// Fed by:  Updater, with messages whose signature is valid.
// Read by: UpdateTransaction.
// Thread:  any; pure.
// Holds:   the result is well-formed and inside the zone. These are the checks of RFC 2136 §3.1,
//          §3.2 and §3.4.1 that need no zone data.
// Fails:   returns the rcode of the first failed check, in the order of the RFC.

#include "dns/names/grammar.hpp"
#include "dns/update/update_lease.hpp"
#include "dns/wire/ip_address.hpp"
#include "dns/wire/message.hpp"
#include "dns/wire/query.hpp"

#include <compare>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dns {

// The target of an update. All spellings of a service's name are the same target.
struct UpdateTarget {
    enum class Kind : std::uint8_t {
        service,  // the instances of service `name`
        name,     // a name with its own records; `name` is text, relative to the domain
        pointer,  // the reverse name of `address`; `name` is text, complete
        other,    // a name of the catalog or the configuration, which cannot be changed
    };
    Kind kind = Kind::other;
    std::string name;
    Labels whole;  // lower-case, complete
    IpAddress address = {};
    std::string short_name = {};  // `name` without the datacenter, if it has one

    auto operator<=>(const UpdateTarget&) const = default;
};

// A record of the prerequisite or update section, and its target.
struct UpdateEntry {
    UpdateTarget target;
    Record record;
};

// The record that made an update fail, and the reason, for the log.
struct UpdateFault {
    std::string name;  // escaped
    std::string type;
    std::string_view why;  // empty: no fault
};
UpdateFault fault_of(const Labels& owner, std::uint16_t type, std::string_view why);

struct UpdateRequest {
    std::vector<UpdateEntry> prerequisites;
    std::vector<UpdateEntry> updates;
    std::optional<UpdateLease> lease;  // as requested; none: the rule's lease applies
    UpdateFault fault;                 // set if read() fails
};

inline constexpr std::uint8_t opcode_update = 5;
inline constexpr std::uint16_t class_none = 254;

class UpdateReader {
public:
    // `is_static` recognises the keys of names in the configuration, which updates cannot change.
    UpdateReader(const Grammar& grammar, std::function<bool(const Labels& key)> is_static)
        : grammar_(grammar), is_static_(std::move(is_static)) {}

    // RFC 2136 §3.1: returns FORMERR, NOTAUTH, or REFUSED if the zone accepts no updates.
    [[nodiscard]] Rcode check_zone(const Message& message) const;
    // RFC 2136 §3.2 and §3.4.1, for a message that passed check_zone().
    Rcode read(const Message& message, UpdateRequest& request) const;

private:
    Rcode read_entry(const Record& record, std::string_view zone, UpdateEntry& entry) const;

    const Grammar& grammar_;
    std::function<bool(const Labels& key)> is_static_;
};

}  // namespace dns
