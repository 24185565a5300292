#include "agent/consul/event.hpp"

#include "agent/base/model/pattern.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace agent::consul {
namespace {

// An empty pattern matches everything, an invalid one nothing.
bool is_match(const std::string& pattern, const std::string& text) {
    if (pattern.empty()) return true;
    const auto compiled = Pattern::compile(pattern, Pattern::Case::insensitive);
    return compiled.value && compiled.value->is_in(text);
}

}  // namespace

std::string UserEvent::uuid() const {
    const auto low = static_cast<std::uint64_t>(salt);
    auto text = fmt::format("{:016x}{:016x}", low, low ^ static_cast<std::uint64_t>(index));
    for (const std::size_t hyphen : {20U, 16U, 12U, 8U}) text.insert(hyphen, "-");
    return text;
}

std::optional<std::string> find_fault(const UserEvent& event) {
    if (event.name.empty()) return "User event missing name";
    if (event.service_filter.empty() && !event.tag_filter.empty())
        return "Cannot provide tag filter without service filter";
    for (const auto& [what, pattern] : {std::pair("node", event.node_filter),
                                        std::pair("service", event.service_filter),
                                        std::pair("tag", event.tag_filter)}) {
        if (const auto compiled = Pattern::compile(pattern, Pattern::Case::insensitive);
            !compiled.value)
            return fmt::format("Invalid {} filter: {}", what, compiled.error);
    }
    return std::nullopt;
}

bool concerns(const UserEvent& event,
              const std::string& node,
              const std::vector<FilteredService>& services) {
    if (!is_match(event.node_filter, node)) return false;
    if (event.service_filter.empty()) return true;
    return std::any_of(services.begin(), services.end(), [&](const auto& service) {
        return is_match(event.service_filter, service.name) &&
               (event.tag_filter.empty() ||
                std::any_of(service.tags.begin(), service.tags.end(), [&](const auto& tag) {
                    return is_match(event.tag_filter, tag);
                }));
    });
}

}  // namespace agent::consul
