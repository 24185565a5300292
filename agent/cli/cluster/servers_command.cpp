#include "agent/base/net/short_duration.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/table.hpp"

#include <CLI/CLI.hpp>
#include <memory>
#include <utility>

namespace agent::cli {
namespace {

struct ServersOptions {
    std::string http_addr;
    bool json = false;
};

std::string paint_server_status(const Console& console, const JsonReader& server) {
    if (server.text("Role") == "waiting") return paint(console, Colour::green, "to be added");
    if (!server.flag("Connected")) return paint(console, Colour::red, "unreachable");
    if (server.flag("DiskFull")) return paint(console, Colour::red, "disk full");
    return paint(console, Colour::green, "connected");
}

Row row_of_server(const Console& console, const JsonReader& server) {
    return {or_dash(server.text("Node")),
            or_dash(server.text("Address")),
            server.flag("Leader") ? "leader" : or_dash(server.text("Role")),
            paint_server_status(console, server),
            server.has("Behind") ? std::to_string(server.number("Behind")) : "-",
            server.has("Agents") ? std::to_string(server.number("Agents")) : "-",
            or_dash(server.text("ID"))};
}

// Explains until when an older release can be started again on the servers' data.
std::string read_upgrade(const JsonReader& upgrade) {
    std::string text =
        "\nUpgrade: you can still go back to the previous release on these servers.\n";
    std::string names;
    for (const auto& node : read_texts(upgrade, "WaitsFor"))
        names += (names.empty() ? "" : ", ") + node;
    if (!names.empty())
        return text + "These servers lack the new release, or are not connected: " + names + "\n";
    return text + "This option ends in " +
           net::short_duration(std::chrono::seconds(upgrade.number("SecondsLeft"))) +
           ", or now with 'roster servers finish-upgrade'.\n";
}

std::string read_configuration(const Console& console, const JsonReader& in) {
    std::string text;
    if (in.has("State"))
        text = "This server is not a member of a cluster: " + in.text("State") + "\n";
    std::vector<Row> rows{{"NODE", "ADDRESS", "ROLE", "STATUS", "BEHIND", "AGENTS", "ID"}};
    for (const auto* key : {"Servers", "Waiting"}) {
        for (auto& row : read_list(
                 in, key, [&](const JsonReader& server) { return row_of_server(console, server); }))
            rows.push_back(std::move(row));
    }
    if (rows.size() > 1) text += format_table(rows);
    if (const auto advice = in.text("Advice"); !advice.empty())
        text += "\n" + printable(advice, "\n");
    if (in.has("Upgrade")) text += read_inner(in, "Upgrade", read_upgrade);
    return text;
}

int print_servers(const Console& console, const ServersOptions& options) {
    const auto reply = ApiClient(options.http_addr).get("/v1/operator/raft/configuration");
    const auto text = read_object(
        reply, [&](const JsonReader& servers) { return read_configuration(console, servers); });
    if (const auto* failure = std::get_if<ApiFailure>(&text))
        return complain(console, "servers", *failure);
    if (options.json) return print_json(console, reply);
    console.out << std::get<std::string>(text);
    return exit_ok;
}

}  // namespace

void add_servers_command(CLI::App& app, Choice& choice) {
    auto* command = app.add_subcommand(
        "servers", "List, replace, add or remove the servers, which keep the cluster's data");
    command->footer(
        R"(A server is an agent that keeps a copy of the cluster's data. Together, the
servers form the core. A write needs a majority of the voters; a stand-by keeps
a copy, but does not vote.)");
    const auto options = std::make_shared<ServersOptions>();
    command->add_flag("--json", options->json, "Print the agent's reply as JSON");
    add_http_addr(*command, options->http_addr);
    command->require_subcommand(0, 1);
    add_server_changes(*command, choice);
    add_server_replacement(*command, choice);
    command->callback([command, options, &choice] {
        if (!command->get_subcommands().empty()) return;
        choice.command = [options, &console = choice.console] {
            return print_servers(console, *options);
        };
    });
}

}  // namespace agent::cli
