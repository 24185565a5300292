#include "agent/discovery/catalog/ttl.hpp"

#include "agent/base/config/settings/dns.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/meta_settings.hpp"

#include <algorithm>
#include <cstddef>

namespace agent::catalog {

std::chrono::seconds configured_ttl(const ServiceTtls& configured,
                                    const std::string& service,
                                    std::chrono::seconds otherwise) {
    std::size_t longest = 0;
    for (const auto& [pattern, ttl] : configured) {
        if (is_same_name(pattern, service)) return ttl;
        if (pattern.size() <= longest || !covers(pattern, service)) continue;
        longest = pattern.size();
        otherwise = ttl;
    }
    return otherwise;
}

std::chrono::seconds longest_ttl(const config::DnsConfig& config, const ServiceView& service) {
    auto longest = configured_ttl(config.service_ttl, service.name, config.ttl);
    for (const auto& instance : service.instances) {
        if (!instance.has_settings()) continue;
        const auto meta = instance.record.meta();
        const auto own = meta.find(std::string(ttl_key));
        if (own == meta.end()) continue;
        longest = std::max(longest, parse_ttl(own->second).value_or(longest));
    }
    return longest;
}

}  // namespace agent::catalog
