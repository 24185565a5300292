// Tested by: tests/system/import_consul_test.py
#include "agent/cli/import/catalog_import.hpp"

#include "agent/cli/import/consul_items.hpp"
#include "coord/base/encoding.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace agent::cli {
namespace {

namespace json = boost::json;

// A node as one side has it.
struct CatalogNode {
    json::value node;                                                  // null: there is none
    json::object services;                                             // by id
    std::map<std::string, std::map<std::string, json::value>> checks;  // by service and id

    // Returns the checks of a service, or of the node for "", whose ids `like` has as well.
    [[nodiscard]] json::array checks_of(const std::string& service, const CatalogNode& like) const {
        json::array out;
        const auto ours = checks.find(service);
        const auto theirs = like.checks.find(service);
        if (ours == checks.end() || theirs == like.checks.end()) return out;
        for (const auto& [id, check] : ours->second)
            if (theirs->second.contains(id)) out.push_back(check);
        return out;
    }
    [[nodiscard]] bool has_agent() const {
        const auto own = checks.find("");
        return own != checks.end() && own->second.contains("serfHealth");
    }
};

struct NodePair {
    std::string name;
    CatalogNode consul;
    CatalogNode roster;
    bool is_settled = false;
};

CatalogNode read_catalog_node(ImportRun& run, Side side, const std::string& name) {
    const auto found = run.read(side, "/v1/catalog/node/" + coord::percent_encode(name));
    CatalogNode out{member_at(found, "Node"), {}, {}};
    if (const auto* services = member_at(found, "Services").if_object()) out.services = *services;
    if (out.node.is_null()) return out;
    for (const auto& check : run.list(side, "/v1/health/node/" + coord::percent_encode(name)))
        out.checks[text_at(check, "ServiceID")][text_at(check, "CheckID")] = check;
    return out;
}

bool is_of_bridge(const json::value& node) {
    const auto* meta = member_at(node, "Meta").if_object();
    return meta != nullptr && std::ranges::any_of(*meta, [](const auto& pair) {
               return pair.key().starts_with("roster-");
           });
}

std::vector<std::string> list_external_nodes(ImportRun& run) {
    const auto nodes = run.list(Side::consul, "/v1/catalog/nodes");
    std::set<std::string> of_agents;
    const auto filter = coord::percent_encode("CheckID == serfHealth");
    for (const auto& check : run.list(Side::consul, "/v1/health/state/any?filter=" + filter))
        if (text_at(check, "CheckID") == "serfHealth") of_agents.insert(text_at(check, "Node"));
    std::vector<std::string> names;
    for (const auto& node : nodes) {
        auto name = text_at(node, "Node");
        if (!of_agents.contains(name) && !is_of_bridge(node)) names.push_back(std::move(name));
    }
    return names;
}

ApiResult register_entry(const ImportRun& run, json::object body, const json::array& checks) {
    auto& written = body["Checks"].emplace_array();
    for (const auto& check : checks)
        written.push_back(pick_members(
            check, {"CheckID", "Name", "Notes", "Status", "Output", "ServiceID", "Definition"}));
    return run.roster.put("/v1/catalog/register", json::serialize(body));
}

bool copy_external_node(ImportRun& run, const NodePair& pair) {
    const auto& [name, consul, roster, is_settled] = pair;
    if (consul.node.is_null()) {
        run.skip(Imported::left_out, name, "it has just left Consul");
        return false;
    }
    if (roster.has_agent()) {
        run.skip(Imported::refused, name, "a Roster agent has this name");
        return false;
    }
    const auto checks = consul.checks_of("", consul);
    ImportItem item{name, node_form(consul.node, checks), std::nullopt};
    if (!roster.node.is_null()) item.present = node_form(roster.node, roster.checks_of("", consul));
    auto body = pick_members(consul.node, {"ID", "Node", "Address", "TaggedAddresses"});
    body["NodeMeta"] = member_at(consul.node, "Meta");
    return run.settle(item, [&] { return register_entry(run, body, checks); });
}

void copy_external_service(ImportRun& run, const NodePair& pair, const std::string& id) {
    const auto& service = pair.consul.services.at(id);
    const auto checks = pair.consul.checks_of(id, pair.consul);
    ImportItem item{id + "@" + pair.name, service_form(service, checks), std::nullopt};
    if (const auto kind = text_at(service, "Kind"); !kind.empty() && kind != "typical")
        return run.skip(Imported::left_out, item.name, "a " + kind + " is part of the mesh");
    const auto* present = pair.roster.services.if_contains(id);
    if (present != nullptr)
        item.present = service_form(*present, pair.roster.checks_of(id, pair.consul));
    if (!pair.is_settled) item.obstacle = "its node is not the same in Roster";
    run.settle(item, [&] {
        // Under another name, it would be a second instance.
        if (present != nullptr && text_at(*present, "Service") != text_at(service, "Service")) {
            const json::object entry{{"Node", pair.name}, {"ServiceID", id}};
            auto removed = run.roster.put("/v1/catalog/deregister", json::serialize(entry));
            if (std::holds_alternative<ApiFailure>(removed)) return removed;
        }
        auto body = pick_members(pair.consul.node, {"Node", "Address"});
        body["SkipNodeUpdate"] = true;
        body["Service"] = service;  // Roster ignores the fields that it lacks.
        return register_entry(run, std::move(body), checks);
    });
}

}  // namespace

void import_external_nodes(ImportRun& run) {
    const auto names = list_external_nodes(run);
    if (run.has_failed()) return;
    run.report.begin("node", "external nodes", names.size());
    std::vector<NodePair> pairs;
    std::size_t services = 0;
    for (const auto& name : names) {
        NodePair pair{name,
                      read_catalog_node(run, Side::consul, name),
                      read_catalog_node(run, Side::roster, name)};
        if (run.forget_wrong_name())
            run.skip(Imported::refused, name, "its name cannot be part of a URL");
        else
            pair.is_settled = copy_external_node(run, pair);
        services += pair.consul.services.size();
        pairs.push_back(std::move(pair));
    }
    if (run.has_failed()) return;
    run.report.end();
    run.report.begin("service", "their services", services);
    for (const auto& pair : pairs)
        for (const auto& service : pair.consul.services)
            copy_external_service(run, pair, service.key());
}

}  // namespace agent::cli
