// Tested by: tests/system/external_checks_test.py
#include "agent/cli/services/external_machine.hpp"

#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/external_check.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/services/lookup_wait.hpp"
#include "coord/base/encoding.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace agent::cli {
namespace {

struct KnownService {
    std::string name;
    std::string address;  // empty: the machine's
    std::uint16_t port = 0;
};

// As the catalog has it.
struct KnownMachine {
    std::optional<NodeRecord> node = {};
    std::map<std::string, KnownService> services = {};  // by id
    std::vector<std::pair<std::string, std::string>> checks =
        {};                   // the id, and that of its service
    bool is_partial = false;  // The token may hide services.
};

KnownMachine read_machine(const JsonReader& in) {
    KnownMachine known;
    known.node = read_inner(in, "Node", [](const JsonReader& of_node) {
        NodeRecord node;
        node.name = of_node.text("Node");
        node.id = of_node.text("ID");
        node.address = of_node.text("Address");
        if (const auto* found = of_node.find("Meta"))
            read_value(of_node, "Meta", *found, node.meta);
        if (const auto* found = of_node.find("TaggedAddresses"))
            read_value(of_node, "TaggedAddresses", *found, node.tagged_addresses);
        return node;
    });
    const auto* services = in.find("Services");
    if (services != nullptr && services->is_object())
        for (const auto& [id, service] : services->get_object()) {
            const JsonReader one(service, in.error());
            known.services[std::string(id)] = {
                one.text("Service"), one.text("Address"), one.port("Port")};
        }
    return known;
}

std::variant<KnownMachine, ApiFailure> ask_for_machine(const ApiClient& api,
                                                       const std::string& node) {
    const auto end_of_path = coord::percent_encode(node) + "?consistent";
    const auto reply = api.get("/v1/catalog/node/" + end_of_path);
    const auto* found = std::get_if<net::HttpReply>(&reply);
    if (found != nullptr && found->body.starts_with("null")) return KnownMachine();
    auto known = read_object(reply, read_machine);
    if (std::holds_alternative<ApiFailure>(known)) return known;
    std::get<KnownMachine>(known).is_partial = !found->find("X-Roster-Hidden").empty();
    auto checks = read_objects(api.get("/v1/health/node/" + end_of_path), [](const JsonReader& in) {
        return std::pair(in.text("CheckID"), in.text("ServiceID"));
    });
    if (const auto* failure = std::get_if<ApiFailure>(&checks)) return *failure;
    const auto& all = std::get<KnownMachine>(known).checks = std::move(std::get<0>(checks));
    if (std::ranges::any_of(all, [](const auto& one) { return one.first == "serfHealth"; }))
        return ApiFailure{exit_failed,
                          node + " has an agent: run this command there, without --node"};
    return known;
}

std::string find_fault_from_afar(const CheckDefinition& check, const std::string& address) {
    if (!runs_from_afar(check) || !check.tag.empty())
        return "a machine without an agent can have only HTTP, TCP, UDP, gRPC and HTTP/2 checks, "
               "without a tag";
    if (net::is_loopback_host(target_host(check)) && !net::is_loopback_host(address))
        return "other hosts run the check " + check.id +
               ", so it must name the machine's address, " + address + ", and not loopback";
    return validate(check);
}

std::string find_fault_from_afar(const MachineRegistration& wanted, const std::string& address) {
    if (address.empty())
        return wanted.node + " is new, so it needs an address: use --address, or give its service "
                             "an address in the file";
    for (const auto& service : wanted.services) {
        if (service.ephemeral || !service.unit.empty())
            return "without an agent, a service can neither be ephemeral nor follow a unit";
        if (service.warm_up.count() > 0) return "without an agent, a service cannot warm up";
        if (auto fault = validate(service); !fault.empty()) return fault;
    }
    for (const auto& check : wanted.checks)
        if (auto fault = find_fault_from_afar(check, address); !fault.empty()) return fault;
    return {};
}

// The machine takes the address of the first service, if all its other services have that too.
NodeRecord choose_machine_node(const MachineRegistration& wanted, const KnownMachine& known) {
    auto node = known.node.value_or(NodeRecord());
    if (node.name.empty()) node.name = wanted.node;
    node.meta[asks_for_checks_key] = "true";
    if (wanted.services.empty() || known.is_partial) return node;
    const auto& address = wanted.services.front().address;
    auto others = known.services;
    for (const auto& service : wanted.services) others.erase(service.id);
    const auto is_there = [&](const auto& other) { return other.second.address == address; };
    if (!address.empty() && std::ranges::all_of(others, is_there) &&
        std::exchange(node.address, address) != address)
        node.tagged_addresses.clear();
    return node;
}

// Returns the ids of the checks that the service has had, and that this registration lacks.
std::vector<std::string> list_former_checks(const KnownMachine& known,
                                            const ServiceDefinition& service) {
    std::vector<std::string> ids;
    for (const auto& [id, service_id] : known.checks)
        if (service_id == service.id &&
            std::ranges::count(service.checks, id, &CheckDefinition::id) == 0)
            ids.push_back(id);
    return ids;
}

std::string find_conflict_on_machine(const MachineRegistration& wanted, const KnownMachine& known) {
    for (const auto& service : wanted.services) {
        const auto found = known.services.find(service.id);
        if (found == known.services.end()) continue;
        const auto& [name, address, port] = found->second;
        if (name != service.name)
            return "on " + wanted.node + ", the id " + service.id + " belongs to the service " +
                   name + ": deregister that first, or use --id";
        const auto& former = address.empty() ? known.node->address : address;
        const bool moves =
            (!service.address.empty() && service.address != former) || service.port != port;
        if (moves && !wanted.replaces_checks && !list_former_checks(known, service).empty())
            return service.id + " would get a new address or port, but keep its old checks: give "
                                "all its checks again, with --replace-checks";
    }
    return {};
}

// Without a service, it has the checks of the node.
std::string encode_machine(const NodeRecord& node,
                           const std::optional<ServiceDefinition>& service,
                           const std::vector<CheckDefinition>& checks) {
    auto body = fields_json(node, &Keys::consul);
    body.erase("Meta");
    body["NodeMeta"] = boost::json::value_from(node.meta);
    if (service) body["Service"] = consul_json(*service);
    auto& list = body["Checks"].emplace_array();
    for (const auto& check : checks)
        if (check.service_id == (service ? service->id : ""))
            list.push_back(fields_json(check, &Keys::consul));
    return boost::json::serialize(body);
}

ApiResult deregister_part(const ApiClient& api,
                          const std::string& node,
                          const char* key,
                          const std::string& id) {
    return api.put("/v1/catalog/deregister",
                   boost::json::serialize(boost::json::object{{"Node", node}, {key, id}}));
}

std::optional<ApiFailure> register_machine_service(const Console& console,
                                                   const ApiClient& api,
                                                   const MachineRegistration& wanted,
                                                   const KnownMachine& known,
                                                   const ServiceDefinition& service) {
    const auto node = choose_machine_node(wanted, known);
    const auto result =
        api.put("/v1/catalog/register", encode_machine(node, service, wanted.checks));
    if (const auto* failure = std::get_if<ApiFailure>(&result)) return *failure;
    print_warning(console, "register", std::get<net::HttpReply>(result));
    for (const auto& id : list_former_checks(known, service)) {
        if (!wanted.replaces_checks) break;
        const auto removed = deregister_part(api, node.name, "CheckID", id);
        if (const auto* failure = std::get_if<ApiFailure>(&removed)) return *failure;
    }
    console.out << printable("registered " + service.name + " (id " + service.id + ") on " +
                             node.name)
                << "\n"
                << std::flush;
    const auto is_for_it = [&](const std::string& id) { return id.empty() || id == service.id; };
    const auto stays = [&](const auto& check) {
        return wanted.replaces_checks ? check.second.empty() : is_for_it(check.second);
    };
    if (std::ranges::none_of(wanted.checks, is_for_it, &CheckDefinition::service_id) &&
        std::ranges::none_of(known.checks, stays))
        complain(console,
                 "register",
                 {exit_ok,
                  "warning: " + service.id +
                      " has no check, so it stays in the answers when the machine dies; add "
                      "--check-tcp or --check-http"});
    return std::nullopt;
}

}  // namespace

