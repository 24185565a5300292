#include "agent/base/config/cluster.hpp"
#include "agent/base/model/secret_text.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/cli/cluster/cluster_wait.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/moment.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/table.hpp"
#include "agent/cli/whole_number.hpp"
#include "agent/cluster/authority/credentials.hpp"
#include "agent/cluster/authority/host_token.hpp"
#include "agent/cluster/authority/invitation.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "agent/cluster/authority/shared_secret.hpp"
#include "coord/base/encoding.hpp"

#include <CLI/CLI.hpp>
#include <filesystem>
#include <memory>
#include <system_error>

namespace agent::cli {
namespace {

struct InviteOptions {
    std::string http_addr;
    std::string address;
    bool server = false;
    std::int64_t hosts = 1;
    std::string lasts;  // empty: a day
    std::string id;
    bool json = false;
    std::string secret_file;
    authority::TokenTerms terms;
};

int print_host_token(const Console& console, const InviteOptions& options) {
    std::error_code missing;
    if (may_be_key(options.secret_file) && !std::filesystem::exists(options.secret_file, missing))
        return complain(console,
                        "invite",
                        {exit_failed, "--secret-file needs the path of a file, not its content"});
    const auto secret = authority::read_secret(options.secret_file);
    if (!secret.value) return complain(console, "invite", {exit_failed, secret.error});
    if (!options.address.empty() && !net::is_host(options.address))
        return complain(
            console, "invite", {exit_usage, options.address + " is not a name or an IP address"});
    auto terms = options.terms;
    if (const auto lasts = net::parse_duration(options.lasts))
        terms.until_ms = console.clock_ms() + lasts->count();
    auto token = authority::make_host_token(*secret.value, terms);
    if (!options.address.empty())
        token.address = net::format(net::HostPort{options.address, authority::client_tls_port});
    console.out << format(token) << "\n";
    if (console.shows_progress)
        console.err << "Put this token into cluster.token_file of the hosts. It works once the "
                       "servers have tokens = [\""
                    << terms.name << "\"] in [cluster].\n";
    return exit_ok;
}

int invite(const Console& console, const InviteOptions& options) {
    const ApiClient api(options.http_addr);
    auto path = "/v1/roster/cluster/invite?address=" + coord::percent_encode(options.address);
    if (options.server) path += "&server";
    if (options.terms.is_disposable) path += "&disposable";
    if (options.hosts != 1) path += "&hosts=" + std::to_string(options.hosts);
    if (const auto lasts = net::parse_duration(options.lasts))
        path += "&for=" + net::format_duration(*lasts);
    auto result = api.put(path, {});
    // The first invitation opens the ports for other hosts, so the agent restarts.
    for (AgentStart start; start.is_awaited(result);) result = api.put(path, {});
    const auto token = read_object(result, [](const JsonReader& invitation) {
        require(invitation, "Token");
        return invitation.text("Token");
    });
    if (const auto* failure = std::get_if<ApiFailure>(&token))
        return complain(console, "invite", *failure);
    console.out << std::get<std::string>(token) << "\n";
    if (console.shows_progress)
        console.err << "Run 'roster join' on "
                    << (options.hosts == 1 ? "the new host" : "each new host") << " within "
                    << (options.lasts.empty() ? "24 hours" : options.lasts)
                    << ", and paste this token there.\n";
    return exit_ok;
}

int list_invitations(const Console& console, const InviteOptions& options) {
    const auto read_row = [&console](const JsonReader& in) {
        const auto hosts = in.number("Hosts");
        const auto until_ms = in.number("UntilMs");
        return Row{in.text("ID"),
                   in.text("Role") + (in.flag("Disposable") ? ", disposable" : ""),
                   hosts == 0 ? "-"
                              : std::to_string(in.number("Used")) + " of " + std::to_string(hosts),
                   until_ms == 0 ? "-" : format_moment(until_ms, console.clock_ms()),
                   or_dash(in.text("By"))};
    };
    const auto reply = ApiClient(options.http_addr).get("/v1/roster/cluster/invitations");
    auto read = read_object(
        reply, [&](const JsonReader& in) { return read_list(in, "Invitations", read_row); });
    if (const auto* failure = std::get_if<ApiFailure>(&read))
        return complain(console, "invite list", *failure);
    if (options.json) return print_json(console, reply);
    auto& rows = std::get<std::vector<Row>>(read);
    rows.insert(rows.begin(), {"ID", "ROLE", "USED", "UNTIL", "BY"});
    console.out << (rows.size() == 1 ? "no invitations\n" : format_table(std::move(rows)));
    return exit_ok;
}

int revoke_invitation(const Console& console, const InviteOptions& options) {
    const auto token = authority::parse_token(options.id);
    auto id = token ? authority::invitation_id(authority::hash_of(token->secret)) : options.id;
    if (const auto terms = authority::parse_terms(token ? token->terms : "")) id = terms->name;
    const auto reply =
        ApiClient(options.http_addr)
            .send("DELETE", "/v1/roster/cluster/invitations/" + coord::percent_encode(id));
    if (const auto* failure = std::get_if<ApiFailure>(&reply))
        return complain(console, "invite revoke", *failure);
    console.out << "revoked invitation " << id << "; hosts that have used it stay in the cluster\n";
    return exit_ok;
}

void add_invitation_commands(CLI::App& invite, Choice& choice) {
    auto* list = invite.add_subcommand("list", "List the invitations that have not expired");
    const auto listing = std::make_shared<InviteOptions>();
    list->add_flag("--json", listing->json, "Print the agent's reply as JSON");
    add_http_addr(*list, listing->http_addr);
    list->callback([listing, &choice] {
        choice.command = [listing, &console = choice.console] {
            return list_invitations(console, *listing);
        };
    });

    auto* revoke = invite.add_subcommand(
        "revoke", "Revoke an invitation, so that no more hosts can join with it");
    const auto revoking = std::make_shared<InviteOptions>();
    revoke->add_option("id", revoking->id, "The id that 'roster invite list' shows, or the token")
        ->type_name("ID")
        ->required();
    add_http_addr(*revoke, revoking->http_addr);
    revoke->callback([revoking, &choice] {
        choice.command = [revoking, &console = choice.console] {
            return revoke_invitation(console, *revoking);
        };
    });
}

}  // namespace

void add_invite_command(CLI::App& app, Choice& choice) {
    auto* command =
        app.add_subcommand("invite", "Print a token that lets new hosts join this cluster");
    command->footer(
        R"(Run this command as root on a server. Then run 'roster join' on the new host,
and paste the token. With three servers, the cluster survives the loss of one.

Examples:
  roster invite --server          Invite a host that becomes a server
  roster invite --hosts 20        Invite twenty hosts that are not servers
  roster invite --secret-file secret --disposable
                                  Make a token for an image, on any machine)");
    const auto options = std::make_shared<InviteOptions>();
    command->add_flag("--server",
                      options->server,
                      "Make the new host a server, which keeps a copy of the cluster's data");
    command
        ->add_option("--address",
                     options->address,
                     "The address at which other hosts reach this host (default: the address of "
                     "the default route)")
        ->type_name("IP");
    command
        ->add_option(
            "--hosts", options->hosts, "How many hosts may join with the token (default: 1)")
        ->type_name("N")
        ->transform(whole_number(1, authority::invited_hosts_max));
    command
        ->add_option(
            "--for", options->lasts, "How long the token is valid, such as 2h or 7d (default: 1d)")
        ->type_name("DURATION")
        ->check([](const std::string& text) {
            const auto lasts = net::parse_duration(text);
            if (!lasts) return std::string("must be a duration such as 2h or 7d, a year at most");
            return find_fault(authority::InvitationTerms{.lasts = *lasts});
        });
    command
        ->add_flag("--disposable",
                   options->terms.is_disposable,
                   "Forget these hosts when they are gone, and let new ones take their names")
        ->excludes("--server");
    auto* const in_advance =
        command
            ->add_option(
                "--secret-file",
                options->secret_file,
                "Make the token from the servers' secret, without a cluster. It admits any "
                "number of hosts, and expires only with --for")
            ->type_name("FILE")
            ->excludes("--server")
            ->excludes("--hosts");
    command
        ->add_option("--name",
                     options->terms.name,
                     "The name of that token in the servers' cluster.tokens (default: hosts)")
        ->type_name("NAME")
        ->needs(in_advance)
        ->check([](const std::string& name) {
            return config::is_token_name(name) ? ""
                                               : "must be " + std::string(config::token_name_rule);
        });
    add_http_addr(*command, options->http_addr);
    command->require_subcommand(0, 1);
    add_invitation_commands(*command, choice);
    command->callback([command, options, in_advance, &choice] {
        if (!command->get_subcommands().empty()) return;
        const auto run = in_advance->count() > 0 ? print_host_token : invite;
        choice.command = [options, run, &console = choice.console] {
            return run(console, *options);
        };
    });
}

}  // namespace agent::cli
