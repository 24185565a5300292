#include "modules/fleet/commands/job_lines.hpp"

#include <algorithm>
#include <utility>

namespace agent::cli::fleet {
namespace {

// The tasks of a push of files have words of their own. Empty for all others.
std::string_view find_push_word(const ShownTask& task) {
    const bool is_vote = task.step == "stage";
    if (!is_vote && task.step != "activate") return {};
    if (task.state == jobs::TaskState::running) return is_vote ? "staging" : "activating";
    if (task.state == jobs::TaskState::done) return is_vote ? "staged" : "active";
    return jobs::word(task.state);
}

}  // namespace

std::string JobLines::take_output(const ShownTask& task, Printed& printed) {
    const auto host = printable(task.node);
    std::string lines;
    std::string_view news = task.output;
    const auto unread = std::max<std::int64_t>(task.output_bytes - printed.output_bytes, 0);
    if (std::cmp_greater(unread, news.size())) {
        if (const auto end = news.find('\n'); end < news.size() - 1) news.remove_prefix(end + 1);
        const auto missed = unread - static_cast<std::int64_t>(news.size());
        lines += host + " | [" + std::to_string(missed) + " bytes left out]\n";
        printed.output_bytes += missed;
    } else {
        news.remove_prefix(news.size() - static_cast<std::size_t>(unread));
    }
    const bool is_whole = task.state != jobs::TaskState::running;
    while (!news.empty() && (is_whole || news.find('\n') != std::string_view::npos)) {
        const auto line = news.substr(0, news.find('\n'));
        const auto bytes = std::min(line.size() + 1, news.size());
        lines += host + " | " + printable(line, "\t") + "\n";
        printed.output_bytes += static_cast<std::int64_t>(bytes);
        news.remove_prefix(bytes);
    }
    return lines;
}

std::string JobLines::take(const ShownJob& job) {
    std::string lines;
    for (const auto& task : job.tasks) {
        using State = jobs::TaskState;
        // The summary counts these.
        if ((task.state == State::waiting && task.why.empty()) || task.state == State::ordered ||
            task.state == State::skipped)
            continue;
        auto& printed = printed_[task.node];
        if (printed.step != task.step) printed = {task.step, {}, 0};
        if (!task.warning.empty() && !std::exchange(printed.has_warned, true))
            lines += printable(task.node) + ": warning: " + printable(task.warning) + "\n";
        const auto of_push = find_push_word(task);
        auto state = paint_job_state(console_, of_push.empty() ? jobs::word(task.state) : of_push);
        if (!task.why.empty()) state += ": " + printable(task.why);
        if (task.percent && task.why.empty())
            state += " " + format_progress(*task.percent, printable(task.text));
        const auto step = job.step.empty() || !of_push.empty() ? "" : printable(task.step) + " ";
        const auto line = std::exchange(printed.state, state) == state
                              ? ""
                              : printable(task.node) + ": " + step + state + "\n";
        const auto output = take_output(task, printed);
        lines += task.state == State::running ? line + output : output + line;
    }
    return lines;
}

}  // namespace agent::cli::fleet
