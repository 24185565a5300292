#include "agent/discovery/expectations/expectation.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "coord/base/path_component.hpp"

namespace agent::expectations {

std::optional<Expectation>
with_command(Expectation record, std::optional<std::uint16_t> number, const std::string& by) {
    if (by.empty()) {
        record.commanded = number;
        record.commanded_by.clear();
        if (!number) record.declared.reset();  // The master restores that of a living definition.
        return record;
    }
    // To raise another's number does not make it one's own, or it could be lowered afterwards.
    if (record.commanded && record.commanded_by != by) {
        if (number < record.commanded) return std::nullopt;
        record.commanded = number;
        return record;
    }
    // Without a number, one instance is expected of a service whose loss would be a problem.
    const bool is_living = record.since_ms != 0 && record.ended_ms == 0;
    const bool is_watched = is_living || record.is_established || !record.sink.empty();
    if (number && *number < record.declared.value_or(is_watched ? 1 : 0)) return std::nullopt;
    if (!number && !record.commanded && record.declared) return std::nullopt;
    record.commanded = number;
    record.commanded_by = number ? by : "";
    return record;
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
