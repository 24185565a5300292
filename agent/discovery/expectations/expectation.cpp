#include "agent/discovery/expectations/expectation.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/path_component.hpp"

namespace agent::expectations {
namespace {

// Whether a user's number would go below a definition's, or end an alarm of others.
bool is_too_low(const Expectation& record, std::uint16_t number, std::string_view by) {
    if (number == 0 && record.belongs_to(by)) return false;
    // Without a number, one instance is expected of a service whose loss would be a problem.
    const bool is_living = record.since_ms != 0 && record.ended_ms == 0;
    const bool is_watched = is_living || record.is_established || !record.sink.empty();
    return number < record.declared.value_or(is_watched ? 1 : 0);
}

}  // namespace

bool names_user(std::string_view by, std::string_view user) {
    return !user.empty() && by.starts_with(coord::percent_encode(user) + "@");
}

std::optional<Expectation>
with_command(Expectation record, std::optional<std::uint16_t> number, const std::string& by) {
    if (by.empty()) {
        record.commanded = number;
        record.commanded_by.clear();
        record.is_commanded_by_right = number.has_value();
        if (!number) record.declared.reset();  // The master restores that of a living definition.
        return record;
    }
    // To raise another's number does not make it one's own, or it could be lowered afterwards.
    if (record.commanded && record.commanded_by != by) {
        const bool has_author = !record.commanded_by.empty() || record.is_commanded_by_right;
        if (number < record.commanded && has_author) return std::nullopt;
        // Except a 0: with its author's rights, the new number would overrule definitions.
        // So would a lowered number without an author.
        if (number && (record.commanded == 0 ? number > 0 : number < record.commanded))
            record.commanded_by = by;
        record.commanded = number;
        return record;
    }
    if (number && is_too_low(record, *number, by)) return std::nullopt;
    if (!number && !record.commanded && record.declared) return std::nullopt;
    record.commanded = number;
    record.commanded_by = number ? by : "";
    return record;
}

std::string explain_kept_number(const Expectation& record,
                                std::uint16_t number,
                                std::uint16_t of_others,
                                std::string_view user,
                                const std::string& right) {
    const auto stays = [](std::uint16_t kept, const std::string& why) {
        return "the expected count stays " + std::to_string(kept) + ", because " + why;
    };
    const auto lack = "; to lower somebody else's count, you need " + right;
    if (record.commanded > number) {
        const bool is_open = user.empty() || names_user(record.commanded_by, user) ||
                             (record.is_final() && !record.is_commanded_by_right);
        return stays(*record.number(),
                     "'roster expect' has set it: change it with that command" +
                         (is_open ? "" : lack));
    }
    if (user.empty() || record.is_final()) return {};
    const bool may_lower = record.is_unclaimed() || record.declared_by == user;
    const auto kept = may_lower ? of_others : std::max(of_others, record.declared.value_or(0));
    return kept > number ? stays(kept, "somebody else has declared it" + lack) : "";
}

std::string expectation_path(std::string_view service) {
    return std::string(expectations_root) + "/" + coord::escape_component(service);
}

std::string encode(const Expectation& expectation) {
    return boost::json::serialize(fields_json(expectation, &Keys::znode));
}

Parsed<Expectation> decode_expectation(std::string_view json) {
    return decode_fields<Expectation>(json);
}

}  // namespace agent::expectations
