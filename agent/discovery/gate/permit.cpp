#include "agent/discovery/gate/permit.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"

namespace agent::gate {

std::string encode(const HostPermits& permits) {
    return boost::json::serialize(fields_json(permits, &Keys::znode));
}

Parsed<HostPermits> decode_permits(std::string_view host, std::string_view json) {
    if (json.size() > permits_bytes_max) return {std::nullopt, "it is too large"};
    auto read = decode_fields<HostPermits>(json);
    if (read.value) read.value->host = host;
    return read;
}

std::string permits_path(std::string_view host) {
    return std::string(permits_root) + "/" + escape_component(host);
}

std::string describe(const Permit& permit) {
    return permit.why.empty() ? permit.holder : permit.holder + " (" + permit.why + ")";
}

}  // namespace agent::gate
