#include "modules/fleet/jobs/progress.hpp"

#include "agent/base/model/field_json.hpp"
#include "coord/base/encoding.hpp"
#include "modules/fleet/jobs/job.hpp"

#include <algorithm>
#include <charconv>

namespace agent::jobs {
namespace {

constexpr unsigned whole_percent = 100;

std::string_view take_word(std::string_view& line) {
    constexpr std::string_view spaces = " \t\r\n";
    const auto first = line.substr(0, line.find_first_of(spaces));
    line.remove_prefix(std::min(line.size(), line.find_first_not_of(spaces, first.size())));
    return first;
}

std::string unescaped(std::string_view part) {
    return coord::percent_decode(part).value_or(std::string(part));
}

}  // namespace

std::string format(const Progress& progress) {
    const bool has_result = progress.state != ProgressState::running;
    return (has_result ? std::string(word(progress.state)) + " " : "") +
           std::to_string(progress.percent) + " " +
           valid_utf8(progress.text, progress_text_bytes_max);
}

std::optional<Progress> parse_progress(std::string_view line) {
    constexpr auto states = words(ProgressState());
    Progress progress;
    auto number = take_word(line);
    const auto* const state = std::find(states.begin(), states.end(), number);
    if (state != states.end()) {
        progress.state = static_cast<ProgressState>(state - states.begin());
        number = take_word(line);
    }
    if (number.ends_with('%')) number.remove_suffix(1);
    const auto* const end = number.data() + number.size();
    const auto read = std::from_chars(number.data(), end, progress.percent);
    if (read.ec != std::errc() || read.ptr != end || progress.percent > whole_percent)
        return std::nullopt;
    if (progress.state == ProgressState::running && progress.percent == whole_percent)
        progress.state = ProgressState::done;
    line = line.substr(0, line.find_last_not_of(" \r\n") + 1);
    progress.text = valid_utf8(line, progress_text_bytes_max);
    return progress;
}

std::string progress_path(const ProgressName& of) {
    return std::string(progress_root) + "/" + coord::percent_encode(of.name) + "@" +
           coord::percent_encode(of.node);
}

ProgressName read_progress_name(std::string_view znode) {
    const auto at = znode.rfind('@');
    if (at == std::string_view::npos) return {unescaped(znode)};
    return {unescaped(znode.substr(0, at)), unescaped(znode.substr(at + 1))};
}

}  // namespace agent::jobs
