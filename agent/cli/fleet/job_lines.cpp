#include "agent/cli/fleet/job_lines.hpp"

#include <algorithm>
#include <utility>

namespace agent::cli {
namespace {

// The turns of a push of files have words of their own. Empty for all others.
std::string_view find_push_word(const ShownTurn& turn) {
    const bool is_vote = turn.step == "stage";
    if (!is_vote && turn.step != "activate") return {};
    if (turn.state == jobs::TurnState::running) return is_vote ? "staging" : "activating";
    if (turn.state == jobs::TurnState::done) return is_vote ? "staged" : "active";
    return jobs::word(turn.state);
}

}  // namespace

std::string JobLines::take_output(const ShownTurn& turn, Printed& printed) {
    const auto host = printable(turn.node);
    std::string lines;
    std::string_view news = turn.output;
    const auto unread = std::max<std::int64_t>(turn.output_bytes - printed.output_bytes, 0);
    if (std::cmp_greater(unread, news.size())) {
        if (const auto end = news.find('\n'); end < news.size() - 1) news.remove_prefix(end + 1);
        const auto missed = unread - static_cast<std::int64_t>(news.size());
        lines += host + " | [" + std::to_string(missed) + " bytes left out]\n";
        printed.output_bytes += missed;
    } else {
        news.remove_prefix(news.size() - static_cast<std::size_t>(unread));
    }
    const bool is_whole = turn.state != jobs::TurnState::running;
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
    for (const auto& turn : job.turns) {
        using State = jobs::TurnState;
        // The summary counts these.
        if (turn.state == State::waiting || turn.state == State::ordered ||
            turn.state == State::skipped)
            continue;
        auto& printed = printed_[turn.node];
        if (printed.step != turn.step) printed = {turn.step, {}, 0};
        const auto of_push = find_push_word(turn);
        auto state = paint_job_state(console_, of_push.empty() ? jobs::word(turn.state) : of_push);
        if (!turn.why.empty()) state += ": " + printable(turn.why);
        if (turn.percent && turn.why.empty())
            state += " " + format_progress(*turn.percent, printable(turn.text));
        const auto step = job.step.empty() || !of_push.empty() ? "" : printable(turn.step) + " ";
        const auto line = std::exchange(printed.state, state) == state
                              ? ""
                              : printable(turn.node) + ": " + step + state + "\n";
        const auto output = take_output(turn, printed);
        lines += turn.state == State::running ? line + output : output + line;
    }
    return lines;
}

}  // namespace agent::cli
