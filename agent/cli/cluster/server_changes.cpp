#include "agent/base/model/service.hpp"
#include "agent/base/model/shell_word.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/interrupt_notice.hpp"
#include "agent/cli/pause.hpp"
#include "agent/cli/question.hpp"
#include "agent/cli/reply.hpp"
#include "coord/base/encoding.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace agent::cli {
namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

constexpr std::int64_t missing_max = 256;  // a server that lacks fewer log entries may vote
constexpr auto progress_pause = 200ms;
constexpr auto until_it_asks = 10s;  // an agent that has just started asks for its place
constexpr auto until_elected = 3s;   // an election ends, if a majority runs

struct ChangeOptions {
    std::string http_addr;
    std::string server;  // its node's name, its ID or its address
    bool voter = false;
    bool yes = false;
    std::string wait = "10m";
};

struct ServerChange {
    const char* name;
    const char* about;
    const char* done;
    const char* method;
    const char* path;
};

constexpr ServerChange promotion{"promote",
                                 "Turn a stand-by into a voter, once it has caught up",
                                 "votes now",
                                 "POST",
                                 "/v1/operator/raft/promote"};
constexpr ServerChange demotion{"demote",
                                "Turn a voter into a stand-by",
                                "is a stand-by now",
                                "POST",
                                "/v1/operator/raft/demote"};
constexpr ServerChange removal{"remove",
                               "Remove a server permanently, whether or not it is running",
                               "removed",
                               "DELETE",
                               "/v1/operator/raft/peer"};

bool has_status(const ApiResult& result, int status) {
    const auto* failure = std::get_if<ApiFailure>(&result);
    return failure != nullptr && failure->status == status;
}

struct SentChange {
    ApiResult result;
    bool is_repeated = false;  // an earlier request may have made the change
};

// Sends a change again while the core elects a leader. The leader makes no change twice. A new
// leader refuses a promotion until it has heard from the server, so that is sent again, too.
SentChange send_change(const ChangeOptions& options, const char* method, const std::string& path) {
    const auto give_up = std::chrono::steady_clock::now() + until_elected;
    for (bool is_repeated = false;; is_repeated = true) {
        auto result = ApiClient(options.http_addr).send(method, path);
        const bool may_pass =
            has_status(result, 503) || (has_status(result, 409) && (is_repeated || options.voter));
        if (!may_pass || std::chrono::steady_clock::now() >= give_up)
            return {std::move(result), is_repeated};
        pause_for(progress_pause);
    }
}

// The addresses of a host's name, without a port.
std::vector<std::string> resolve(const std::string& host) {
    boost::asio::io_context io;
    boost::system::error_code ignored;
    std::vector<std::string> addresses;
    for (const auto& found : boost::asio::ip::tcp::resolver(io).resolve(host, "", ignored)) {
        addresses.push_back(found.endpoint().address().to_string());
    }
    return addresses;
}

struct ListedServer {
    std::string node;
    std::string id;
    std::string raft_id;
    std::string address;                  // with its port
    std::optional<std::int64_t> missing;  // log entries; nothing while the leader does not know
    std::string if_removed;               // a warning; empty: the core can spare its vote
};

ListedServer read_listed_server(const JsonReader& in) {
    ListedServer server{in.text("Node"),
                        in.text("ID"),
                        in.text("RaftID"),
                        in.text("Address"),
                        {},
                        in.text("IfRemoved")};
    if (in.has("Behind")) server.missing = in.number("Behind");
    return server;
}

// `list` is "Servers" for those in the cluster, "Waiting" for those that ask to be added.
std::variant<std::vector<ListedServer>, ApiFailure> list_servers(const ApiClient& api,
                                                                 const char* list) {
    return read_object(api.get("/v1/operator/raft/configuration"), [list](const JsonReader& in) {
        return read_list(in, list, read_listed_server);
    });
}

// Finds a listed server by its node, its ID or one of `addresses`. Returns its address with the port, or an
// empty string.
std::string find_address(const ApiClient& api,
                         const char* list,
                         const std::string& server,
                         const std::vector<std::string>& addresses) {
    const auto listed = list_servers(api, list);
    const auto* servers = std::get_if<std::vector<ListedServer>>(&listed);
    if (servers == nullptr) return {};
    for (const auto& one : *servers) {
        const auto place = net::parse_host_port(one.address);
        const bool is_named = fold_case(one.node) == fold_case(server) || one.id == server ||
                              one.raft_id == server || one.address == server;
        const bool is_there =
            place && std::find(addresses.begin(), addresses.end(), place->host) != addresses.end();
        if (is_named || is_there) return one.address;
    }
    return {};
}

