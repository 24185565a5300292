#pragma once
// The conditions that an output sets for a service's instances.
//
// Thread:  any; a value.

#include "agent/base/config/config_fwd.hpp"
#include "agent/discovery/catalog/abroad.hpp"
#include "agent/discovery/catalog/instance_view.hpp"

#include <cstdint>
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
    bool minds_split = true;                       // A question with tags never minds it.
    // A split or a warm-up gives the heaviest instance this weight. HAProxy divides those of SRV by 256.
    std::uint16_t weight_max = UINT16_MAX;

    [[nodiscard]] bool follows_split() const { return minds_split && tags.empty(); }
};

// Question::weight_max for lists and files. nginx spends memory on each unit of a weight if it hashes.
inline constexpr std::uint16_t listed_weight_max = 1000;

// Returns the question for a DNS query of a service's plain name, on an agent in `zone`.
Question dns_question(const config::DnsConfig& config, const std::string& zone);

bool has_tags(const catalog::InstanceView& instance, const Question& question);

}  // namespace agent::verdict
