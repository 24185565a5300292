#include "agent/cli/command_line.hpp"

#include "agent/base/config/module_sections.hpp"
#include "agent/base/config/spelling.hpp"
#include "agent/base/host/program_rights.hpp"
#include "agent/base/model/unquoted.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/base/net/url.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/help.hpp"
#include "agent/cli/old_names.hpp"
#include "agent/cli/table.hpp"
#include "agent/cli/version.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdlib>
#include <optional>
#include <sstream>
#include <string_view>
#include <utility>

namespace agent::cli {

// The core's commands, in the order of `roster --help`. A row also declares add_NAME_command(), which
// NAME_command.cpp defines.
// clang-format off
// NOLINTNEXTLINE(cppcoreguidelines-macro-usage): nothing else declares a function in its row
#define ROSTER_COMMANDS(row)  \
    row(look, status)         \
    row(look, services)       \
    row(look, members)        \
    row(look, servers)        \
    row(look, sites)          \
    row(look, journal)        \
    row(look, watch)          \
    row(look, resolve)        \
    row(look, sinks)          \
    row(services, register)   \
    row(services, deregister) \
    row(services, drain)      \
    row(services, split)      \
    row(services, expect)     \
    row(programs, run)        \
    row(programs, kv)         \
    row(cluster, invite)      \
    row(cluster, join)        \
    row(cluster, authority)   \
    row(cluster, snapshot)    \
    row(cluster, recover)     \
    row(host, agent)          \
    row(host, ready)          \
    row(host, reload)         \
    row(host, validate)       \
    row(host, resolver)       \
    row(host, quarantine)     \
    row(host, completion)     \
    row(host, version)        \
    row(hidden, manual)       \
    row(hidden, root_helper)
// clang-format on

// NOLINTNEXTLINE(cppcoreguidelines-macro-usage): see ROSTER_COMMANDS
#define ROSTER_DECLARE(group, name) void add_##name##_command(CLI::App& app, Choice& choice);
ROSTER_COMMANDS(ROSTER_DECLARE)
#undef ROSTER_DECLARE
namespace {

constexpr std::size_t help_columns = 80;
constexpr const char* roster_about =
    "Service discovery and dynamic DNS, with an agent on each host.";

constexpr const char* roster_footer = R"(Exit codes:
  0    Success
  1    The command failed
  2    Wrong usage
  3    No agent can be reached
  4    There is no such service, name or id
  5    files: the version was withdrawn
  6    files: the version is decided, but some hosts stopped answering
  69   lock, elect, share, barrier, queue: the core cannot be reached
       lock, elect: also if no agent can be reached
  75   Not finished within --wait, or a drain is not published yet
  76   lock: the lock was lost while the program ran
  127  run, lock, elect: the program cannot be started
  130  Interrupted; a job, a push or a drain continues

Environment:
  ROSTER_HTTP_ADDR        The agent's address, as with --http-addr
  ROSTER_HTTP_TOKEN       The token for the HTTP API
  ROSTER_HTTP_TOKEN_FILE  A file with that token. Without these two, Roster
                          reads CONSUL_HTTP_TOKEN_FILE, then CONSUL_HTTP_TOKEN
  ROSTER_SECTION_KEY      Any key of roster.toml, such as ROSTER_DNS_LISTEN
  NO_COLOR                Turns colours off

Run 'roster' alone for the first steps, and 'roster COMMAND --help' for the
options of a command.)";

struct CommandRow {
    const char* group;
    std::string_view name;
    void (*add)(CLI::App&, Choice&);
};

// NOLINTNEXTLINE(cppcoreguidelines-macro-usage): see ROSTER_COMMANDS
#define ROSTER_ROW(group, name) CommandRow{HelpGroups::group, #name, add_##name##_command},
constexpr CommandRow commands[] = {ROSTER_COMMANDS(ROSTER_ROW)};
#undef ROSTER_ROW
#undef ROSTER_COMMANDS

void add_commands(CLI::App& app, Choice& choice) {
    const auto add = [&](const auto& command) {
        const auto before = app.get_subcommands({}).size();
        command.add(app, choice);
        const auto all = app.get_subcommands({});
        for (auto i = before; i < all.size(); ++i) all[i]->group(command.group);
    };
    for (const auto& command : commands) {
        add(command);
        for (const auto& of_module : choice.extensions.commands)
            if (of_module.after == command.name) add(of_module);
    }
}

// A command inherits its parent's footer. This replaces such a copy by a pointer to the original.
void shorten_footers(CLI::App& app) {
    for (auto* command : app.get_subcommands({})) {
        shorten_footers(*command);
        if (command->get_footer() == roster_footer)
            command->footer("'roster --help' lists the exit codes.");
        else if (command->get_footer() == app.get_footer())
            command->footer("See also 'roster " + app.get_name() + " --help'.");
    }
}

std::vector<std::string_view> names_of(const CLI::App& app) {
    std::vector<std::string_view> names;
    for (const auto* command : app.get_subcommands({})) names.push_back(command->get_name());
    return names;
}

bool is_known(const CLI::App& app, std::string_view word) {
    const auto names = names_of(app);
    return std::find(names.begin(), names.end(), word) != names.end();
}

// The command that an error message begins with: "roster kv put", or "roster" alone.
std::string speaker(const CLI::App& app) {
    const auto chosen = app.get_subcommands();
    return app.get_name() + (chosen.empty() ? "" : " " + speaker(*chosen.front()));
}

// `: did you mean "--passing"?`, or nothing.
std::string suggest_option(const CLI::App& app, std::string_view word) {
    const auto chosen = app.get_subcommands();
    if (!chosen.empty()) return suggest_option(*chosen.front(), word);
    std::vector<std::string> names;
    for (const auto* option : app.get_options())
        for (const auto& name : option->get_lnames()) names.push_back("--" + name);
    const auto near =
        config::nearest(word.substr(0, word.find_first_of("= ")), {names.begin(), names.end()});
    const bool is_option = word.starts_with("--") && !near.empty();
    return is_option ? ": did you mean \"" + std::string(near) + "\"?" : "";
}

// Only what looks like a command is quoted. Anything else may be a pasted token.
std::string name_unknown_command(const std::string& word, const CLI::App& app) {
    constexpr std::size_t command_bytes_max = 16;
    const auto is_plain = [](char c) { return (c >= 'a' && c <= 'z') || c == '-'; };
    const bool is_shown = word.size() <= command_bytes_max && std::ranges::all_of(word, is_plain);
    return "unknown command" + (is_shown ? " \"" + word + "\"" : "") +
           config::suggestion(word, names_of(app));
}

// For "roster kv show", since kv has no command "show".
std::string complaint_of_command(const CLI::App& app) {
    const auto chosen = app.get_subcommands();
    if (!chosen.empty()) return complaint_of_command(*chosen.front());
    const auto rest = app.remaining();
    if (!rest.empty() && !rest.front().starts_with('-'))
        return name_unknown_command(rest.front(), app);
    if (!rest.empty() && rest.front() == "--dev") return R"(did you mean "agent --dev"?)";
    return "needs a command" + config::suggestion("", names_of(app));
}

// Shortens CLI11's messages. A stray word or the value of an unknown option may be a secret, so it is
// not quoted.
std::string complaint(const CLI::App& app,
                      const std::vector<std::string>& words,
                      const CLI::ParseError& wrong) {
    std::string text = wrong.what();
    if (text == "A subcommand is required") return complaint_of_command(app);
    if (dynamic_cast<const CLI::ArgumentMismatch*>(&wrong) != nullptr && text.ends_with(" missing"))
        return text.substr(0, text.find(':')) + " needs a value";
    const bool has_extras = dynamic_cast<const CLI::ExtrasError*>(&wrong) != nullptr;
    // The value of an unknown option may have been taken for a name.
    if (!has_extras && dynamic_cast<const CLI::ExcludesError*>(&wrong) == nullptr) return text;
    auto rest = app.remaining(true);
    std::erase(rest, "--");
    for (const auto& word : rest) {
        if (word.starts_with("--"))
            return "unknown option " + word.substr(0, word.find_first_of("= \n")) +
                   suggest_option(app, word);
    }
    if (!has_extras) return text;
    const auto stray = std::find(words.rbegin(), words.rend(), rest.empty() ? "--" : rest.front());
    if (stray == words.rend()) return "unexpected argument";
    return "unexpected argument: word " + std::to_string(words.rend() - stray) + " after 'roster'" +
           suggest_option(app, "-" + *stray);  // Consul's options have one hyphen.
}

// An option such as "--name=", for which CLI11 would take the next argument; empty if there is none.
std::string find_empty_option(const std::vector<std::string>& arguments) {
    const auto end = std::find(arguments.begin(), arguments.end(), "--");
    const auto found = std::find_if(arguments.begin(), end, [](const auto& argument) {
        return argument.starts_with("--") && argument.find('=') == argument.size() - 1;
    });
    return found == end ? "" : found->substr(0, found->size() - 1);
}

// A command whose output is incomplete has failed.
int finish(const Console& console, int code) {
    console.out.flush();
    if (console.out.good()) return code;
    console.err << "roster: cannot write the output: is the disk full?\n";
    return exit_failed;
}

// "8500" and ":8500" mean an agent on this host.
std::optional<std::int64_t> read_port_alone(std::string_view text) {
    if (text.starts_with(':')) text.remove_prefix(1);
    const auto port = net::parse_decimal(text);
    return port && *port >= 1 && *port <= 65535 ? port : std::nullopt;
}

// CLI11 takes an argument in brackets for a list, and splits it at its commas. The words after "--"
// must stay as they are, so they get a mark that no real argument has.
constexpr char literal_mark = '\0';

void unmark_literals(CLI::App& command) {
    for (auto* option : command.get_options([](CLI::Option* one) { return one->get_positional(); }))
        option->transform([](const std::string& word) {
            return word.starts_with(literal_mark) ? word.substr(1) : word;
        });
    for (auto* below : command.get_subcommands(nullptr)) unmark_literals(*below);
}

std::vector<std::string> mark_literals(CLI::App& app, std::vector<std::string> words) {
    for (auto word = std::find(words.begin(), words.end(), "--"); word != words.end(); ++word)
        if (word->starts_with('[') && word->ends_with(']')) word->insert(0, 1, literal_mark);
    unmark_literals(app);
    return words;
}

// `run --tag a b` takes all words up to the next option. CLI11 also lets it take the "--" behind them, and
// then reads the program's options as ours. So that gets a second "--". Without any, the program is the
// last word, which is wrong for `run --tag a python3 app.py`.
std::vector<std::string> end_list_before_program(std::vector<std::string> words) {
    const auto end = std::find(words.begin(), words.end(), "--");
    const auto last = std::find_if(std::make_reverse_iterator(end),
                                   words.rend(),
                                   [](const auto& word) { return word.starts_with("--"); });
    if (words.front() != "run" || last == words.rend()) return words;
    const auto name = last->substr(0, last->find('='));
    if (name != "--tag" && name != "--meta") return words;
    const auto is_program = [](const std::string& word) {
        return host::find_command_fault("", {word}).empty();
    };
    const auto further = (end - last.base()) - (name == *last ? 2 : 1);  // values after the first
    if (end != words.end())
        words.insert(end, "--");
    else if (further > 0 && std::any_of(end - 1 - further, end - 1, is_program))
        throw CLI::ValidationError(name, "write -- between its values and the program");
    return words;
}

// CONSUL_HTTP_ADDR is not followed, because it leads to Consul while both run. But nobody should
// believe that a command has acted on that other host.
void warn_of_consul_address(const CLI::App& app, const Console& console) {
    const auto* command = &app;
    while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
    const auto* const option = command->get_option_no_throw("--http-addr");
    const auto* const given = std::getenv("CONSUL_HTTP_ADDR");
    const auto talks_to_consul = std::ranges::any_of(command->get_options(), [](const auto* one) {
        return one->get_envname().starts_with("CONSUL_");
    });
    if (given == nullptr || option == nullptr || option->count() > 0 || talks_to_consul) return;
    const std::string address(unquoted(given));
    const auto url =
        net::parse_url(address.find("://") == std::string::npos ? "http://" + address : address);
    if (!url || url->scheme == net::Url::Scheme::unix_socket || url->host == "localhost" ||
        url->host == "::1" || url->host.starts_with("127."))
        return;
    console.err << speaker(app)
                << ": warning: this asks the agent of this host, not that of CONSUL_HTTP_ADDR: "
                   "choose one with ROSTER_HTTP_ADDR\n";
}

std::variant<config::AgentArguments, int>
parse(CLI::App& app, const std::vector<std::string>& arguments, Choice& choice) {
    try {
        auto reversed = mark_literals(app, end_list_before_program(arguments));
        std::reverse(reversed.begin(), reversed.end());  // As CLI11 wants them.
        app.parse(reversed);
    } catch (const CLI::Success& asked) {  // --help, --version
        std::ostringstream text;
        app.exit(asked, text, choice.console.err);
        choice.console.out << wrap(text.str(), help_columns);
        return finish(choice.console, exit_ok);
    } catch (const CLI::ParseError& wrong) {
        choice.console.err << speaker(app) << ": " << printable(complaint(app, arguments, wrong))
                           << "\nTry '" << speaker(app) << " --help'.\n";
        return exit_usage;
    }
    if (choice.agent) return std::move(*choice.agent);
    warn_of_consul_address(app, choice.console);
    return finish(choice.console, choice.command());
}

}  // namespace

