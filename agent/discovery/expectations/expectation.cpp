#include "agent/discovery/expectations/expectation.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "coord/base/path_component.hpp"

namespace agent::expectations {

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
