#pragma once
// The conditions that an output sets for a service's instances.
//
// Thread:  any; a value.

#include "agent/base/config/config_fwd.hpp"
#include "agent/discovery/catalog/abroad.hpp"
#include "agent/discovery/catalog/instance_view.hpp"

#include <string>
#include <vector>

namespace agent::verdict {

struct Question {
    Health worst = Health::warning;      // the worst accepted health; critical: accepts everything
    std::vector<std::string> tags = {};  // an instance must have all of them
    bool minds_meta = false;             // dns-priority and dns-none-healthy count
    // Instances of this zone come before others of the same priority, as long as enough of them
    // are healthy. Empty: no zone is preferred.
    std::string zone = {};
    unsigned zone_healthy_percent_min = 50;
    catalog::Where where = {};  // Zones count only while no other site is in the answer.
    std::vector<std::string> ignored_checks = {};  // by id, as prepared queries name them
    bool minds_silence = true;                     // false: the instances of silent hosts stay
};

// Returns the question for a DNS query of a service's plain name, on an agent in `zone`.
Question dns_question(const config::DnsConfig& config, const std::string& zone);

bool has_tags(const catalog::InstanceView& instance, const Question& question);

}  // namespace agent::verdict