void add_http_addr(CLI::App& command, std::string& address) {
    address = own_agent_address();
    command
        .add_option(
            "--http-addr",
            address,
            "The agent to ask: http://HOST:PORT or unix:/PATH. ROSTER_HTTP_ADDR also sets it")
        ->envname("ROSTER_HTTP_ADDR")
        ->type_name("ADDR")
        ->transform(CLI::Validator(
            [](std::string& value) {
                // An empty line of an env file leaves its quotes or its CR.
                if (!value.empty() && unquoted(value).empty()) value = own_agent_address();
                value = std::string(unquoted(value));
                if (const auto port = read_port_alone(value))
                    value = "http://127.0.0.1:" + std::to_string(*port);
                return std::string(
                    is_api_address(value)
                        ? ""
                        : "it, or ROSTER_HTTP_ADDR, must be http://HOST:PORT or unix:/PATH");
            },
            ""))
        ->capture_default_str();
}

void add_duration(CLI::App& command,
                  const std::string& flag,
                  std::string& to,
                  const std::string& description,
                  const std::string& example) {
    command.add_option(flag, to, description)
        ->type_name("DURATION")
        ->transform([](const std::string& text) { return net::spell_for_go(text); })
        ->check([example](const std::string& text) {
            return net::parse_duration(text) ? std::string()
                                             : "must be a duration such as " + example;
        });
}

