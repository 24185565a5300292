// Tested by: tests/system/replaced_servers_test.py
// `roster servers replace`. The agent takes the steps; this asks for them, and shows them.
#include "agent/base/model/record_json.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/console.hpp"
#include "agent/cli/interrupt_notice.hpp"
#include "agent/cli/pause.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cluster/authority/invitation.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "coord/base/encoding.hpp"

#include <CLI/CLI.hpp>
#include <chrono>
#include <memory>
#include <ostream>
#include <set>
#include <string>
#include <utility>
#include <variant>

namespace agent::cli {
namespace {

struct ReplaceOptions {
    std::string http_addr;
    std::string old;
    std::string successor;
    std::string wait = "10m";
};

struct SwapProgress {
    std::string step;
    std::string raft_id;  // of the old server, whose name may become the new one's
};

SwapProgress read_swap(const JsonReader& in) { return {in.text("Step"), in.text("RaftID")}; }

// Only root on the new host can make it a server. Returns the token, which has been printed.
std::variant<std::string, ApiFailure> ask_for_consent(const Console& console,
                                                      const ReplaceOptions& options) {
    const auto reply = ApiClient(options.http_addr)
                           .put("/v1/roster/cluster/invite?server&for=" + options.wait, {});
    auto token = read_object(reply, [](const JsonReader& in) { return in.text("Token"); });
    if (const auto* const text = std::get_if<std::string>(&token)) {
        console.err << "No server is named " << printable(options.successor)
                    << " yet. Run 'roster join' as root on that host, and paste this token:\n";
        console.out << *text << "\n" << std::flush;
    }
    return token;
}

// Returns the exit code. `token` gets the invitation, if one was needed.
int follow_swap(const Console& console, const ReplaceOptions& options, std::string& token) {
    constexpr int unavailable = 503;
    const auto give_up = std::chrono::steady_clock::now() + *net::parse_duration(options.wait);
    const auto path =
        "/v1/roster/servers/replace?new=" + coord::percent_encode(options.successor) + "&old=";
    auto old = coord::percent_encode(options.old);
    std::set<std::string> shown;
    for (; std::chrono::steady_clock::now() < give_up; pause_for(std::chrono::milliseconds(500))) {
        const auto read = read_object(ApiClient(options.http_addr).put(path + old, {}), read_swap);
        if (const auto* const failure = std::get_if<ApiFailure>(&read)) {
            if (failure->status == unavailable) continue;
            return complain(console, "servers replace", *failure);
        }
        const auto& [step, raft_id] = std::get<SwapProgress>(read);
        old = coord::percent_encode(raft_id) + "&repeated";
        if (!shown.insert(step).second) continue;
        if (step == "catches_up") console.err << printable(options.successor) << ": catching up\n";
        if (step == "swaps") console.err << printable(options.old) << ": leaving the cluster\n";
        if (step == "awaits_server") {
            auto invited = ask_for_consent(console, options);
            if (const auto* const failure = std::get_if<ApiFailure>(&invited))
                return complain(console, "servers replace", *failure);
            token = std::get<std::string>(std::move(invited));
        }
        if (step != "done") continue;
        console.out
            << printable(options.old) << ": replaced by " << printable(options.successor)
            << "\nWipe the old server's disk: it has the cluster's data, and the key of its "
               "certificate authority.\nIf you cannot, run 'roster members revoke "
            << printable(raft_id) << "'.\n";
        return exit_ok;
    }
    return complain(console,
                    "servers replace",
                    {exit_late,
                     options.old + " has not been replaced within " + options.wait +
                         ": see 'roster servers', and run the same command again"});
}

int replace_server(const Console& console, const ReplaceOptions& options) {
    const InterruptNotice notice("servers replace",
                                 "the replacement may go on: run the command again to finish it");
    std::string text;
    const int code = follow_swap(console, options, text);
    // The new server may have come in another way. If this fails, the invitation soon expires.
    if (const auto token = authority::parse_token(text); token && code == exit_ok) {
        const auto id = authority::invitation_id(authority::hash_of(token->secret));
        static_cast<void>(
            ApiClient(options.http_addr).send("DELETE", "/v1/roster/cluster/invitations/" + id));
    }
    return code;
}

}  // namespace

void add_server_replacement(CLI::App& servers, Choice& choice) {
    auto* command = servers.add_subcommand(
        "replace", "Let another host take the place of a server, whether or not that is running");
    command->footer(
        R"(Run this command on a server that stays. If NEW is not a server yet, the command
prints a token for 'roster join' on that host, and waits. NEW may be a host of
the cluster: its services stay in the answers. Those of OLD leave them.)");
    const auto options = std::make_shared<ReplaceOptions>();
    command->add_option("OLD", options->old, "The server's name or address")
        ->required()
        ->type_name("");
    command->add_option("NEW", options->successor, "The new server's name or address")
        ->required()
        ->type_name("");
    command->add_option("--wait", options->wait, "How long to wait")
        ->type_name("DURATION")
        ->capture_default_str()
        ->check([](const std::string& text) {
            const auto wait = net::parse_duration(text);
            const bool fits =
                wait && *wait >= std::chrono::seconds(1) && *wait <= std::chrono::days(7);
            return std::string(fits ? "" : "must be a duration from 1s to 7d, such as 10m");
        });
    add_http_addr(*command, options->http_addr);
    command->callback([options, &choice] {
        choice.command = [options, &console = choice.console] {
            return replace_server(console, *options);
        };
    });
}

}  // namespace agent::cli
