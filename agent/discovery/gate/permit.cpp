#include "agent/discovery/gate/permit.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"

#include <limits>

namespace agent::gate {

std::string encode(const HostPermits& permits) {
    return boost::json::serialize(fields_json(permits, &Keys::znode));
}

Parsed<HostPermits> decode_permits(std::string_view host, std::string_view json) {
    if (json.size() > permits_bytes_max) return {std::nullopt, "it is too large"};
    auto read = decode_fields<HostPermits>(json);
    if (!read.value) return read;
    auto& held = *read.value;
    if (held.permits.size() > permits_max || held.repairing.size() > permits_max)
        return {std::nullopt, "it has too many permits"};
    held.host = host;
    if (!held.permits.empty()) return read;
    // Release 0.3.0 names only the service.
    for (const auto& service : held.repairing)
        held.permits.push_back({.holder = "repair",
                                .work = Work::repair,
                                .instances = {{service, "", false}},
                                .until_ms = std::numeric_limits<std::int64_t>::max()});
    return read;
}

std::string permits_path(std::string_view host) {
    return std::string(permits_root) + "/" + escape_component(host);
}

std::string describe(const Permit& permit) {
    return permit.why.empty() ? permit.holder : permit.holder + " (" + permit.why + ")";
}

}  // namespace agent::gate