int register_machine(const Console& console, const ApiClient& api, MachineRegistration wanted) {
    const auto fail = [&](const ApiFailure& failure) {
        return complain(console, "register", failure);
    };
    for (auto& service : wanted.services) {
        complete(service);
        wanted.checks.insert(wanted.checks.end(), service.checks.begin(), service.checks.end());
    }
    const auto asked = ask_for_machine(api, wanted.node);
    if (const auto* failure = std::get_if<ApiFailure>(&asked)) return fail(*failure);
    const auto& known = std::get<KnownMachine>(asked);
    for (auto& service : wanted.services)
        if (service.address.empty() && known.services.contains(service.id))
            service.address = known.services.at(service.id).address;
    if (auto conflict = find_conflict_on_machine(wanted, known); !conflict.empty())
        return fail({exit_failed, std::move(conflict)});
    const auto node = choose_machine_node(wanted, known);
    if (auto fault = find_fault_from_afar(wanted, node.address); !fault.empty())
        return fail({exit_usage, std::move(fault)});
    if (std::ranges::count(wanted.checks, "", &CheckDefinition::service_id) > 0) {
        const auto result =
            api.put("/v1/catalog/register", encode_machine(node, {}, wanted.checks));
        if (const auto* failure = std::get_if<ApiFailure>(&result)) return fail(*failure);
        print_warning(console, "register", std::get<net::HttpReply>(result));
        console.out << "registered the checks of " << printable(node.name) << "\n";
    }
    for (const auto& service : wanted.services)
        if (auto failure = register_machine_service(console, api, wanted, known, service))
            return fail(*failure);
    await_first_results(console, api, std::move(wanted.checks), node.name);
    return exit_ok;
}

int deregister_machine(const Console& console,
                       const ApiClient& api,
                       const std::string& node,
                       const std::string& id) {
    const auto fail = [&](const ApiFailure& failure) {
        return complain(console, "deregister", failure);
    };
    const auto asked = ask_for_machine(api, node);
    if (const auto* failure = std::get_if<ApiFailure>(&asked)) return fail(*failure);
    const auto& known = std::get<KnownMachine>(asked);
    if (!known.node) return fail({exit_not_found, "there is no machine " + node});
    const bool is_service = id.empty() || known.services.contains(id);
    if (!is_service &&
        std::ranges::none_of(known.checks, [&](const auto& one) { return one.first == id; }))
        return fail({exit_not_found,
                     node + " has no service or check with the id " + id +
                         (known.is_partial ? " that this token is allowed to see" : "")});
    const auto result =
        deregister_part(api, known.node->name, is_service ? "ServiceID" : "CheckID", id);
    if (const auto* failure = std::get_if<ApiFailure>(&result)) return fail(*failure);
    console.out << printable("deregistered " +
                             (id.empty() ? node + " with its services" : id + " on " + node))
                << "\n";
    return exit_ok;
}

}  // namespace agent::cli
