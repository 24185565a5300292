#include "agent/base/model/service.hpp"

#include "coord/base/encoding.hpp"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstring>

namespace agent {

namespace {

bool is_letter_or_digit(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

Health worst_of(const auto& record) {
    if (record.drain) return Health::critical;
    auto worst = Health::passing;
    for (const auto& check : record.checks) worst = std::max(worst, check.status.health);
    return worst;
}

}  // namespace

Health aggregate(const InstanceRecord& instance, const NodeRecord* node) {
    const auto own = worst_of(instance);
    return node == nullptr ? own : std::max(own, aggregate(*node));
}

bool is_older_than(const NodeRecord& node, const char* release) {
    return !node.external && !node.version.empty() &&
           ::strverscmp(node.version.c_str(), release) < 0;
}

Health aggregate(const NodeRecord& node) { return worst_of(node); }

Health lasting_health(const std::vector<Check>& checks) {
    auto worst = Health::passing;
    for (const auto& check : checks)
        if (!is_port_just_closed(check)) worst = std::max(worst, check.status.health);
    return worst;
}

std::string fold_case(std::string_view name) {
    std::string folded(name);
    for (char& c : folded)
        if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    return folded;
}

std::string instance_name(std::string_view id, std::string_view node) {
    // The last '@' is the separator. If nodes could contain one, two pairs of id and node could
    // have the same name.
    return escape_component(id) + '@' +
           coord::percent_encode(escape_component(node), [](char c) { return c != '@'; });
}

std::string service_path(std::string_view service) {
    return std::string(services_root) + '/' + escape_component(service);
}

std::string instance_path(std::string_view service, std::string_view id, std::string_view node) {
    return service_path(service) + '/' + instance_name(id, node);
}

std::string node_path(std::string_view node) {
    return std::string(nodes_root) + '/' + escape_component(node);
}

bool is_dns_label(std::string_view name) {
    constexpr std::size_t octets_max = 63;  // RFC 1035 §2.3.4
    if (name.empty() || name.size() > octets_max) return false;
    if (name.front() == '-' || name.back() == '-') return false;
    return std::all_of(
        name.begin(), name.end(), [](char c) { return is_letter_or_digit(c) || c == '-'; });
}

void complete(ServiceDefinition& service) {
    if (service.id.empty())
        service.id =
            service.unit.empty() ? service.name : service.unit.substr(0, service.unit.rfind('.'));
    if (service.weights == Weights{0, 0}) service.weights = {};  // Go writes zeros for "not set".
    std::size_t number = 0;
    for (auto& check : service.checks) {
        ++number;
        check.service_id = service.id;
        if (check.name.empty()) check.name = "Service '" + service.name + "' check";
        if (!check.id.empty()) continue;
        check.id = "service:" + service.id;
        if (service.checks.size() > 1) check.id += ":" + std::to_string(number);
    }
}

}  // namespace agent
