#include "modules/fleet/commands/job_reply.hpp"

#include "agent/cli/reply.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

namespace agent::cli::fleet {
namespace {

constexpr std::int64_t whole_percent = 100;
constexpr std::int64_t count_max = std::numeric_limits<std::uint32_t>::max();  // Sums must fit.

ShownTask read_task(const JsonReader& in) {
    ShownTask task{in.text("Node"),
                   in.text("Step"),
                   {},
                   in.text("Why"),
                   in.text("Output"),
                   in.number("OutputBytes"),
                   {},
                   in.text("Text"),
                   in.text("Warning")};
    if (const auto* state = in.find("State")) read_value(in, "State", *state, task.state);
    if (in.has("Percent")) task.percent = in.number("Percent", 0, whole_percent);
    return task;
}

std::string read_title(const JsonReader& in) {
    const auto kind = in.text("Kind");
    auto title = (kind == "command" ? "" : kind + " ") + in.text("Name");
    jobs::Params params;
    if (const auto* given = in.find("Params")) read_value(in, "Params", *given, params);
    if (kind == "files")
        return title + " version=" + params["version"];  // The others are internal.
    for (const auto& [name, value] : params) title += " " + name + "=" + value;
    return title;
}

std::map<jobs::TaskState, std::int64_t> read_counts(const JsonReader& in) {
    std::map<jobs::TaskState, std::int64_t> counts;
    constexpr auto states = words(jobs::TaskState());
    for (std::size_t i = 0; i < states.size(); ++i)
        if (in.has(states[i]))
            counts[static_cast<jobs::TaskState>(i)] = in.number(states[i], 0, count_max);
    return counts;
}

}  // namespace

ShownJob read_job(const JsonReader& in) {
    require(in, "State");
    return {in.number("ID"),
            read_title(in),
            in.text("State"),
            in.list("Steps").size() > 1 ? in.text("Step") : "",
            in.text("Why"),
            in.text("By"),
            in.text("Reason"),
            in.number("Hosts"),
            in.number("Batch"),
            in.number("CreatedMs"),
            read_inner(in, "Counts", read_counts),
            read_texts(in, "Nodes"),
            read_texts(in, "Away"),
            read_list(in, "Turns", read_task),
            read_texts(in, "LeftOut")};
}

ShownProgress read_progress(const JsonReader& in) {
    return {in.text("Name"),
            in.text("Node"),
            in.text("State"),
            in.number("Percent", 0, whole_percent),
            in.text("Text"),
            in.number("UpdatedMs")};
}

std::string format_bar(std::int64_t percent) {
    constexpr std::int64_t width = 20;
    const auto shown = std::clamp<std::int64_t>(percent, 0, whole_percent);
    const std::string filled(static_cast<std::size_t>(shown * width / whole_percent), '#');
    return fmt::format("[{:-<{}}] {:3}%", filled, width, shown);
}

std::string format_progress(std::int64_t percent, const std::string& text) {
    return format_bar(percent) + (text.empty() ? "" : " " + text);
}

std::string format_counts(const ShownJob& job) {
    std::string ended;
    std::string open;
    for (const auto& [state, count] : job.counts) {
        // "Done" would say that the files of a push are in use.
        const bool is_staged = job.step == "stage" && state == jobs::TaskState::done;
        const auto part = fmt::format(", {} {}", count, is_staged ? "staged" : jobs::word(state));
        if (jobs::is_over(state))
            ended += part;
        else
            open.insert(0, part);
    }
    return job.counts.empty() ? "" : (ended + open).substr(2);
}

std::int64_t percent_of(const ShownJob& job) {
    std::int64_t over = 0;
    for (const auto& [state, count] : job.counts)
        if (jobs::is_over(state) && state != jobs::TaskState::skipped) over += count;
    return job.hosts == 0 ? 0 : over * whole_percent / job.hosts;
}

std::string paint_job_state(const Console& console, std::string_view state) {
    if (state == "done" || state == "staged" || state == "active")
        return paint(console, Colour::green, state);
    if (state == "waiting" || state == "skipped") return paint(console, Colour::dim, state);
    if (state == "ordered" || state.ends_with("ing")) return std::string(state);
    return paint(console, state == "cancelled" ? Colour::yellow : Colour::red, state);
}

}  // namespace agent::cli::fleet
