#pragma once
// Parses the instances of a service from the API, and compares two such lists.
//
// Fed by:  services and watch, with responses of /v1/health/service.
// Thread:  any; pure functions.
// Fails:   returns nothing for an unexpected response.

#include "agent/base/model/field_reader.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::cli {

struct Instance {
    std::string node;
    std::string id;
    std::string address;  // its own, or its node's
    std::uint16_t port = 0;
    std::string health;  // passing, warning, critical, maintenance, draining
    std::vector<std::string> tags;
    std::map<std::string, std::string> meta;
    // Set only with ?explain, and if the instance is not in every DNS answer: the rule, why it applies, how
    // long its health has been the same, and when its drain ends (0: not by itself).
    std::string rule = {};
    std::string why = {};
    std::int64_t since_ms = 0;
    std::int64_t until_ms = 0;
    std::string site = {};             // only for a service that fails over
    std::optional<double> share = {};  // percent of the new connections, with a split or a warm-up

    bool operator==(const Instance&) const = default;
};

Instance read_instance(const JsonReader& in);
std::optional<std::vector<Instance>> parse_instances(std::string_view json);

struct InstanceChange {
    enum class Kind { added, removed, changed };

    Kind kind{};
    Instance instance;  // as it is now; removed: as it was
    std::string what;   // changed: "critical -> passing", "address"
};

// Removals first, then additions and changes in the order of `after`.
std::vector<InstanceChange> compare(const std::vector<Instance>& before,
                                    const std::vector<Instance>& after);

}  // namespace agent::cli
