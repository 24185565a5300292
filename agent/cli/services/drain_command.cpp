#include "agent/base/model/bridged_node.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/model/shell_word.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/base/net/moment.hpp"
#include "agent/base/net/short_duration.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/interrupt_notice.hpp"
#include "agent/cli/question.hpp"
#include "agent/cli/refused_writes.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/services/drain_request.hpp"
#include "agent/cli/services/drain_wait.hpp"
#include "agent/cli/services/open_connections.hpp"
#include "agent/cli/services/stop_limit.hpp"
#include "agent/cli/services/unit_drop_in.hpp"
#include "agent/cli/table.hpp"
#include "agent/discovery/sources/external_source.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <map>
#include <memory>
#include <optional>
#include <tuple>
#include <unistd.h>

namespace agent::cli {
namespace {

using Clock = std::chrono::steady_clock;

// What an agent answers to `if_safe`. That of an earlier release does not know the parameter.
constexpr int unsafe = 412;
constexpr int invalid = 400;

// "web-1 on h2" or "host h2"
std::string name_of(const DrainedTarget& target) {
    return (target.id.empty() ? "host " : target.id + " on ") + target.node;
}

// The agents time the drain by the cluster's clock, but other times on this host are wrong.
void warn_of_wrong_clock(const Console& console, const DrainedTarget& target) {
    constexpr std::chrono::seconds error_max{5};
    const std::chrono::milliseconds error(console.clock_ms() - target.now_ms);
    if (target.now_ms == 0 || std::chrono::abs(error) < error_max) return;
    console.err << "roster drain: warning: this host's clock is "
                << net::short_duration(
                       std::chrono::round<std::chrono::seconds>(std::chrono::abs(error)))
                << (error.count() > 0 ? " ahead of" : " behind")
                << " the cluster's: correct it. The drain still ends on time\n";
}

// The vote that the core loses while a host is stopped.
struct Vote {
    std::string node = {};
    std::string if_stopped = {};  // empty: nothing
    bool is_needed = false;
};

std::vector<Vote> read_votes(const JsonReader& overview) {
    const auto hosts =
        read_inner(overview, "Hosts", [](const JsonReader& in) { return in.number("All"); });
    if (hosts < 2) return {};
    return read_inner(overview, "Core", [](const JsonReader& core) {
        return read_list(core, "Servers", [](const JsonReader& server) {
            return Vote{
                server.text("Node"), server.text("IfStopped"), !server.text("Needed").empty()};
        });
    });
}

std::string find_node(const DrainOptions& options) {
    if (!options.all) return options.node;
    const auto name =
        read_object(send_in_time(options, "GET", "/v1/agent/self"), [](const JsonReader& self) {
            return read_inner(
                self, "Config", [](const JsonReader& in) { return in.text("NodeName"); });
        });
    const auto* text = std::get_if<std::string>(&name);
    return text == nullptr ? "" : *text;
}

Vote find_vote(const DrainOptions& options) {
    const auto read = read_object(send_in_time(options, "GET", "/v1/roster/overview"), read_votes);
    const auto* votes = std::get_if<std::vector<Vote>>(&read);
    if (votes == nullptr || votes->empty()) return {};
    const auto node = fold_case(find_node(options));
    const auto found = std::find_if(votes->begin(), votes->end(), [&](const Vote& vote) {
        return fold_case(vote.node) == node;
    });
    return found == votes->end() ? Vote() : *found;
}

// A unit that stops may have a terminal, but no user to answer.
bool asks_first(const Console& console, const DrainOptions& options) {
    return !options.yes && !options.end && can_ask(console);
}

// People drain a host before they stop it. The drain itself does not change the core.
bool may_drain_host(const Console& console, const DrainOptions& options) {
    const auto vote = find_vote(options);
    if (vote.if_stopped.empty()) return true;
    const auto loss = "is a server of the core. While it is stopped, " + vote.if_stopped;
    if (!vote.is_needed) {
        console.err << "roster drain: host " << printable(vote.node + " " + loss) << "\n";
        return true;
    }
    console.err << "roster drain: warning: do not stop host "
                << printable(vote.node + " now: it " + loss) << ". See 'roster servers'\n";
    return !asks_first(console, options) || agrees(console, "Drain it anyway?");
}

std::string describe_lasting_drain(const DrainedTarget& target) {
    auto words = "--node " + shell_word(target.node);
    if (!target.id.empty())
        words += (target.id.starts_with('-') ? " -- " : " ") + shell_word(target.id);
    return name_of(target) +
           " stays drained\n  wait again: repeat this command\n  end it: roster undrain " + words;
}

// Only a person at a terminal is held up by the gate. Others get its warning.
std::variant<DrainedTarget, ApiFailure>
begin_drain(const Console& console, const DrainOptions& options, const std::string& path) {
    const auto warn = [&console](const std::string& text) {
        if (!text.empty()) console.err << "roster drain: warning: " << printable(text) << "\n";
    };
    const bool asks = asks_first(console, options);
    auto careful = path;
    add_parameter(careful, "if_safe", asks ? "true" : "");
    auto target = ask_about_target(options, "PUT", careful);
    const auto* failure = std::get_if<ApiFailure>(&target);
    if (failure == nullptr) warn(std::get<DrainedTarget>(target).warning);
    if (failure == nullptr || !asks) return target;
    if (failure->status == unsafe) {
        warn(failure->message);
        if (!agrees(console, "Drain it anyway?"))
            return ApiFailure{exit_failed, "nothing was drained"};
    }
    if (failure->status != unsafe && failure->status != invalid) return target;
    return ask_about_target(options, "PUT", path);
}

// "  no rule of failover: db,mail"
std::string format_unmoved(const JsonReader& in) {
    constexpr std::size_t named_max = 20;
    std::map<std::string, std::vector<std::string>> by_reason;
    for (const auto& [service, why] : read_list(in, "Unmoved", [](const JsonReader& one) {
             return std::pair(one.text("Service"), one.text("Why"));
         }))
        by_reason[why].push_back(service);
    std::string text;
    auto more = in.number("LeftOut");
    for (auto& [why, services] : by_reason) {
        for (; services.size() > named_max; ++more) services.pop_back();
        text += "  " + printable(why + ": " + join(services)) + "\n";
    }
    if (more > 0) text += "  and " + std::to_string(more) + " more\n";
    if (text.empty()) return text;
    return (in.flag("AskSites") ? "These services stay here for this site's own clients:\n"
                                : "These services have no answers now:\n") +
           text;
}

int refuse_site(const Console& console, const DrainOptions& options, const ApiFailure& failure) {
    return complain(console, options.command, explain_site_failure(options.http_addr, failure));
}

// Consul's clients know no rules of failover, so the bridge does not pass on the drain of a site.
bool is_written_to_consul(const DrainOptions& options) {
    const auto path = std::string("/v1/catalog/node/") + sources::bridge_node;
    const auto scope = read_object(send_in_time(options, "GET", path), [](const JsonReader& in) {
        return in.inner("Node").inner("Meta").text(source_scope_key);
    });
    const auto* text = std::get_if<std::string>(&scope);
    return text != nullptr && *text == scope_both_ways;
}

// Unlike that of a host, the drain of a site is refused to scripts too: those whom it hurts are not
// the operator's own clients, and get no answers at all.
ApiResult begin_site_drain(const Console& console, const DrainOptions& options) {
    auto path = drain_path(options);
    add_parameter(path, "reason", options.reason);
    add_parameter(path, "until", options.until);
    auto careful = path;
    add_parameter(careful, "if_safe", "true");
    auto reply = send_in_time(options, "PUT", careful);
    const auto* const failure = std::get_if<ApiFailure>(&reply);
    if (failure == nullptr || (failure->status != unsafe && failure->status != invalid))
        return reply;
    if (failure->status == unsafe) {
        console.err << "roster drain: warning: " << printable(failure->message) << "\n";
        if (!options.yes && !(can_ask(console) && agrees(console, "Drain it anyway?")))
            return ApiFailure{exit_failed, "nothing was drained. --force drains it anyway"};
    }
    return send_in_time(options, "PUT", path);
}

// Another site may have been drained at the same moment.
std::vector<std::string> find_stranded_sites(const DrainOptions& options) {
    const auto read =
        read_object(send_in_time(options, "GET", "/v1/roster/sites"), [](const JsonReader& in) {
            return read_list(in, "Sites", [](const JsonReader& site) {
                const auto needs = read_texts(site, "Needs");
                return needs.empty() ? "" : site.text("Name") + " for " + join(needs);
            });
        });
    auto sites = read.index() == 0 ? std::get<0>(read) : std::vector<std::string>();
    std::erase(sites, "");
    return sites;
}

int drain_site(const Console& console, const DrainOptions& options) {
    const auto read = read_object(begin_site_drain(console, options), [](const JsonReader& in) {
        return std::tuple(read_drained_target(in), in.text("Site"), format_unmoved(in));
    });
    if (const auto* failure = std::get_if<ApiFailure>(&read))
        return refuse_site(console, options, *failure);
    const auto& [target, site, unmoved] = std::get<0>(read);
    const InterruptNotice notice("drain",
                                 "site " + site +
                                     " stays drained\n  wait again: repeat this command\n"
                                     "  end it: roster undrain --site " +
                                     shell_word(site));
    console.out << "draining site " << printable(site) << "\n" << unmoved << std::flush;
    const bool serves_consul = target.asks_sites && is_written_to_consul(options);
    if (serves_consul)
        console.err << "roster drain: warning: Consul's clients still get this site's instances "
                       "through the bridge. Drain an instance or its host before you stop it\n";
    warn_of_wrong_clock(console, target);
    if (net::parse_duration(options.wait) == std::chrono::milliseconds(0)) return exit_ok;
    if (const auto failed = wait_for_clients(console, options, target); failed != exit_ok)
        return failed;
    if (target.asks_sites && target.warning.empty()) {
        if (const auto stranded = find_stranded_sites(options); !stranded.empty())
            return complain(
                console,
                "drain",
                {exit_failed,
                 "this site stays drained, but other sites have meanwhile come to depend on it: " +
                     join(stranded) + ". End the drain with 'roster undrain --site'"});
    }
    console.out << "no more new clients"
                << (!target.asks_sites ? " from this site"
                    : unmoved.empty()  ? ""
                                       : " from other sites")
                << (serves_consul ? ", except those that ask Consul\n" : "\n");
    return exit_ok;
}

int undrain_site(const Console& console, const DrainOptions& options) {
    const auto read =
        read_object(send_in_time(options, "DELETE", drain_path(options)), [](const JsonReader& in) {
            return std::tuple(in.text("Site"), in.flag("WasDrained"), in.flag("DrainsItself"));
        });
    if (const auto* failure = std::get_if<ApiFailure>(&read))
        return refuse_site(console, options, *failure);
    const auto& [site, was_drained, drains_itself] = std::get<0>(read);
    console.out << printable(was_drained ? "undrained site " + site
                                         : "site " + site + " was not drained here")
                << "\n";
    if (drains_itself)
        console.out << "It stays out of service, because its own operators have drained it: run "
                       "'roster undrain --site' there.\n";
    return exit_ok;
}

// For a drain that ends before it has looked at connections.
int end_early(const Console& console, const DrainOptions& options, int code) {
    if (options.close && code == exit_late)
        console.err
            << "roster drain: no connection was closed, because new clients may still come\n";
    return code;
}

// Waits until no new clients come, and then looks at those that are connected.
int wait_until_unused(const Console& console, const DrainOptions& options) {
    const auto begin = Clock::now();
    bool has_lapsed_clients = false;
    if (const auto failed = wait_for_clients(console, options, {}, &has_lapsed_clients);
        failed != exit_ok)
        return end_early(console, options, failed);
    if (options.stopping && !options.connections && !options.close) return exit_ok;
    if (!has_lapsed_clients) console.out << "no more new clients\n" << std::flush;
    auto path = drain_path(options);
    add_parameter(path, "connections", "true");
    OpenConnectionsPlan plan{.ask = [&] { return send_in_time(options, "GET", path); },
                             .http_addr = options.http_addr,
                             .closes = options.close};
    if (options.connections) {
        const auto wait = net::parse_duration(options.wait);
        const auto give_up = wait ? begin + *wait : Clock::now() + drain_wait_default;
        plan.wait_until = options.end ? std::min(give_up, *options.end - asking_pause) : give_up;
    }
    return settle_connections(console, plan);
}

int drain(const Console& console, const DrainOptions& options) {
    if (options.is_site) return drain_site(console, options);
    if (options.stopping) return wait_until_unused(console, options);
    if (options.id.empty() && !may_drain_host(console, options))
        return complain(console, "drain", {exit_failed, "nothing was drained"});
    auto path = drain_path(options);
    add_parameter(path, "reason", options.reason);
    add_parameter(path, "until", options.until);
    add_parameter(path, "now", options.now ? "true" : "");
    const auto target = begin_drain(console, options, path);
    if (const auto* failure = std::get_if<ApiFailure>(&target))
        return end_early(console, options, complain(console, "drain", *failure));
    const InterruptNotice notice("drain", describe_lasting_drain(std::get<DrainedTarget>(target)));
    console.out << "draining " << printable(name_of(std::get<DrainedTarget>(target))) << "\n"
                << std::flush;
    warn_of_wrong_clock(console, std::get<DrainedTarget>(target));
    auto waiting = options;
    waiting.node = std::get<DrainedTarget>(target).node;
    waiting.all = false;
    const auto wait = net::parse_duration(waiting.wait);
    const bool is_hasty = wait ? wait->count() == 0 : options.now;
    if (!is_hasty || options.connections || options.close)
        return wait_until_unused(console, waiting);
    return wait ? exit_ok : wait_until_published(console, waiting);
}

int undrain(const Console& console, const DrainOptions& options) {
    if (options.is_site) return undrain_site(console, options);
    const auto target = ask_about_target(options, "DELETE", drain_path(options));
    if (const auto* failure = std::get_if<ApiFailure>(&target))
        return complain(console, "undrain", *failure);
    const auto& found = std::get<DrainedTarget>(target);
    console.out << "undrained " << printable(name_of(found)) << "\n";
    if (found.is_host_drained)
        console.out << "It stays out of service, because its whole host is drained: run 'roster "
                       "undrain --node "
                    << shell_word(found.node) << "'.\n";
    return exit_ok;
}

using Run = int (*)(const Console&, const DrainOptions&);

// Runs the command for each service that the unit has on the agent's host.
int run_for_unit(const Console& console, const DrainOptions& options, Run run) {
    const auto names = find_unit_names(options.unit);
    const auto services = read_members(send_in_time(options, "GET", "/v1/agent/services"));
    if (const auto* failure = std::get_if<ApiFailure>(&services))
        return complain(console, options.command, *failure);
    std::optional<int> code;
    for (const auto& [id, service] : std::get<0>(services)) {
        std::string error;
        if (std::ranges::count(names, JsonReader(service, error).text("Unit")) == 0) continue;
        auto one = options;
        one.id = id;
        const int result = run(console, one);
        // A change that is late is made, so the other services need it too.
        if (result != exit_ok && (result != exit_late || options.stopping)) return result;
        code = std::max(code.value_or(exit_ok), result);
    }
    if (code || options.stopping) return code.value_or(exit_ok);  // It may have no service left.
    return complain(
        console,
        options.command,
        {exit_not_found,
         names.front() + " has no service on this host. If it is stopped, give the service's id"});
}

int run_for_target(const Console& console, DrainOptions& options, Run run) {
    const auto begin = Clock::now();
    // The PATH of a unit may lack systemctl, or have folders that the unit's user can write.
    // The last folder is that of NixOS.
    if (std::getenv("SERVICE_RESULT") != nullptr && ::geteuid() == 0)
        ::setenv("PATH", "/usr/sbin:/usr/bin:/sbin:/bin:/run/current-system/sw/bin", 1);
    if (const auto limit = find_stop_limit()) options.end = begin + *limit;
    if (options.stopping) renew_stop_commands(console, options.unit, options.end);
    const int code =
        options.unit.empty() ? run(console, options) : run_for_unit(console, options, run);
    // A unit that stops in time has not failed.
    const bool is_over = options.end && Clock::now() + asking_pause >= *options.end;
    return is_over ? exit_ok : code;
}

// A script's variable that is not set must not drain this site instead of another.
bool has_empty_site(const std::vector<std::string>& words) {
    const auto is_empty = [](const auto& flag, const auto& next) {
        return flag == "--site" && next.empty();
    };
    return std::ranges::count(words, "--site=") > 0 ||
           std::ranges::adjacent_find(words, is_empty) != words.end();
}

std::shared_ptr<DrainOptions> add_target(CLI::App& command, Choice& choice, Run run) {
    const auto options = std::make_shared<DrainOptions>();
    options->command = command.get_name();
    auto* id = command
                   .add_option("id",
                               options->id,
                               "The instance's id, which by default is the service's name")
                   ->type_name("ID");
    auto* node = command
                     .add_option("--node",
                                 options->node,
                                 "All instances on HOST; with ID, only that instance there")
                     ->type_name("HOST");
    // A script's variable that is not set must not mean the whole host, or this host.
    for (auto* option : {id, node})
        option->check([](const std::string& text) {
            return std::string(text.empty() ? "must not be empty" : "");
        });
    command.add_flag("--all", options->all, "All instances on the agent's host")
        ->excludes(id)
        ->excludes(node);
    command
        .add_option(
            "--unit", options->unit, "The instances of this systemd unit on the agent's host")
        ->type_name("UNIT")
        ->excludes(id)
        ->excludes(node)
        ->excludes("--all");
    auto* site =
        command
            .add_option(
                "--site",
                options->site,
                "This whole site. With a name: that other site, for the clients of this site")
            ->type_name("[SITE]")
            ->expected(0, 1)
            ->excludes(id)
            ->excludes(node)
            ->excludes("--all")
            ->excludes("--unit");
    add_http_addr(command, options->http_addr);
    command.callback([options, run, site, &choice] {
        options->is_site = site->count() > 0;
        if (options->is_site && has_empty_site(choice.words))
            throw CLI::ValidationError("--site", "the name must not be empty");
        if (options->id.empty() && options->node.empty() && !options->all &&
            options->unit.empty() && !options->is_site)
            throw CLI::RequiredError("ID, --unit, --node, --all or --site");
        choice.command = [options, run, &console = choice.console] {
            return run_for_target(console, *options, run);
        };
    });
    return options;
}

// The agent gets a duration, so that this user's clock and time zone decide.
std::string duration_until(const std::string& text, std::int64_t now_ms) {
    const auto end_ms = net::parse_moment(text, now_ms, net::Tense::future);
    if (!end_ms) throw CLI::ValidationError("must be a time: " + std::string(net::moment_examples));
    if (*end_ms <= now_ms) throw CLI::ValidationError("must be in the future");
    const std::chrono::milliseconds left(*end_ms - now_ms);
    if (left > net::duration_max) throw CLI::ValidationError("must be within ten years");
    return net::short_duration(left);
}

}  // namespace

void add_drain_command(CLI::App& app, Choice& choice) {
    auto* out = app.add_subcommand(
        "drain",
        "Take an instance, host or site out of service, and wait until it gets no new clients");
    out->footer(
        R"(A drained instance keeps running, but gets no new clients until 'roster
undrain'. Choose what to drain with one of ID, --node, --all, --unit and
--site; only ID and --node can be combined. --now, --connections and --close do
not apply to a site.

Examples:
  roster drain web --reason "new release"
  roster drain --node host2 --until 2h)");
    const auto options = add_target(*out, choice, drain);
    out->add_flag("--now",
                  options->now,
                  "Start maintenance: also remove the present clients, and do not wait for them")
        ->excludes("--site");
    out->add_flag("--stopping",
                  options->stopping,
                  "With --unit, for ExecStop=: only wait, because the end of the unit takes its "
                  "instances out of service")
        ->needs("--unit");
    out->add_flag(
           "--connections", options->connections, "Also wait until the open connections have ended")
        ->excludes("--site");
    out->add_flag(
           "--close",
           options->close,
           "After the wait, close the remaining connections; needs root on the instance's host")
        ->excludes("--site");
    add_duration(
        *out,
        "--wait",
        options->wait,
        "How long to wait; 0s does not wait (default: 30s, or until DNS caches have expired)",
        "30s");
    out->add_option("--reason", options->reason, "The reason, which 'roster services' shows")
        ->type_name("TEXT");
    out->add_option(
           "--until", options->until, "End the drain at this time: 2h (from now), 18:00 or a date")
        ->type_name("TIME")
        ->transform([&console = choice.console](const std::string& text) {
            return duration_until(text, console.clock_ms());
        });
    out->add_flag(
        "--force",
        options->yes,
        "Do not ask for confirmation, even if a service or the cluster needs the instance or host");
    out->add_flag("--yes", options->yes, "The same as --force");
    auto* back =
        app.add_subcommand("undrain", "Put a drained instance, host or site back into service");
    back->footer(
        R"(Name the instance, host or site as you did for 'roster drain'.

Examples:
  roster undrain web
  roster undrain --node host2)");
    add_target(*back, choice, undrain);
}

}  // namespace agent::cli