bool has_port(const std::string& server) {
    return !net::is_ip_address(server) && server.find(':') != std::string::npos;
}

// The core itself refuses a change that leaves too few connected voters.
bool is_confirmed(const Console& console, const ChangeOptions& options) {
    if (options.yes || !can_ask(console)) return true;
    const ApiClient api(options.http_addr);
    const auto address = has_port(options.server)
                             ? options.server
                             : find_address(api, "Servers", options.server, {options.server});
    const auto listed = list_servers(api, "Servers");
    const auto* servers = std::get_if<std::vector<ListedServer>>(&listed);
    if (servers == nullptr) return true;
    const auto server = std::find_if(
        servers->begin(), servers->end(), [&](const auto& one) { return one.address == address; });
    return server == servers->end() || server->if_removed.empty() ||
           agrees(console, "Without " + options.server + ", " + server->if_removed + ".\nGo on?");
}

int change(const Console& console, const ChangeOptions& options, const ServerChange& what) {
    const auto command = std::string("servers ") + what.name;
    if (&what != &promotion && !is_confirmed(console, options))
        return complain(console, command, {exit_failed, "nothing was changed"});
    const ApiClient api(options.http_addr);
    auto server = options.server;
    const bool looks_up = &what == &removal || net::is_ip_address(server);
    const auto listed_at = looks_up ? find_address(api, "Servers", server, {server}) : "";
    if (net::is_ip_address(server) && !listed_at.empty()) server = listed_at;
    const auto query = (has_port(server) ? "?address=" : "?id=") + coord::percent_encode(server);
    auto [result, is_repeated] = send_change(options, what.method, what.path + query);
    // An earlier request has removed it, and its response was lost with the leader.
    if (&what == &removal && is_repeated && !listed_at.empty() && has_status(result, 404))
        result = api.get("/v1/operator/raft/configuration");
    if (const auto* failure = std::get_if<ApiFailure>(&result))
        return complain(console, command, *failure);
    console.out << options.server << ": " << what.done << "\n";
    const auto advice =
        read_object(result, [](const JsonReader& servers) { return servers.text("Advice"); });
    if (const auto* text = std::get_if<std::string>(&advice)) console.out << printable(*text, "\n");
    return exit_ok;
}

// Waits until the new server has caught up, and shows its progress on a terminal. Returns the exit code.
int wait_for_catch_up(const Console& console, const ChangeOptions& options) {
    const auto word = shell_word(options.server);
    const InterruptNotice notice("servers add",
                                 options.server +
                                     " continues to catch up, as a stand-by\n  follow it: roster "
                                     "servers\n  let it vote: roster servers promote " +
                                     word + "\n  remove it: roster servers remove " + word);
    const auto give_up = std::chrono::steady_clock::now() + *net::parse_duration(options.wait);
    for (;;) {
        const auto listed = list_servers(ApiClient(options.http_addr), "Servers");
        if (const auto* failure = std::get_if<ApiFailure>(&listed))
            return complain(console, "servers add", *failure);
        std::optional<std::int64_t> missing;
        for (const auto& server : std::get<std::vector<ListedServer>>(listed))
            if (server.address == options.server) missing = server.missing;
        if (console.shows_progress) {
            exact(console.err) << "\r" << printable(options.server) << ": "
                               << (missing ? std::to_string(*missing) + " entries behind"
                                           : "not connected yet")
                               << "        " << std::flush;
        }
        const bool is_done = missing && *missing < missing_max;
        const bool is_late = std::chrono::steady_clock::now() >= give_up;
        if (console.shows_progress && (is_done || is_late)) console.err << "\n";
        if (is_done) return exit_ok;
        if (is_late) {
            return complain(console,
                            "servers add",
                            {exit_failed,
                             options.server + " is a stand-by, but has not caught up in " +
                                 options.wait +
                                 ": check that its agent runs. Then 'roster servers promote' lets "
                                 "it vote"});
        }
        pause_for(progress_pause);
    }
}

// The cluster does not know the name of a new server yet, but this host can look up its address.
std::string await_address(const ChangeOptions& options, std::chrono::steady_clock::time_point end) {
    const ApiClient api(options.http_addr);
    const bool waits = net::parse_duration(options.wait)->count() > 0;
    auto address = find_address(api, "Waiting", options.server, {options.server});
    if (!address.empty()) return address;
    const auto addresses = resolve(options.server);
    address = find_address(api, "Waiting", options.server, addresses);
    while (address.empty() && waits && std::chrono::steady_clock::now() < end) {
        pause_for(progress_pause);
        address = find_address(api, "Waiting", options.server, addresses);
    }
    return address;
}