std::variant<config::AgentArguments, int> run_command_line(const std::vector<std::string>& given,
                                                           const Console& streams,
                                                           config::FindFaults find_faults,
                                                           const Extensions& extensions) {
    PrintableStream out(streams.out, streams.has_colours);
    PrintableStream err(streams.err, streams.has_colours);
    const Console console{out, err, streams.has_colours, streams.clock_ms, streams.shows_progress};
    const auto arguments = translate_old_names(given);
    CLI::App app(roster_about, "roster");
    Choice choice{console, {}, {}, std::move(find_faults), extensions};
    app.require_subcommand(1);
    use_plain_help(app);
    app.set_version_flag("--version", version_text())->description("Print the version");
    app.footer(roster_footer);
    add_commands(app, choice);
    shorten_footers(app);
    if (arguments.empty()) {
        console.err << first_screen(!config::module_sections().missing.contains("http.page"));
        return exit_usage;
    }
    if (arguments.front() == "help") {  // `roster help lock`
        auto words = std::vector<std::string>(arguments.begin() + 1, arguments.end());
        words.emplace_back("--help");
        return run_command_line(words, streams, std::move(choice.find_faults), extensions);
    }
    choice.words = arguments;
    const auto& first = arguments.front();
    if (const auto missing = extensions.missing.find(first); missing != extensions.missing.end()) {
        console.err << config::name_missing_module("roster " + first + ": this command",
                                                   missing->second)
                    << "\n";
        return exit_usage;
    }
    if (!first.starts_with('-') && !is_known(app, first)) {
        console.err << "roster: " << name_unknown_command(first, app) << "\n";
        return exit_usage;
    }
    if (const auto option = find_empty_option(arguments); !option.empty()) {
        console.err << "roster " << first << ": " << printable(option) << " has no value\n";
        return exit_usage;
    }
    return parse(app, arguments, choice);
}

std::variant<config::AgentArguments, int> run_command_line(int argc,
                                                           char** argv,
                                                           config::FindFaults find_faults,
                                                           const Extensions& extensions) {
    return run_command_line(std::vector<std::string>(argv + std::min(argc, 1), argv + argc),
                            standard_console(),
                            std::move(find_faults),
                            extensions);
}

}  // namespace agent::cli
