#include "modules/fleet/commands/set_tables.hpp"

#include "agent/cli/moment.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/table.hpp"
#include "modules/fleet/commands/job_lines.hpp"

#include <algorithm>
#include <cstring>

namespace agent::cli::fleet {
namespace {

ShownPush read_push(const JsonReader& in) {
    return {in.number("Version"),
            in.number("Job"),
            in.number("Files"),
            in.number("TimeMs"),
            in.flag("Rollback"),
            printable(in.text("Outcome")),
            printable(in.text("On")),
            printable(in.text("By")),
            printable(in.text("Reason")),
            printable(in.text("Why"))};
}

ShownSetHost read_set_host(const JsonReader& in) {
    return {printable(in.text("Node")),
            printable(in.text("State")),
            in.number("Version"),
            in.number("Decided"),
            printable(in.text("Why"))};
}

std::string version_cell(std::int64_t version) {
    return version == 0 ? "-" : std::to_string(version);
}

std::string paint_set_state(const Console& console, const std::string& state) {
    if (state == "active" || state == "activated") return paint(console, Colour::green, state);
    const bool is_bad = state == "failed" || state == "refused" || state == "withdrawn";
    return paint(console, is_bad ? Colour::red : Colour::yellow, state);
}

// "9 active, 1 away"
std::string count_set_hosts(const Console& console, const ShownSet& set) {
    std::string text;
    for (const auto& [state, count] : set.counts)
        text += (text.empty() ? "" : ", ") + std::to_string(count) + " " +
                paint_set_state(console, state);
    return text.empty() ? "no host takes it" : text;
}

std::string describe_push(const Console& console, const ShownPush& push) {
    if (push.version == 0) return "-";
    return "version " + std::to_string(push.version) + " " +
           paint_set_state(console, push.outcome) + ", " +
           format_moment(push.time_ms, console.clock_ms()) + ", by " + push.by;
}

}  // namespace

ShownSet read_set(const JsonReader& in) {
    require(in, "Set");
    ShownSet set{printable(in.text("Set")),
                 in.number("Version"),
                 {},
                 read_inner(in, "Last", read_push),
                 read_list(in, "Hosts", read_set_host),
                 read_list(in, "History", read_push)};
    if (const auto* counts = in.find("Counts")) read_value(in, "Counts", *counts, set.counts);
    std::erase_if(set.counts, [](const auto& count) { return count.second == 0; });
    std::sort(set.hosts.begin(), set.hosts.end(), [](const auto& a, const auto& b) {
        return ::strverscmp(a.node.c_str(), b.node.c_str()) < 0;
    });
    return set;
}

std::string format_sets(const Console& console, const std::vector<ShownSet>& sets) {
    if (sets.empty()) return "no host has [[files]]\n";
    std::vector<Row> rows{{"SET", "VERSION", "HOSTS", "LAST PUSH"}};
    for (const auto& set : sets)
        rows.push_back({set.name,
                        version_cell(set.version),
                        count_set_hosts(console, set),
                        describe_push(console, set.last)});
    return format_table(std::move(rows));
}

std::string format_set(const Console& console, const ShownSet& set) {
    auto text =
        set.name + ": " +
        (set.version == 0 ? "no version for all hosts" : "version " + version_cell(set.version)) +
        "; " + count_set_hosts(console, set) + "\n";
    if (set.last.version != 0) text += "last push: " + describe_push(console, set.last) + "\n";
    if (!set.last.why.empty()) text += "because: " + set.last.why + "\n";
    std::vector<Row> rows{{"HOST", "STATE", "HAS", "DECIDED", "REMARK"}};
    for (const auto& host : set.hosts)
        rows.push_back({host.node,
                        paint_set_state(console, host.state),
                        version_cell(host.version),
                        version_cell(host.decided),
                        host.why});
    return set.hosts.empty() ? text : text + "\n" + format_table(std::move(rows));
}

std::string format_history(const Console& console, const ShownSet& set) {
    if (set.history.empty()) return set.name + " was never pushed\n";
    std::vector<Row> rows{{"VERSION", "TIME", "OUTCOME", "JOB", "FILES", "ON", "BY", "REASON"}};
    for (const auto& push : set.history) {
        const auto* const gap = push.reason.empty() ? "" : " ";
        rows.push_back({version_cell(push.version) + (push.is_rollback ? " (rollback)" : ""),
                        format_moment(push.time_ms, console.clock_ms()),
                        paint_set_state(console, push.outcome),
                        version_cell(push.job),
                        std::to_string(push.files),
                        push.on.empty() ? "all" : push.on,
                        push.by,
                        push.reason + (push.why.empty() ? "" : gap + ("(" + push.why + ")"))});
    }
    return format_table(std::move(rows));
}

}  // namespace agent::cli::fleet
