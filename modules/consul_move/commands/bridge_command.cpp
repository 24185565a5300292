// Tested by: tests/system/bridge_test.py
#include "agent/base/model/bridged_node.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/imported_node.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/console.hpp"
#include "agent/cli/programs/core_session.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/table.hpp"
#include "agent/discovery/sources/external_source.hpp"
#include "coord/base/async.hpp"
#include "coord/base/encoding.hpp"
#include "coord/client/client.hpp"
#include "coord/proto/error.hpp"
#include "modules/consul_move/bridge/entries.hpp"
#include "modules/consul_move/commands/both_sides.hpp"
#include "modules/consul_move/commands/cluster_import.hpp"
#include "modules/consul_move/commands/commands.hpp"
#include "modules/consul_move/commands/consul_client.hpp"
#include "modules/consul_move/commands/differences.hpp"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace agent::cli::consul_move {
namespace {

constexpr const char* bridge_remove = "bridge remove";

struct BridgeOptions {
    std::string http_addr;
    ConsulOptions consul;
    bool is_gone = false;
    bool is_forced = false;
};

coord::Task<int> refuse_while_bridged(const Console& console, coord::Client& client) {
    const auto lock = sources::source_lock(sources::bridge_node);
    const auto agents = co_await client.get_children(lock);
    if (agents ? agents->names.empty() : agents.error() == coord::Errc::no_node) co_return exit_ok;
    ApiFailure failure;
    if (agents) {
        const auto first = co_await client.get_data(lock + "/" + agents->names.front());
        failure.message = fmt::format("{} still bridges, and would write it all again: remove "
                                      "[consul] from every agent, and restart them",
                                      first ? first->data : "an agent");
    } else {
        failure.message = "cannot see whether an agent still bridges: " + agents.error().message();
    }
    co_return complain(console, bridge_remove, failure);
}

// Shortens a list for a message.
std::vector<std::string> name_first(std::vector<std::string> all) {
    constexpr std::size_t named_max = 20;
    if (all.size() <= named_max) return all;
    all[named_max] = fmt::format("and {} more", all.size() - named_max);
    all.resize(named_max + 1);
    return all;
}

std::string describe_loss(const std::string& clients, const std::vector<std::string>& copies) {
    std::string text;
    for (const auto& copy : name_first(copies)) text += "\n  " + printable(copy);
    return text.empty() ? "" : clients + " lose these instances:" + text + "\n";
}

// With --force it only warns.
int complain_of_unknown_losses(const Console& console,
                               const ApiFailure& failure,
                               const BridgeOptions& options) {
    const auto text = "cannot tell which clients would lose instances: " + failure.message;
    return complain(console,
                    bridge_remove,
                    options.is_forced ? ApiFailure{exit_ok, "warning: " + text}
                                      : ApiFailure{failure.code, text});
}

// Fails if another cluster may have written Consul's copies. This one cannot tell who needs those.
std::optional<ApiFailure> check_own_copies(const ApiClient& api, const bridge::ConsulNodes& nodes) {
    if (std::ranges::none_of(nodes, [](const auto& one) { return one.second->is_own; }))
        return std::nullopt;
    const auto scopes =
        read_objects(get_whole(api, "/v1/catalog/nodes?consistent"), [](const JsonReader& node) {
            return std::pair(node.text("Node"), node.inner("Meta").text(source_scope_key));
        });
    if (const auto* failure = std::get_if<ApiFailure>(&scopes)) return *failure;
    for (const auto& [name, scope] : std::get<0>(scopes))
        if (name == sources::bridge_node && scope != scope_from_consul) return std::nullopt;
    return ApiFailure{exit_failed,
                      "this cluster has no record of a bridge that writes to Consul, so the copies "
                      "there may belong to another cluster. Only --force removes them from here"};
}

// `theirs` is empty if Consul is gone. A Consul that has only its servers left has no clients.
int refuse_to_hurt(const Console& console,
                   const ApiClient& api,
                   const std::optional<ConsulAnswers>& theirs,
                   const BridgeOptions& options) {
    const auto asked = ask_roster(api);
    if (const auto* failure = std::get_if<ApiFailure>(&asked))
        return complain_of_unknown_losses(console, *failure, options);
    const auto& ours = std::get<AnsweredInstances>(asked);
    if (const auto failure = theirs ? check_bridged_consul(*theirs, ours) : std::nullopt)
        return complain_of_unknown_losses(console, *failure, options);
    if (const auto failure = theirs ? check_own_copies(api, theirs->nodes) : std::nullopt)
        return complain_of_unknown_losses(console, *failure, options);
    auto losses = describe_loss("Roster's clients",
                                list_needed_copies(ours, theirs ? &theirs->instances : nullptr));
    std::vector<std::string> agents;
    if (theirs)
        for (const auto& [key, node] : theirs->nodes)
            if (node->has_living_agent && (!node->is_server || !node->services.empty()))
                agents.push_back(node->host.name);
    if (!agents.empty())
        losses += describe_loss("Consul's clients on " + printable(join(name_first(agents))),
                                list_needed_copies(theirs->instances, &ours));
    if (losses.empty()) return exit_ok;
    console.err << losses;
    if (options.is_forced) return exit_ok;
    return complain(console,
                    bridge_remove,
                    {exit_failed,
                     "nothing was removed: start the bridge again and move these hosts, copy "
                     "external nodes with 'roster import consul --only-nodes', or give --force"});
}

int remove_from_consul(const Console& console,
                       ConsulClient& consul,
                       const bridge::ConsulNodes& nodes) {
    std::size_t removed = 0;
    for (const auto& [key, node] : nodes) {
        if (!node->is_own) continue;
        const auto done =
            consul.put("/v1/catalog/deregister", bridge::deregistration_json(node->host.name, ""));
        if (const auto* failure = std::get_if<ApiFailure>(&done))
            return complain(console, bridge_remove, *failure);
        ++removed;
    }
    console.out << "nodes removed from Consul: " << removed << "\n";
    return exit_ok;
}

// Returns their names. A run that was interrupted may have left instances without their node.
std::variant<std::set<std::string>, ApiFailure> list_copied_nodes(const ApiClient& api) {
    const auto filter = coord::percent_encode("Name == \"Health in Consul\"");
    const auto of_checks =
        read_objects(get_whole(api, "/v1/health/state/any?consistent&filter=" + filter),
                     [](const JsonReader& check) { return check.text("Node"); });
    if (const auto* failure = std::get_if<ApiFailure>(&of_checks)) return *failure;
    std::set<std::string> names;
    for (const auto& name : std::get<0>(of_checks))
        if (name.ends_with(bridged_suffix)) names.insert(name);
    const auto nodes =
        read_objects(get_whole(api, "/v1/catalog/nodes?consistent"), [](const JsonReader& node) {
            return std::pair(node.text("Node"), node.inner("Meta").text(source_node_key));
        });
    if (const auto* failure = std::get_if<ApiFailure>(&nodes)) return *failure;
    for (const auto& [name, source] : std::get<0>(nodes)) {
        if (source == sources::bridge_node)
            names.insert(name);
        else
            names.erase(name);
    }
    return names;
}

int remove_from_roster(const Console& console, const ApiClient& api) {
    const auto read = list_copied_nodes(api);
    if (const auto* failure = std::get_if<ApiFailure>(&read))
        return complain(console, bridge_remove, *failure);
    const auto& copies = std::get<std::set<std::string>>(read);
    std::vector<std::string> names(copies.begin(), copies.end());
    names.emplace_back(sources::bridge_node);  // It comes last: while it exists, `status` warns.
    for (const auto& name : names) {
        const auto done = api.put("/v1/catalog/deregister", bridge::deregistration_json(name, ""));
        if (const auto* failure = std::get_if<ApiFailure>(&done))
            return complain(console, bridge_remove, *failure);
    }
    console.out << "nodes removed from Roster: " << copies.size() << "\n";
    return exit_ok;
}

int remove_bridged(const Console& console, const BridgeOptions& options) {
    const ApiClient api(options.http_addr);
    ConsulClient consul;
    if (const auto failure = options.is_gone ? std::nullopt : consul.open(options.consul, api))
        return complain(console, bridge_remove, *failure);
    auto code = run_in_session(
        console, {bridge_remove, options.http_addr, std::nullopt, {}}, [&](coord::Client& client) {
            return refuse_while_bridged(console, client);
        });
    if (code != exit_ok) return code;
    std::optional<ConsulAnswers> theirs;
    if (!options.is_gone) {
        if (const auto failure = check_token_sees_all(consul))
            return complain(console, bridge_remove, *failure);
        auto asked = ask_consul(consul, api);
        if (const auto* failure = std::get_if<ApiFailure>(&asked)) {
            code = complain_of_unknown_losses(console, *failure, options);
            if (code != exit_ok) return code;
            asked = ask_consul(consul, api, false);
        }
        if (const auto* failure = std::get_if<ApiFailure>(&asked))
            return complain(console, bridge_remove, *failure);
        theirs = std::move(std::get<ConsulAnswers>(asked));
    }
    code = refuse_to_hurt(console, api, theirs, options);
    if (code == exit_ok && theirs) code = remove_from_consul(console, consul, theirs->nodes);
    return code == exit_ok ? remove_from_roster(console, api) : code;
}

}  // namespace

