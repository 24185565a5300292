#include "agent/base/net/short_duration.hpp"
#include "agent/cli/cluster/cluster_wait.hpp"
#include "agent/cli/cluster/host_facts.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/pause.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/table.hpp"
#include "coord/base/encoding.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <memory>
#include <strings.h>

namespace agent::cli {
namespace {

using std::chrono_literals::operator""h;

struct MembersOptions {
    std::string http_addr;
    bool json = false;
};

// Serf's numbers, as Consul's API has them.
std::string name_of_status(std::int64_t number) {
    if (number == 1) return "alive";
    if (number == 2) return "leaving";
    if (number == 3) return "left";
    return number == 4 ? "failed" : "unknown";
}

// "draining: new kernel (ends in 1h57m)"; empty if the host is in service.
std::string read_drain(const Console& console, const JsonReader& member) {
    if (!member.has("Drain")) return "";
    return read_inner(member, "Drain", [&](const JsonReader& drain) {
        const auto reason = drain.text("Reason");
        return (drain.flag("Now") ? "maintenance" : "draining") +
               (reason.empty() ? "" : ": " + reason) + format_end(console, drain.number("UntilMs"));
    });
}

Colour colour_of(const std::string& state) {
    if (state == "alive") return Colour::green;
    if (state == "ill") return Colour::yellow;
    return state == "stopped" || state == "revoked" ? Colour::dim : Colour::red;
}

// "check of the node disk: 98 % full", "had web, db"
std::string read_reason(const Console& console, const JsonReader& member) {
    auto reason = member.text("Why");
    if (reason.empty()) reason = read_drain(console, member);
    std::string services;
    for (const auto& name : read_texts(member, "Services"))
        services += (services.empty() ? "" : ", ") + name;
    if (services.empty()) return reason;
    return reason + (reason.empty() ? "had " : "; had ") + services;
}

// An agent of an earlier release knows only Consul's status, and has its version in `build`.
Row row_of_member(const Console& console, const JsonReader& member) {
    auto state = member.text("State");
    if (state.empty() || state == "here") state = name_of_status(member.number("Status"));
    Row row{or_dash(member.text("Name")),
            or_dash(member.text("Addr")),
            paint(console, colour_of(state), state)};
    read_inner(member, "Tags", [&](const JsonReader& tags) {
        row.push_back(or_dash(member.has("Version") ? member.text("Version") : tags.text("build")));
        row.push_back(or_dash(tags.text("dc")));
    });
    row.push_back(format_since(console, member.number("SinceMs")));
    row.push_back(or_dash(read_reason(console, member)));
    return row;
}

// The node's name; empty if the agent cannot say.
std::string find_master(const ApiClient& api) {
    const auto name = read_object(api.get("/v1/roster/master"),
                                  [](const JsonReader& master) { return master.text("Node"); });
    const auto* found = std::get_if<std::string>(&name);
    return found == nullptr ? "" : *found;
}

struct NewAuthority {
    std::vector<std::string> late;  // hosts without a certificate from it
    std::int64_t until_ms = 0;
};

NewAuthority read_new_authority(const JsonReader& in) {
    return {read_texts(in, "Late"), in.number("UntilMs")};
}

// While the cluster replaces its certificate authority, its servers know which hosts are late.
void print_late(const Console& console, const ApiClient& api) {
    const auto read = read_object(api.get("/v1/roster/cluster"), [](const JsonReader& cluster) {
        return read_inner(cluster, "NewAuthority", read_new_authority);
    });
    const auto* authority = std::get_if<NewAuthority>(&read);
    if (authority == nullptr || authority->late.empty()) return;
    std::string names;
    for (const auto& node : authority->late) names += (names.empty() ? "" : ", ") + node;
    const std::chrono::milliseconds left(authority->until_ms - console.clock_ms());
    console.out << "\nThe cluster has a new certificate authority. These hosts have no certificate "
                   "from it yet: "
                << names << ".\nThey get one when their agents run. After "
                << net::short_duration(std::max(std::chrono::ceil<std::chrono::hours>(left), 0h))
                << ", they will have to be invited again.\n";
}

int print_members(const Console& console, const MembersOptions& options) {
    constexpr std::size_t columns_of_the_well = 5;
    const ApiClient api(options.http_addr);
    const auto reply = api.get("/v1/agent/members");
    const bool is_old = warn_if_old(console, "members", reply);
    const auto members = read_objects(
        reply, [&](const JsonReader& member) { return row_of_member(console, member); });
    if (const auto* failure = std::get_if<ApiFailure>(&members))
        return complain(console, "members", *failure);
    if (options.json) print_json(console, reply);
    auto rows = std::get<std::vector<Row>>(members);
    if (rows.empty()) {  // The agent would at least know itself.
        return complain(console,
                        "members",
                        {exit_failed,
                         "the agent has not heard from the coordination core yet: try again, or "
                         "see its log"});
    }
    if (options.json) return exit_ok;
    const auto master = is_old ? "" : find_master(api);  // Only the core knows it.
    for (auto& row : rows)
        if (row.front() == master) row[2] += ", master";
    const bool are_all_well =
        std::all_of(rows.begin(), rows.end(), [](const Row& row) { return row.back() == "-"; });
    std::sort(rows.begin(), rows.end());
    rows.insert(rows.begin(),
                {"NODE", "ADDRESS", "STATUS", "VERSION", "DATACENTER", "SINCE", "WHY"});
    if (are_all_well)
        for (auto& row : rows) row.resize(columns_of_the_well);
    console.out << format_table(rows);
    print_late(console, api);
    return exit_ok;
}

int revoke(const Console& console, const std::string& http_addr, const std::string& node) {
    const auto result = ApiClient(http_addr).send(
        "DELETE", "/v1/roster/cluster/host/" + coord::percent_encode(node));
    if (const auto* failure = std::get_if<ApiFailure>(&result))
        return complain(console, "members revoke", *failure);
    console.out << printable(node) << ": can no longer connect to the cluster\n";
    constexpr int accepted = 202;
    if (std::get<net::HttpReply>(result).status == accepted) {
        console.out
            << "It knew the key that signs the hosts' certificates, so the cluster gets a new "
               "certificate authority:\n"
            << new_authority_follows;
    }
    print_ended_tokens(console, result);
    return exit_ok;
}

// The list is the master's, and follows a moment later. Returns why the node may still be on it, or
// an empty text once it is gone.
std::string await_unlisted(const ApiClient& api, const std::string& node) {
    const auto give_up = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    const auto is_node = [&](const std::string& name) {
        return ::strcasecmp(name.c_str(), node.c_str()) == 0;
    };
    while (std::chrono::steady_clock::now() < give_up) {
        const auto read = read_objects(api.get("/v1/agent/members"),
                                       [](const JsonReader& in) { return in.text("Name"); });
        if (const auto* failure = std::get_if<ApiFailure>(&read))
            return "the list could not be read afterwards: " + failure->message;
        if (std::ranges::none_of(std::get<std::vector<std::string>>(read), is_node)) return {};
        pause_for(std::chrono::milliseconds(200));
    }
    return "the list does not show that yet: see 'roster status'";
}

int forget(const Console& console, const std::string& http_addr, const std::string& node) {
    const ApiClient api(http_addr);
    const auto result =
        api.put("/v1/agent/force-leave/" + coord::percent_encode(node), std::string());
    if (const auto* failure = std::get_if<ApiFailure>(&result))
        return complain(console, "members forget", *failure);
    if (const auto why = await_unlisted(api, node); !why.empty())
        return complain(
            console, "members forget", {exit_late, printable(node) + " was forgotten, but " + why});
    console.out << printable(node) << ": no longer on the list\n";
    return exit_ok;
}

using OnNode = int (*)(const Console&, const std::string& http_addr, const std::string& node);

void add_change(
    CLI::App& members, Choice& choice, const char* name, const char* about, OnNode change) {
    auto* command = members.add_subcommand(name, about);
    const auto node = std::make_shared<std::string>();
    const auto http_addr = std::make_shared<std::string>();
    command->add_option("NODE", *node, "The host's name")->required()->type_name("");
    add_http_addr(*command, *http_addr);
    command->callback([=, &choice] {
        choice.command = [=, &console = choice.console] {
            return change(console, *http_addr, *node);
        };
    });
}

}  // namespace

void add_members_command(CLI::App& app, Choice& choice) {
    auto* command =
        app.add_subcommand("members", "List the hosts of the cluster, including lost hosts");
    command->footer(
        R"(Examples:
  roster members                  List all hosts
  roster members host2            Show the load, memory and disks of host2)");
    const auto options = std::make_shared<MembersOptions>();
    command->add_flag("--json", options->json, "Print the agent's reply as JSON");
    add_http_addr(*command, options->http_addr);
    command->require_subcommand(0, 1);
    add_change(*command,
               choice,
               "revoke",
               "Revoke the certificate of a host that has joined, and disconnect it",
               revoke);
    add_change(*command,
               choice,
               "forget",
               "Remove a lost or stopped host from the list, if it will not come back",
               forget);
    const auto node = std::make_shared<std::string>();
    const auto load = std::make_shared<bool>();
    command->add_option("NODE", *node, "Show the load, memory, disks and clock of this host")
        ->type_name("");
    command->add_flag("--load", *load, "Show the load, memory, disks and clock of all hosts");
    command->callback([command, options, node, load, &choice] {
        if (!command->get_subcommands().empty()) return;
        choice.command = [options, node, load, &console = choice.console] {
            if (*load || !node->empty())
                return print_host_facts(console, options->http_addr, *node, options->json);
            return print_members(console, *options);
        };
    });
}

}  // namespace agent::cli
