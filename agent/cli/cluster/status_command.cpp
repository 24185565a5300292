#include "agent/base/net/decimal.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/services/api_watch.hpp"
#include "agent/cli/table.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>

namespace agent::cli {
namespace {

constexpr const char* overview_path = "/v1/roster/overview";

struct StatusOptions {
    std::string http_addr;
    bool json = false;
    bool watch = false;
};

// "check tcp:8080: connection refused (ledger-1 on host3)"
std::string format_why(const Console& console, const JsonReader& line) {
    auto why = or_dash(line.text("Why"));
    const auto instance = line.text("Instance");
    const auto host = line.text("Host");
    if (!instance.empty()) why += " (" + instance + (host.empty() ? "" : " on " + host) + ")";
    if (instance.empty() && line.text("Kind") == "service" && !line.text("Problem").empty() &&
        !host.empty() && !why.ends_with(" on " + host))
        why += " (on " + host + ")";
    return why + format_end(console, line.number("UntilMs"));
}

Row row_of_line(const Console& console, const JsonReader& line) {
    const auto kind = line.text("Kind");
    const auto name = (kind == "host" || kind == "site" ? kind + " " : "") + line.text("Name");
    const auto level = line.text("Level");
    const auto elsewhere = line.text("Elsewhere");
    const auto colour = level == "down" || level == "few" ? Colour::red : Colour::yellow;
    return {level == "off" ? name : paint(console, colour, name),
            kind != "service"
                ? "-"
                : std::to_string(line.number("Serving")) + " of " +
                      std::to_string(std::max(line.number("Of"), line.number("Expected"))),
            format_why(console, line),
            format_since(console, line.number("SinceMs")),
            or_dash(elsewhere.empty() ? line.text("Next") : elsewhere)};
}

// A table of the lines that `key` lists; empty if there are none.
std::string format_lines(const Console& console,
                         const JsonReader& overview,
                         std::string_view key,
                         const std::string& title) {
    auto rows = read_list(
        overview, key, [&](const JsonReader& line) { return row_of_line(console, line); });
    if (rows.empty()) return "";
    rows.insert(rows.begin(), {title, "SERVES", "WHY", "SINCE", "NEXT"});
    return "\n" + format_table(rows);
}

struct Overview {
    bool is_well = false;
    std::string text;
};

Overview read_overview(const Console& console, const JsonReader& in) {
    Overview overview{in.flag("Well"), {}};
    overview.text = paint(console,
                          overview.is_well ? Colour::green : Colour::red,
                          printable(or_dash(in.text("Text")))) +
                    "\n";
    overview.text += format_lines(console, in, "Wrong", "WRONG");
    overview.text += format_lines(console, in, "OnPurpose", "ON PURPOSE");
    overview.text += format_lines(console, in, "Soon", "SOON");
    overview.text += format_lines(console, in, "Notices", "NOTICE");
    if (const auto more = in.number("LeftOut"); more > 0)
        overview.text += "\n" + std::to_string(more) + " more are not shown.\n";
    return overview;
}

int print_status(const Console& console, const StatusOptions& options) {
    auto reply = ApiClient(options.http_addr).get(overview_path);
    constexpr int not_found = 404;
    if (auto* failure = std::get_if<ApiFailure>(&reply); failure && failure->status == not_found)
        failure->message += "\nWith an earlier release, use 'roster services'.";
    auto timed = console;  // This host's clock may be wrong.
    if (const auto* header = std::get_if<net::HttpReply>(&reply))
        if (const auto now_ms = net::parse_decimal(header->find("X-Roster-Now")))
            timed.clock_ms = [now_ms] { return *now_ms; };
    const auto read =
        read_object(reply, [&](const JsonReader& in) { return read_overview(timed, in); });
    if (const auto* failure = std::get_if<ApiFailure>(&read))
        return complain(console, "status", *failure);
    const auto& overview = std::get<Overview>(read);
    warn_if_old(console, "status", reply);
    if (options.json)
        print_json(console, reply);
    else
        console.out << overview.text;
    return overview.is_well ? exit_ok : exit_failed;
}

// On a terminal, each change replaces the one before.
int follow_status(const Console& console, const StatusOptions& options) {
    const auto read = [&](const net::StreamEvent& event, bool) -> EventText {
        if (event.name != "overview") return "";
        const auto overview = decode_json<Overview>(
            event.data, [&](const JsonReader& in) { return read_overview(console, in); });
        if (!overview.value) return unexpected_reply(overview.error);
        if (options.json) return event.data + "\n";
        if (console.has_colours) exact(console.out) << "\x1b[H\x1b[2J";
        console.out << format_time(console.clock_ms()) << " " << overview.value->text << "\n";
        return "";
    };
    return watch_events(console, {options.http_addr, "status", read});
}

}  // namespace

void add_status_command(CLI::App& app, Choice& choice) {
    auto* command =
        app.add_subcommand("status", "Show what is wrong, since when, why, and what to do next");
    command->footer(
        R"(Exits with 0 if everything is well, and with 1 if something is wrong.

Examples:
  roster status
  roster status --watch)");
    const auto options = std::make_shared<StatusOptions>();
    command->add_flag("--json", options->json, "Print the agent's reply as JSON");
    command->add_flag(
        "--watch", options->watch, "Keep running, and print the status again at each change");
    add_http_addr(*command, options->http_addr);
    command->callback([options, &choice] {
        choice.command = [options, &console = choice.console] {
            return options->watch ? follow_status(console, *options)
                                  : print_status(console, *options);
        };
    });
}

}  // namespace agent::cli
