// Tested by: tests/system/answers_test.py
#include "agent/discovery/verdict/question.hpp"

#include "agent/base/config/settings/dns.hpp"
#include "agent/discovery/catalog/any_case.hpp"

#include <algorithm>

namespace agent::verdict {

Question dns_question(const config::DnsConfig& config, const std::string& zone) {
    return {.worst = config.only_passing ? Health::passing : Health::warning,
            .minds_meta = true,
            .zone = config.prefer_zone ? zone : "",
            .zone_healthy_percent_min = config.zone_healthy_percent_min,
            .where = {catalog::Scope::plain}};
}

bool has_tags(const catalog::InstanceView& instance, const Question& question) {
    return std::ranges::all_of(question.tags,
                               [&](const auto& tag) { return has_tag(instance, tag); });
}

}  // namespace agent::verdict
