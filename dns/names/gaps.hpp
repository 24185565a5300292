#pragma once
// Finds the names for which the table may lack the answer, on an agent that follows only what its
// host asks for.
//
// Fed by:  Following's Coverage.
// Read by: Responder, for each name that it answers; GapFiller.
// Thread:  any; const. Call has() inside a ReadSection.
// Holds:   a service that does not exist is not a gap, so NXDOMAIN needs no other thread.
//          Reverse names and prepared queries always are: the name does not tell their service.

#include "dns/names/answer_table.hpp"
#include "dns/names/grammar.hpp"

#include <optional>
#include <string_view>

namespace agent::following {
class Coverage;
struct Subject;
}  // namespace agent::following

namespace dns {

class Gaps {
public:
    explicit Gaps(const agent::following::Coverage& coverage) : coverage_(coverage) {}

    [[nodiscard]] bool has(const Place& place) const;
    // Returns the subject that fills the gap; nothing for a prepared query.
    static std::optional<agent::following::Subject> subject_of(const Place& place);
    // Whether the name may exist as the parent of names that this agent does not have, such as
    // _primary.service. NXDOMAIN would tell resolvers that there is nothing below it (RFC 8020).
    static bool may_be_parent(const Place& place);

private:
    const agent::following::Coverage& coverage_;
};

}  // namespace dns
