#include "agent/base/net/duration.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/programs/core_session.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/standard_input.hpp"
#include "coord/base/encoding.hpp"
#include "coord/recipe/queue.hpp"
#include "modules/fleet/commands/commands.hpp"

#include <CLI/CLI.hpp>
#include <memory>

namespace agent::cli::fleet {
namespace {

struct QueueOptions {
    std::string http_addr;
    std::string name;
    std::string value;
    std::string wait;
    bool json = false;
};

std::string path_of_queue(const QueueOptions& options) {
    return "/v1/roster/queue/" + coord::percent_encode(options.name);
}

int put_into_queue(const Console& console, const QueueOptions& options) {
    const ApiClient api(options.http_addr);
    const auto put = [&](const std::string& entry) {
        const auto result = api.put(path_of_queue(options), entry);
        const auto* failure = std::get_if<ApiFailure>(&result);
        return failure == nullptr ? exit_ok : complain(console, "queue", *failure);
    };
    if (options.value != "-") return put(options.value);
    for (std::size_t added = 0; has_more_input(); ++added) {
        const auto line = read_input_line(input_value_bytes_max);
        const auto* failure = std::get_if<ApiFailure>(&line);
        const int code = failure != nullptr ? complain(console, "queue", *failure)
                                            : put(std::get<std::string>(line));
        if (code == exit_ok) continue;
        if (added > 0)
            console.err << "roster queue: stopped at line " << added + 1
                        << "; the lines before it are in the queue, and those after it are not\n";
        return code;
    }
    return exit_ok;
}

int list_queue(const Console& console, const QueueOptions& options) {
    const auto reply = ApiClient(options.http_addr).get(path_of_queue(options));
    const auto entries =
        read_objects(reply, [](const JsonReader& entry) { return entry.text("Value"); });
    if (const auto* failure = std::get_if<ApiFailure>(&entries))
        return complain(console, "queue", *failure);
    if (options.json) return print_json(console, reply);
    for (const auto& entry : std::get<std::vector<std::string>>(entries))
        console.out << printable(entry, "\t") << "\n";
    return exit_ok;
}

// Asks the agent, which caches the names of a queue's entries. A session of our own would have to list them.
std::optional<ApiFailure> take_at_once(const Console& console, const QueueOptions& options) {
    const auto result = ApiClient(options.http_addr).send("DELETE", path_of_queue(options));
    if (const auto* failure = std::get_if<ApiFailure>(&result)) {
        const bool is_empty = failure->code == exit_not_found;
        return is_empty ? ApiFailure{exit_late, options.name + " is empty"} : *failure;
    }
    exact(console.out) << std::get<net::HttpReply>(result).body << "\n";
    return std::nullopt;
}

int take_from_queue(const Console& console, const QueueOptions& options) {
    SessionCommand command{.name = "queue", .http_addr = options.http_addr, .late = {}};
    if (!options.wait.empty()) command.wait = net::parse_duration(options.wait);
    const auto refusal = take_at_once(console, options);
    if (!refusal) return exit_ok;
    const bool waits = !command.wait || command.wait->count() > 0;
    if (!waits || refusal->code != exit_late) return complain(console, "queue", *refusal);
    bool has_taken = false;  // perhaps just as the time ran out
    command.late = [&] { return has_taken ? "" : "no entry arrived in " + options.name; };
    const int code =
        run_in_session(console, command, [&](coord::Client& client) -> coord::Task<int> {
            if (console.shows_progress)
                console.err << "roster queue: waiting for an entry of " << options.name
                            << std::endl;
            const auto entry =
                co_await coord::await_entry(client, "/roster/queues/" + options.name);
            has_taken = entry.has_value();
            if (entry) exact(console.out) << *entry << "\n";
            if (entry) co_return exit_ok;
            const ApiFailure failure{
                exit_failed, "cannot take from " + options.name + ": " + entry.error().message()};
            co_return complain(console, "queue", failure);
        });
    return has_taken ? exit_ok : code;
}

using QueueAction = int (*)(const Console&, const QueueOptions&);

CLI::App* add_queue_action(CLI::App& queue,
                           const std::string& name,
                           const std::string& about,
                           Choice& choice,
                           const std::shared_ptr<QueueOptions>& options,
                           QueueAction run) {
    auto* command = queue.add_subcommand(name, about);
    add_znode_name(*command, "The queue's name", options->name);
    add_http_addr(*command, options->http_addr);
    command->callback([options, run, &choice] {
        choice.command = [options, run, &console = choice.console] {
            return run(console, *options);
        };
    });
    return command;
}

}  // namespace

void add_queue_command(CLI::App& app, Choice& choice) {
    auto* queue = app.add_subcommand("queue", "Pass lines of text between hosts, in order");
    queue->require_subcommand(1);
    queue->footer(
        R"(A queue holds up to 10,000 entries. It is not a message broker: an entry that
was taken is gone, even if the program that took it then fails.)");
    const auto put = std::make_shared<QueueOptions>();
    add_queue_action(
        *queue, "put", "Add an entry at the end of a queue", choice, put, put_into_queue)
        ->add_option("value", put->value, "The entry; - adds each line of standard input")
        ->type_name("TEXT")
        ->required();
    const auto take = std::make_shared<QueueOptions>();
    auto* taking = add_queue_action(
        *queue, "take", "Remove the oldest entry and print it", choice, take, take_from_queue);
    add_duration(*taking,
                 "--wait",
                 take->wait,
                 "How long to wait for an entry; 0s does not wait (default: forever)",
                 "30s");
    const auto list = std::make_shared<QueueOptions>();
    add_queue_action(*queue, "list", "Print the oldest 1,000 entries", choice, list, list_queue)
        ->add_flag("--json", list->json, "Print the agent's reply as JSON");
}

}  // namespace agent::cli::fleet