void add_bridge_command(CLI::App& app, Choice& choice) {
    auto* bridge = app.add_subcommand("bridge", "Clean up after the bridge to Consul");
    bridge->require_subcommand(1);
    auto* command =
        bridge->add_subcommand("remove", "Remove the bridge's copies from both Roster and Consul");
    command->footer(
        R"(First remove [consul] from the configuration of every agent, and restart the
agents. You can repeat this command. It refuses to act while clients depend on
a copy, and names those copies. With a URL, CONSUL_HTTP_TOKEN is sent only to
Consul.)");
    const auto options = std::make_shared<BridgeOptions>();
    auto* url =
        command
            ->add_option("url", options->consul.url, "The URL of a Consul agent: http://HOST:PORT")
            ->type_name("URL");
    command
        ->add_flag("--consul-is-gone",
                   options->is_gone,
                   "Clean up only in Roster; use it instead of a URL")
        ->excludes(url);
    command->add_flag("--force", options->is_forced, "Also remove copies that clients depend on");
    add_consul_access(*command, options->consul);
    add_http_addr(*command, options->http_addr);
    command->callback([options, &choice] {
        if (options->consul.url.empty() && !options->is_gone)
            throw CLI::RequiredError("Consul's URL, or --consul-is-gone,");
        choice.command = [options, &choice] { return remove_bridged(choice.console, *options); };
    });
}

}  // namespace agent::cli::consul_move
