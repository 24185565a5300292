#include "agent/base/net/http_client.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/cluster/cluster_wait.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/interrupt_notice.hpp"
#include "agent/cli/question.hpp"
#include "agent/cli/reply.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>

namespace agent::cli {
namespace {

struct JoinOptions {
    std::string http_addr;
    std::string token;
    bool discard = false;
    bool yes = false;
};

// While the core has a leader, the agent does not let a server leave the others. Without one, it
// cannot know whether they still need this server. Returns a warning, or nothing.
std::string read_leaving(const JsonReader& in) {
    const auto leads = read_list(in, "Servers", [](const auto& one) { return one.flag("Leader"); });
    const auto votes = read_list(in, "Servers", [](const auto& one) { return one.flag("Voter"); });
    const auto voters = std::count(votes.begin(), votes.end(), true);
    if (in.has("State") || voters < 2 || std::count(leads.begin(), leads.end(), true) > 0)
        return {};
    return "this host is a server of a core that has no leader, and writes need " +
           std::to_string(voters / 2 + 1) + " of its " + std::to_string(voters) +
           " voters. If this server leaves with its data, the others may never have a majority "
           "again";
}

bool may_leave(const Console& console, const JoinOptions& options) {
    const auto read = read_object(
        ApiClient(options.http_addr).get("/v1/operator/raft/configuration"), read_leaving);
    const auto* warning = std::get_if<std::string>(&read);
    if (warning == nullptr || warning->empty()) return true;
    console.err << "roster join: warning: " << *warning << "\n";
    return options.yes || !can_ask(console) || agrees(console, "Leave it anyway?");
}

int join_cluster(const Console& console, JoinOptions options) {
    const auto token = take_token(console, options.token, "");
    if (const auto* failure = std::get_if<ApiFailure>(&token))
        return complain(console, "join", *failure);
    options.token = std::get<std::string>(token);
    const ApiClient api(options.http_addr);
    const auto known = read_cluster(api.get("/v1/roster/cluster"));
    if (const auto* failure = std::get_if<ApiFailure>(&known))
        return complain(console, "join", *failure);
    if (options.discard && !may_leave(console, options))
        return complain(console, "join", {exit_failed, "nothing was changed"});
    const auto* const query = options.discard ? "?discard" : "";
    const auto result = api.put(std::string("/v1/roster/cluster/join") + query, options.token);
    if (const auto* failure = std::get_if<ApiFailure>(&result))
        return complain(console, "join", *failure);
    constexpr int unchanged = 200;
    if (std::get<net::HttpReply>(result).status == unchanged) {
        const auto& cluster = std::get<ClusterState>(known);
        console.out << "this host belongs to " << cluster.name << " already, as " << cluster.role
                    << " at " << cluster.address << "\n";
        if (!cluster.is_connected)
            console.err << "roster join: warning: this host has no connection to the core: see "
                           "'roster status'\n";
        return exit_ok;
    }
    const InterruptNotice notice("join", "the agent continues to join: see 'roster members'");
    if (const auto joined = await_cluster(api, std::get<ClusterState>(known))) {
        console.out << "joined " << joined->name << " as " << joined->role << " at "
                    << joined->address << "\n";
        return exit_ok;
    }
    return complain(
        console,
        "join",
        {exit_late,
         "the cluster has admitted this host, but it is not connected yet. The agent keeps "
         "trying: see its log for the reason"});
}

}  // namespace

void add_join_command(CLI::App& app, Choice& choice) {
    auto* command = app.add_subcommand("join", "Join this host to the cluster that has invited it");
    command->footer(
        R"(Run 'roster invite' on a server of the cluster first. Then run 'roster join' as
root on this host, and paste the token when it asks for it.)");
    const auto options = std::make_shared<JoinOptions>();
    command
        ->add_option("TOKEN",
                     options->token,
                     "The token that 'roster invite' printed on a server. Leave it out to be asked "
                     "for it, so that other users of this host cannot see it")
        ->type_name("");
    command->add_flag(
        "--discard", options->discard, "Join even if this host loses its own keys and DNS names");
    command->add_flag("--yes",
                      options->yes,
                      "Do not ask for confirmation, even if other servers may need this server");
    add_http_addr(*command, options->http_addr);
    command->callback([options, &choice] {
        choice.command = [options, &console = choice.console] {
            return join_cluster(console, *options);
        };
    });
}

}  // namespace agent::cli
