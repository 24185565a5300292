#include "agent/base/net/endpoint.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/services/api_watch.hpp"
#include "agent/cli/services/instances.hpp"
#include "agent/cli/stored_keys.hpp"
#include "agent/cli/table.hpp"
#include "coord/base/encoding.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>

namespace agent::cli {
namespace {

struct WatchOptions {
    std::string http_addr;
    std::string service;
    std::string tag;
    std::string key;
    bool all = false;
    bool passing = false;
    bool as_consul = false;
    std::vector<std::string> command;
};

std::string format_instance(const Console& console, const InstanceChange& change) {
    using Kind = InstanceChange::Kind;
    const auto& [kind, instance, what] = change;
    const auto mark = kind == Kind::added     ? paint(console, Colour::green, "+")
                      : kind == Kind::removed ? paint(console, Colour::red, "-")
                                              : paint(console, Colour::yellow, "~");
    auto line = mark + " " + instance.id + "@" + instance.node + " " +
                net::format(net::HostPort{instance.address, instance.port}) + " " +
                paint_health(console, instance.health);
    if (!instance.tags.empty()) line += " " + join(instance.tags);
    if (!what.empty()) line += " (" + what + ")";
    return line;
}

// The first line of a value, cut if it is long.
std::string shorten(const std::string& value) {
    constexpr std::size_t shown_max = 60;
    const auto end = std::min(value.find('\n'), shown_max);
    return end < value.size() ? value.substr(0, end) + "…" : value;
}

std::string format_key(const Console& console, const KeyChange& change) {
    if (!change.after) return paint(console, Colour::red, "-") + " " + change.key;
    const auto mark =
        change.is_new ? paint(console, Colour::green, "+") : paint(console, Colour::yellow, "~");
    return mark + " " + change.key + " " + printable(shorten(change.after->value));
}

// One line for each change; `nothing` if there are none.
template <class Changes, class Format>
std::string
format_changes(const Console& console, const Changes& changes, const char* nothing, Format format) {
    const auto time = paint(console, Colour::dim, format_time(console.clock_ms()));
    if (changes.empty()) return time + "   " + printable(nothing) + "\n";
    std::string text;
    for (const auto& change : changes)
        text += printable(time + " " + format(console, change), colour_mark) + "\n";
    return text;
}

ApiWatch watch_service(const Console& console, const WatchOptions& options) {
    ApiWatch watch{.http_addr = options.http_addr,
                   .path = "/v1/health/service/" + coord::percent_encode(options.service),
                   .parameters = options.all ? "" : "&passing=1",
                   .read = {},
                   .program = options.command};
    if (!options.tag.empty()) watch.parameters += "&tag=" + coord::percent_encode(options.tag);
    watch.read = [&, known = std::optional<std::vector<Instance>>()](
                     const std::string& body,
                     std::uint64_t index) mutable -> std::optional<WatchNews> {
        const auto instances = parse_instances(body);
        if (!instances) return std::nullopt;
        const bool is_first = !known;
        const auto changes = compare(known.value_or(std::vector<Instance>{}), *instances);
        known = *instances;
        if (changes.empty() && !is_first) return std::nullopt;
        const auto nothing = "no instance of " + options.service;
        return WatchNews{format_changes(console, changes, nothing.c_str(), format_instance),
                         body,
                         {{"ROSTER_SERVICE", options.service},
                          {"ROSTER_INDEX", std::to_string(index)},
                          {"CONSUL_INDEX", std::to_string(index)}}};
    };
    return watch;
}

// Consul's handlers get null if there is no key, and a single key without the list around it.
std::string format_as_consul(const std::string& body, bool is_prefix) {
    const auto begin = body.find('{');
    if (begin == std::string::npos) return "null\n";
    return is_prefix ? body : body.substr(begin, body.rfind('}') + 1 - begin) + "\n";
}

ApiWatch watch_keys(const Console& console, const WatchOptions& options) {
    const bool is_prefix = options.key.empty() || options.key.ends_with('/');
    ApiWatch watch{.http_addr = options.http_addr,
                   .path = path_of_key(options.key),
                   .parameters = is_prefix ? "&recurse" : "",
                   .read = {},
                   .program = options.command};
    watch.read = [&, is_prefix, known = std::optional<StoredKeys>()](
                     const std::string& body,
                     std::uint64_t index) mutable -> std::optional<WatchNews> {
        auto keys = parse_keys(body);
        if (!keys) return std::nullopt;
        const bool is_first = !known;
        if (const auto warning = warn_of_slash(options.key);
            is_first && keys->empty() && !warning.empty())
            console.err << "roster watch: warning: " << warning << "\n" << std::flush;
        const auto changes = compare(known.value_or(StoredKeys{}), *keys);
        known = std::move(*keys);
        if (changes.empty() && !is_first) return std::nullopt;
        const auto found = known->find(options.key);
        const bool is_there = found != known->end();
        WatchNews news{format_changes(console, changes, "no such key", format_key),
                       {},
                       {{"ROSTER_KEY", options.key}, {"CONSUL_INDEX", std::to_string(index)}}};
        if (!is_prefix) index = is_there ? found->second.index : 0;
        news.environment.emplace_back("ROSTER_INDEX", std::to_string(index));
        if (options.as_consul)
            news.input = format_as_consul(body, is_prefix);
        else if (is_prefix)
            news.input = body.empty() ? "[]" : body;
        else if (is_there)
            news.input = found->second.value;
        return news;
    };
    return watch;
}

}  // namespace

void add_watch_command(CLI::App& app, Choice& choice) {
    auto* command = app.add_subcommand(
        "watch", "Print each change of a service or of keys, or run a command at each change");
    command->footer(
        R"(For a service, the command gets the new list on standard input, as the JSON of
/v1/health/service. ROSTER_SERVICE and ROSTER_INDEX are in its environment.

For a key, the command gets the value. ROSTER_INDEX is then the INDEX for
'roster kv put --cas', or 0 if the key does not exist. For a prefix, the
command gets the JSON of /v1/kv. --tag, --all and --passing do not apply to
keys.

Only one command runs at a time, and the changes in the meantime are combined.
Ctrl-C ends the watch with exit code 130.

Examples:
  roster watch web
  roster watch --key app/mode -- ./apply-mode)");
    const auto options = std::make_shared<WatchOptions>();
    auto* service = command->add_option("service", options->service, "The service's name")
                        ->type_name("SERVICE");
    command->add_option("command", options->command, "The command to run at each change, after --")
        ->type_name("COMMAND");
    auto* key =
        command
            ->add_option(
                "--key",
                options->key,
                "Watch this key instead of a service. If it ends with /, watch all keys below it")
            ->type_name("KEY");
    command
        ->add_flag("--as-consul",
                   options->as_consul,
                   "With --key: give the command the JSON of Consul's watches, or null")
        ->needs(key);
    command->add_option("--tag", options->tag, "Watch only the instances with this tag")
        ->type_name("TAG")
        ->excludes(key);
    auto* all =
        command->add_flag("--all", options->all, "Include instances that fail their checks");
    all->excludes(key);
    command
        ->add_flag("--passing",
                   options->passing,
                   "Watch only the instances that pass their checks (the default)")
        ->excludes(all)
        ->excludes(key);
    add_http_addr(*command, options->http_addr);
    command->callback([=, &choice] {
        const bool is_key = key->count() > 0;
        if (!is_key && service->count() == 0) throw CLI::RequiredError("SERVICE or --key");
        // Of `watch --key KEY -- PROGRAM`, the first word after "--" is parsed as the service.
        if (is_key && service->count() > 0) {
            const std::vector<std::string> end{"--", options->service};
            const auto& words = choice.words;
            if (std::search(words.begin(), words.end(), end.begin(), end.end()) == words.end())
                throw CLI::ExcludesError("SERVICE", "--key");
            options->command.insert(options->command.begin(), options->service);
        }
        choice.command = [options, is_key, &console = choice.console] {
            return watch_api(
                console, is_key ? watch_keys(console, *options) : watch_service(console, *options));
        };
    });
}

}  // namespace agent::cli
