#include "agent/discovery/failover/rule_faults.hpp"

#include "agent/base/model/field_json.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace agent::failover {
namespace {

std::string find_pattern_fault(const std::string& service) {
    const auto is_control = [](unsigned char c) { return c < ' ' || c == '\x7f'; };
    if (service.empty() || service.size() > pattern_bytes_max || valid_utf8(service) != service ||
        std::ranges::any_of(service, is_control))
        return fmt::format("The name of a service has 1 to {} bytes of text", pattern_bytes_max);
    if (service.find('*') < service.size() - 1)
        return fmt::format("\"{}\": a star may only stand at the end, as in 'api-*'", service);
    if (service == servers_service)
        return fmt::format("\"{}\" stands for the servers of the core, and never fails over",
                           service);
    return {};
}

std::string find_repetition(const std::vector<std::string>& names) {
    const auto twice = std::ranges::find_if(
        names, [&](const std::string& name) { return std::ranges::count(names, name) > 1; });
    return twice == names.end() ? "" : fmt::format("\"{}\" is named twice", *twice);
}

}  // namespace

std::string find_services_fault(const std::vector<std::string>& services) {
    if (services.empty() || services.size() > services_at_once_max)
        return fmt::format("Name 1 to {} services", services_at_once_max);
    for (const auto& service : services)
        if (auto fault = find_pattern_fault(service); !fault.empty()) return fault;
    return find_repetition(services);
}

std::string find_order_fault(const std::vector<std::string>& to, const sites::Sites& known) {
    for (const auto& site : to) {
        if (known.find(site) == nullptr)
            return fmt::format("Unknown site \"{}\": see 'roster sites'",
                               valid_utf8(site, pattern_bytes_max));
    }
    return find_repetition(to);
}

}  // namespace agent::failover
