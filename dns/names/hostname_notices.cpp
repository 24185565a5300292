// Tested by: tests/system/client_habits_test.py
#include "dns/names/hostname_notices.hpp"

#include "coord/base/path_component.hpp"

namespace dns {

void HostnameNotices::update(const std::string& service, const Counts& counts) {
    const bool is_short = counts.short_names > 0;
    const bool is_full = !is_short && counts.full_names > 0;
    short_.list(service, is_short);
    hidden_.list(service, is_full && counts.addresses > 0);
    bare_.list(service, is_full && counts.addresses == 0 && !forwards_);
}

void HostnameNotices::Notice::list(const std::string& service, bool is_listed) {
    if (is_listed ? !services.insert(service).second : services.erase(service) == 0) return;
    if (services.empty()) {
        fault.clear();
        return;
    }
    constexpr std::size_t names_bytes_max = 150;
    std::string names;
    for (const auto& name : services) {
        if (names.size() > names_bytes_max) {
            names += " and others";
            break;
        }
        names += (names.empty() ? "" : ", ") + coord::escape_component(name);
    }
    fault.raise((services.size() == 1 ? "service " : "services ") + names + ": " + why);
}

}  // namespace dns
