// Tested by: tests/system/bridge_test.py
#include "modules/consul_move/commands/both_sides.hpp"

#include "agent/base/model/bridged_node.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/table.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "coord/base/encoding.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <set>
#include <utility>
#include <vector>

namespace agent::cli::consul_move {
namespace {

using AskSide = std::function<ApiResult(const std::string& path)>;

constexpr std::size_t answered_instances_max = 200'000;
constexpr std::size_t failure_bytes_max = 200;

Origin read_origin(const JsonReader& entry) {
    const auto node = entry.inner("Node");
    const auto source = entry.inner("Service").inner("Meta").text(external_source_key);
    const auto name = node.text("Node");
    if ((name.ends_with(bridged_suffix) && source == bridge::consul_source) ||
        (name.ends_with(bridge::roster_suffix) && node.inner("Meta").has(bridge::bridge_key)))
        return Origin::bridged;
    return node.inner("Meta").has(bridge::copied_from_key) ? Origin::imported : Origin::own;
}

std::map<std::string, std::string> read_details(const JsonReader& service) {
    auto tags = service.get<std::vector<std::string>>("Tags");
    std::ranges::sort(tags);
    std::vector<std::string> meta;
    for (const auto& [key, value] : service.get<sources::Labels>("Meta"))
        if (key != external_source_key) meta.push_back(fmt::format("{}={}", key, value));
    const auto weights = service.inner("Weights");
    return {{"tags", join(tags)},
            {"meta", join(meta)},
            {"weights",
             fmt::format("{}/{}", weights.number("Passing", 1), weights.number("Warning", 1))}};
}

std::pair<ServicePlace, AnsweredInstance> read_answered(const JsonReader& entry) {
    std::string invalid;  // Consul takes any number for a port.
    const auto* found = entry.find("Service");
    const auto service = entry.inner("Service");
    const auto port = found == nullptr ? std::uint16_t{0}
                                       : bridge::read_default_port(JsonReader(*found, invalid));
    const auto node = entry.inner("Node");
    const auto address =
        service.text("Address").empty() ? node.text("Address") : service.text("Address");
    AnsweredInstance one{.node = node.text("Node"),
                         .id = service.text("ID"),
                         .origin = read_origin(entry),
                         .details = read_details(service)};
    if (!service.text("Kind").empty())
        one.obstacle = "it is a part of Consul's mesh, which Roster lacks";
    for (const auto& each : entry.list("Checks")) {
        const JsonReader check(each, entry.error());
        const auto health = parse_health(check.text("Status")).value_or(Health::critical);
        if (health <= one.health) continue;
        const auto output = check.text("Output");
        one.health = health;
        one.failure = valid_utf8(check.text("CheckID") + (output.empty() ? "" : ": " + output),
                                 failure_bytes_max);
    }
    ServicePlace place{fold_case(service.text("Service")), fold_case(address), port};
    return {std::move(place), std::move(one)};
}

std::variant<AnsweredInstances, ApiFailure> ask_for_instances(const AskSide& ask) {
    const auto listed = read_members(ask("/v1/catalog/services?consistent"));
    if (const auto* failure = std::get_if<ApiFailure>(&listed)) return *failure;
    std::set<std::string> asked{std::string(servers_service)};  // Lookups ignore case.
    AnsweredInstances all;
    std::size_t count = 0;
    for (const auto& [name, tags] : std::get<0>(listed)) {
        if (!asked.insert(fold_case(name)).second) continue;
        // With `explain`, which Consul ignores, Roster lists the registered weights.
        const auto path = "/v1/health/service/" + coord::percent_encode(name) + "?explain";
        auto read = read_objects(ask(path), read_answered);
        if (const auto* failure = std::get_if<ApiFailure>(&read)) return *failure;
        count += std::get<0>(read).size();
        if (count > answered_instances_max)
            return ApiFailure{exit_failed, "one side has more than 200,000 instances"};
        for (auto& [place, one] : std::get<0>(read)) all[place].push_back(std::move(one));
    }
    return all;
}

void add_obstacle(AnsweredInstance& one, const bridge::ConsulNodes& nodes) {
    const auto found = nodes.find(fold_case(one.node));
    if (found == nodes.end()) return;
    const auto& node = *found->second;
    if (node.faults.contains(one.id))
        one.obstacle = "the bridge cannot copy it: " + node.faults.at(one.id);
    if (node.is_marked && !node.is_own) {
        one.origin = Origin::own;
        one.obstacle = "the bridge of another Roster cluster has written it";
    }
}

}  // namespace

ApiResult get_whole(const ApiClient& roster, const std::string& path) {
    auto listed = roster.get(path);
    const auto* reply = std::get_if<net::HttpReply>(&listed);
    const std::string hidden(reply == nullptr ? "" : reply->find("X-Roster-Hidden"));
    if (hidden.empty()) return listed;
    return ApiFailure{exit_failed, "in Roster, you lack the right to read all of: " + hidden};
}

std::variant<ConsulAnswers, ApiFailure>
ask_consul(ConsulClient& consul, const ApiClient& roster, bool wants_instances) {
    const auto datacenters = read_names(roster.get("/v1/catalog/datacenters"));
    if (const auto* failure = std::get_if<ApiFailure>(&datacenters)) return *failure;
    const auto& own = std::get<0>(datacenters);
    if (own.empty()) return unexpected_reply("no datacenter");
    const auto nodes = consul.get(bridge::consul_nodes_path);
    if (const auto* failure = std::get_if<ApiFailure>(&nodes)) return *failure;
    auto catalog = bridge::read_consul_nodes(std::get<net::HttpReply>(nodes), own.front());
    if (!catalog.value) return ApiFailure{exit_failed, "Consul: " + catalog.error};
    if (!wants_instances) return ConsulAnswers{std::move(catalog.value->nodes), {}};
    auto instances = ask_for_instances([&](const auto& path) { return consul.get(path); });
    if (const auto* failure = std::get_if<ApiFailure>(&instances)) return *failure;
    ConsulAnswers answers{std::move(catalog.value->nodes), std::move(std::get<0>(instances))};
    for (auto& [place, all] : answers.instances)
        for (auto& one : all) add_obstacle(one, answers.nodes);
    return answers;
}

std::variant<AnsweredInstances, ApiFailure> ask_roster(const ApiClient& roster) {
    return ask_for_instances([&](const auto& path) { return get_whole(roster, path); });
}

std::optional<ApiFailure> check_bridged_consul(const ConsulAnswers& theirs,
                                               const AnsweredInstances& ours) {
    std::set<std::string> copied;  // the nodes
    for (const auto& [place, all] : ours)
        for (const auto& one : all)
            if (one.origin == Origin::bridged) copied.insert(fold_case(one.node));
    const auto is_shared = [&](const auto& node) {
        return node.second->is_own || copied.contains(node.first + std::string(bridged_suffix));
    };
    if (copied.empty() || std::ranges::any_of(theirs.nodes, is_shared)) return std::nullopt;
    return ApiFailure{exit_failed,
                      "this Consul has none of the hosts that the bridge has copied, such as " +
                          *copied.begin() + ": it may be another cluster or datacenter"};
}

}  // namespace agent::cli::consul_move