std::string why_not_waiting(const ChangeOptions& options) {
    const auto& name = options.server;
    auto hosts = resolve(name);
    hosts.push_back(name);  // A server may be listed under a host name.
    if (!find_address(ApiClient(options.http_addr), "Servers", name, hosts).empty())
        return "\"" + name + "\" is a server already";
    return "server \"" + name +
           "\" has not asked to be added: start its agent; 'roster servers' lists the servers that "
           "are waiting. If it shows no name for this server, give the address";
}

int add(const Console& console, ChangeOptions options) {
    const bool waits = net::parse_duration(options.wait)->count() > 0;
    const auto give_up = std::chrono::steady_clock::now() + until_it_asks;
    if (!has_port(options.server)) {
        const auto address = await_address(options, give_up);
        if (address.empty())
            return complain(console, "servers add", {exit_not_found, why_not_waiting(options)});
        options.server = address;
    }
    const auto path = "/v1/operator/raft/peer?address=" + coord::percent_encode(options.server);
    auto result = send_change(options, "POST", path).result;
    while (waits && has_status(result, 404) && std::chrono::steady_clock::now() < give_up) {
        pause_for(progress_pause);
        result = send_change(options, "POST", path).result;
    }
    if (const auto* failure = std::get_if<ApiFailure>(&result))
        return complain(console, "servers add", *failure);
    console.out << options.server << ": added as a stand-by\n" << std::flush;
    if (!waits) return exit_ok;
    if (const auto failed = wait_for_catch_up(console, options); failed != exit_ok) return failed;
    console.out << options.server << ": has caught up\n";
    return options.voter ? change(console, options, promotion) : exit_ok;
}

std::shared_ptr<ChangeOptions> options_of(CLI::App& command, const char* what, const char* name) {
    auto options = std::make_shared<ChangeOptions>();
    command.add_option(name, options->server, what)->required()->type_name("");
    add_http_addr(command, options->http_addr);
    return options;
}

void add_add(CLI::App& servers, Choice& choice) {
    auto* command = servers.add_subcommand(
        "add", "Add a server as a stand-by, and wait until it has caught up");
    const auto options = options_of(
        *command, "The server's name or address, as 'roster servers' lists it", "SERVER");
    command->add_flag(
        "--voter", options->voter, "Make the server a voter as soon as it has caught up");
    command->add_option("--wait", options->wait, "How long to wait; 0s does not wait")
        ->type_name("DURATION")
        ->capture_default_str()
        ->check(CLI::Validator(
            [](std::string& text) {
                return net::parse_duration(text) ? std::string() : "must be a duration such as 10m";
            },
            ""));
    command->callback([options, &choice] {
        if (options->voter && net::parse_duration(options->wait)->count() == 0)
            throw CLI::ValidationError("--voter",
                                       "needs --wait: only a server that has caught up can vote");
        choice.command = [options, &console = choice.console] { return add(console, *options); };
    });
}

void add_change(CLI::App& servers, Choice& choice, const ServerChange& what) {
    auto* command = servers.add_subcommand(what.name, what.about);
    const auto options = options_of(
        *command, "The server's name, ID or address, as 'roster servers' lists it", "SERVER");
    if (&what != &promotion)
        command->add_flag("--yes",
                          options->yes,
                          "Do not ask for confirmation, even if the cluster could then not survive "
                          "the loss of a server");
    command->callback([options, &what, &choice] {
        choice.command = [options, &what, &console = choice.console] {
            return change(console, *options, what);
        };
    });
}

void add_finish_upgrade(CLI::App& servers, Choice& choice) {
    auto* command = servers.add_subcommand(
        "finish-upgrade",
        "Finish the upgrade now; after that, you cannot go back to the previous release");
    const auto address = std::make_shared<std::string>();
    add_http_addr(*command, *address);
    command->callback([address, &choice] {
        choice.command = [address, &console = choice.console] {
            const auto result =
                ApiClient(*address).put("/v1/roster/servers/finish-upgrade", std::string());
            const auto* failure = std::get_if<ApiFailure>(&result);
            if (failure != nullptr) return complain(console, "servers finish-upgrade", *failure);
            console.out << "The upgrade is finished.\n";
            return static_cast<int>(exit_ok);
        };
    });
}

}  // namespace

void add_server_changes(CLI::App& servers, Choice& choice) {
    add_add(servers, choice);
    add_finish_upgrade(servers, choice);
    for (const auto* what : {&promotion, &demotion, &removal}) add_change(servers, choice, *what);
}

}  // namespace agent::cli
