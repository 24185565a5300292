#include "agent/base/net/event_reader.hpp"

#include <algorithm>
#include <utility>

namespace agent::net {

std::optional<std::vector<StreamEvent>> EventReader::read(std::string_view piece) {
    std::vector<StreamEvent> events;
    while (!piece.empty() && !has_failed_) {
        if (std::exchange(follows_return_, false) && piece.starts_with('\n')) {
            piece.remove_prefix(1);
            continue;
        }
        const auto end = std::min(piece.find_first_of("\r\n"), piece.size());
        has_failed_ = event_.name.size() + event_.data.size() + line_.size() + end > bytes_max_;
        if (has_failed_) break;
        line_ += piece.substr(0, end);
        if (end == piece.size()) break;
        follows_return_ = piece[end] == '\r';
        piece.remove_prefix(end + 1);
        take_line(events);
    }
    if (has_failed_) return std::nullopt;
    return events;
}

void EventReader::take_line(std::vector<StreamEvent>& events) {
    const auto line = std::exchange(line_, {});
    if (line.empty()) {
        auto event = std::exchange(event_, {});
        if (event.data.empty()) return;
        event.data.pop_back();  // the line feed after the last line
        if (event.name.empty()) event.name = "message";
        events.push_back(std::move(event));
        return;
    }
    const std::string_view text = line;
    const auto field = text.substr(0, text.find(':'));
    auto value = text.substr(std::min(field.size() + 1, text.size()));
    if (value.starts_with(' ')) value.remove_prefix(1);
    if (field == "event") event_.name = value;
    if (field == "data") event_.data.append(value).push_back('\n');
}

}  // namespace agent::net
