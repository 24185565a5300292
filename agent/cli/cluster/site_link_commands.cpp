// Tested by: tests/system/site_links_test.py
#include "agent/cli/cluster/site_link_commands.hpp"

#include "agent/cli/cluster/cluster_wait.hpp"
#include "agent/cli/interrupt_notice.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/table.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "coord/base/encoding.hpp"

#include <CLI/CLI.hpp>
#include <memory>
#include <utility>

namespace agent::cli {
namespace {

struct SiteLinkOptions {
    std::string http_addr;
    std::string name;
    std::vector<std::string> exports;
    std::vector<std::string> addresses;
    bool wan = false;
    bool no_wan = false;
    std::string token;
    std::string site;
};

struct SiteLinkReply {
    std::string name;
    std::string site;
    std::string token;
    std::string exports;
    std::vector<std::string> unmatched;
};

std::variant<SiteLinkReply, ApiFailure> read_site_link(const ApiResult& result) {
    return read_object(result, [](const JsonReader& in) {
        require(in, "Name");
        return SiteLinkReply{in.text("Name"),
                             in.text("Site"),
                             in.text("Token"),
                             in.text("Exports"),
                             read_texts(in, "Unmatched")};
    });
}

std::variant<SiteLinkReply, ApiFailure> order_site_link(const std::string& verb,
                                                        const SiteLinkOptions& options) {
    auto path = "/v1/roster/sites/" + verb + "?wan=" + (options.wan ? "true" : "false");
    if (options.no_wan) path += "&no_wan=true";
    if (!options.name.empty()) path += "&name=" + coord::percent_encode(options.name);
    for (const auto& one : options.exports) path += "&export=" + coord::percent_encode(one);
    for (const auto& one : options.addresses) path += "&address=" + coord::percent_encode(one);
    const ApiClient api(options.http_addr);
    auto result = api.put(path, options.token);
    // A single agent restarts first, to open its port.
    for (AgentStart start; start.is_awaited(result);) result = api.put(path, options.token);
    return read_site_link(result);
}

// Not on standard output, where scripts read the token.
void tell_exports(const Console& console, const SiteLinkReply& reply) {
    console.err << "This site exports " << printable(reply.exports) << ".\n";
    for (const auto& pattern : reply.unmatched)
        console.err << "roster sites: warning: --export " << printable(pattern)
                    << " covers no service of this site now\n";
}

std::string refuse_empty_site(const std::string& name) {
    return name.empty() ? "the name must not be empty" : "";
}

int invite_site(const Console& console, const SiteLinkOptions& options) {
    const auto read = order_site_link("invite", options);
    if (const auto* failure = std::get_if<ApiFailure>(&read))
        return complain(console, "sites invite", *failure);
    const auto& invited = std::get<SiteLinkReply>(read);
    console.out << invited.token << "\n";
    tell_exports(console, invited);
    if (console.shows_progress)
        console.err << "This site is " << invited.name
                    << ". Run 'roster sites join --name NAME' on a server of the other site within "
                       "24 hours, and paste this token there.\n";
    return exit_ok;
}

// The name of a site, a dot, and then a token like that of a host.
bool is_site_token(std::string_view word) {
    return authority::parse_token(word.substr(word.find('.') + 1)).has_value();
}

int join_site(const Console& console, const SiteLinkOptions& given) {
    auto options = given;
    // --export takes all words up to the next option, and so also a token at the end.
    if (options.token.empty() && options.exports.size() > 1 &&
        is_site_token(options.exports.back())) {
        options.token = options.exports.back();
        options.exports.pop_back();
    }
    const auto token = take_token(console, options.token, "sites ");
    if (const auto* failure = std::get_if<ApiFailure>(&token))
        return complain(console, "sites join", *failure);
    options.token = std::get<std::string>(token);
    const InterruptNotice notice(
        "sites join",
        "the link may still be made\n  look: roster sites\n  end it: roster sites remove SITE");
    const auto read = order_site_link("join", options);
    if (const auto* failure = std::get_if<ApiFailure>(&read))
        return complain(console, "sites join", *failure);
    const auto& joined = std::get<SiteLinkReply>(read);
    console.out << "linked this site, " << joined.name << ", to " << joined.site << "\n";
    tell_exports(console, joined);
    return exit_ok;
}

int remove_site(const Console& console, const SiteLinkOptions& options) {
    const auto reply =
        ApiClient(options.http_addr)
            .send("DELETE", "/v1/roster/sites/link/" + coord::percent_encode(options.site));
    if (const auto* failure = std::get_if<ApiFailure>(&reply))
        return complain(console, "sites remove", *failure);
    console.out << "removed the site " << options.site
                << "; it keeps this site's instances until 'roster sites remove' is run there\n";
    return exit_ok;
}

using SiteLinkCommand = int (*)(const Console&, const SiteLinkOptions&);

std::shared_ptr<SiteLinkOptions>
run_site_link(CLI::App& command, Choice& choice, SiteLinkCommand run) {
    auto options = std::make_shared<SiteLinkOptions>();
    add_http_addr(command, options->http_addr);
    command.callback([options, run, &choice] {
        choice.command = [options, run, &console = choice.console] {
            return run(console, *options);
        };
    });
    return options;
}

void add_site_terms(CLI::App& command, SiteLinkOptions& options) {
    command
        .add_option("--name",
                    options.name,
                    "The name of this site (default: its present name, or else its datacenter)")
        ->type_name("NAME")
        ->check(refuse_empty_site);
    command
        .add_option("--export",
                    options.exports,
                    "Share only these services with the other site, such as web 'api-*' (default: "
                    "as in the earlier link, or else all: '*')")
        ->type_name("PATTERN");
    command.add_flag(
        "--wan", options.wan, "Give the other site each host's wan_address instead of its address");
    command.add_flag("--no-wan", options.no_wan, "Undo the --wan of an earlier link")
        ->excludes("--wan");
}

}  // namespace

void add_site_link_commands(CLI::App& sites, Choice& choice) {
    auto* invite = sites.add_subcommand(
        "invite", "Print a token with which another site can link to this site");
    const auto inviting = run_site_link(*invite, choice, invite_site);
    add_site_terms(*invite, *inviting);
    invite
        ->add_option("--address",
                     inviting->addresses,
                     "The addresses at which the other site reaches this site's servers (default: "
                     "this server's address, port 2281)")
        ->type_name("HOST[:PORT]");

    auto* join = sites.add_subcommand("join", "Link this site to the site that has invited it");
    const auto joining = run_site_link(*join, choice, join_site);
    add_site_terms(*join, *joining);
    join->add_option("TOKEN",
                     joining->token,
                     "The token that 'roster sites invite' printed. Leave it out to be asked for "
                     "it, so that other users of this host cannot see it")
        ->type_name("");

    auto* remove =
        sites.add_subcommand("remove", "End the link to a site, and forget its instances");
    const auto removing = run_site_link(*remove, choice, remove_site);
    remove->add_option("site", removing->site, "The site's name")
        ->type_name("SITE")
        ->required()
        ->check(refuse_empty_site);
}

}  // namespace agent::cli
