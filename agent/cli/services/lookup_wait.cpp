// Tested by: tests/system/units_test.py

#include "agent/cli/services/lookup_wait.hpp"

#include "agent/cli/pause.hpp"
#include "agent/cli/reply.hpp"
#include "coord/base/encoding.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

namespace agent::cli {
namespace {

constexpr std::chrono::seconds unit_lookup_patience{15};
constexpr std::chrono::seconds first_result_patience{3};

// Pauses and returns true, unless `end` has come.
bool pause_before(std::chrono::steady_clock::time_point end) {
    if (std::chrono::steady_clock::now() >= end) return false;
    pause_for(std::chrono::milliseconds(50));
    return true;
}

// Returns the name of the agent's node, encoded for a path.
std::variant<std::string, ApiFailure> ask_own_node(const ApiClient& api) {
    return read_object(api.get("/v1/agent/self"), [](const JsonReader& self) {
        require(self, "Config");
        return read_inner(self, "Config", [](const JsonReader& in) {
            return coord::percent_encode(in.text("NodeName"));
        });
    });
}

// Checks and other programs may decide about tags.
std::vector<std::string> fixed_tags(std::vector<std::string> tags,
                                    const ServiceDefinition& service) {
    if (service.enable_tag_override) return {};
    for (const auto& check : service.checks) std::erase(tags, check.tag);
    return tags;
}

// Without a port or an address in the unit's files, the agent chooses them.
bool is_listed_as(const JsonReader& listed, const ServiceDefinition& service) {
    std::map<std::string, std::string> meta;
    if (const auto* found = listed.find("Meta")) read_value(listed, "Meta", *found, meta);
    return listed.text("Unit") == service.unit && listed.text("Service") == service.name &&
           fixed_tags(read_texts(listed, "Tags"), service) == fixed_tags(service.tags, service) &&
           listed.inner("Weights").number("Passing", 1) == service.weights.passing &&
           meta == service.meta && (service.port == 0 || listed.port("Port") == service.port) &&
           (service.address.empty() || listed.text("Address") == service.address);
}

// Returns what the catalog's entry of this host does not show yet; empty: it shows everything.
std::string find_unlisted(const JsonReader& node,
                          const std::vector<ServiceDefinition>& present,
                          const std::vector<ServiceDefinition>& absent) {
    const auto is_listed = [&node](const ServiceDefinition& service) {
        return read_inner(node, "Services", [&](const JsonReader& all) {
            return read_inner(
                all, service.id, [&](const JsonReader& one) { return is_listed_as(one, service); });
        });
    };
    for (const auto& service : present)
        if (!is_listed(service)) return "lookups do not find " + service.unit + " yet";
    for (const auto& service : absent)
        if (is_listed(service)) return "lookups still find " + service.unit;
    return {};
}

}  // namespace

std::optional<ApiFailure> await_unit_services(const ApiClient& api,
                                              const std::vector<ServiceDefinition>& present,
                                              const std::vector<ServiceDefinition>& absent) {
    if (present.empty() && absent.empty()) return std::nullopt;
    const auto node = ask_own_node(api);
    if (const auto* failure = std::get_if<ApiFailure>(&node)) return *failure;
    const auto end = std::chrono::steady_clock::now() + unit_lookup_patience;
    std::string why;
    do {
        const auto read =
            read_object(api.get("/v1/catalog/node/" + std::get<std::string>(node)),
                        [&](const JsonReader& in) { return find_unlisted(in, present, absent); });
        // An agent that has just started has no catalog, or is not in it.
        const auto* unlisted = std::get_if<std::string>(&read);
        why = unlisted != nullptr ? *unlisted : "this host is not in the catalog yet";
        if (why.empty()) return std::nullopt;
    } while (pause_before(end));
    return ApiFailure{exit_late,
                      why + "; the agent keeps trying, and 'journalctl -u roster' says why"};
}

void await_first_results(const Console& console,
                         const ApiClient& api,
                         std::vector<CheckDefinition> checks,
                         const std::string& machine) {
    std::erase_if(checks, [](const auto& check) { return !is_polled(check.kind); });
    if (checks.empty()) return;
    const auto node = machine.empty() ? ask_own_node(api) : coord::percent_encode(machine);
    if (!std::holds_alternative<std::string>(node)) return;
    // A UDP check of a silent server passes only at its timeout.
    const bool has_udp = std::ranges::count(checks, CheckKind::udp, &CheckDefinition::kind) > 0;
    const auto end = std::chrono::steady_clock::now() + first_result_patience * (has_udp ? 2 : 1);
    std::map<std::string, std::string> critical;  // first lines of the outputs, by id
    const auto take = [&critical](const JsonReader& in) {
        const auto found = critical.find(in.text("CheckID"));
        if (found == critical.end()) return false;
        const auto output = in.text("Output");
        found->second = output.substr(0, output.find('\n'));
        if (in.text("Status") != "critical") critical.erase(found);
        return true;
    };
    const auto has_not_run = [](const auto& one) { return one.second.empty(); };
    do {
        for (const auto& check : checks) critical[check.id].clear();
        const auto reply = api.get("/v1/health/node/" + std::get<std::string>(node));
        if (std::holds_alternative<ApiFailure>(read_objects(reply, take))) return;
    } while (std::ranges::any_of(critical, has_not_run) && pause_before(end));
    for (const auto& [id, output] : critical) {
        auto why = output.empty() ? "it has no result yet" : output;
        if (output.empty() && !machine.empty())
            why += ". Only hosts with checks.external = true run it, and 'roster status' says if "
                   "there are none";
        complain(console, "register", {exit_ok, "warning: check " + id + " is critical: " + why});
    }
}

}  // namespace agent::cli
