#pragma once
// Reads server-sent events (text/event-stream) from the pieces in which they arrive.
//
// Fed by:  cli/services/api_watch, with the body of /v1/roster/events.
// Thread:  any; pure.
// Holds:   the events do not depend on where the pieces end. It keeps one unfinished event. Comments,
//          ids and unknown fields are skipped.
// Fails:   nothing is returned once an event exceeds its limit.
// Source:  the HTML standard, "Parsing an event stream".

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::net {

struct StreamEvent {
    std::string name;
    std::string data;

    bool operator==(const StreamEvent&) const = default;
};

class EventReader {
public:
    static constexpr std::size_t bytes_max_default = std::size_t{16} << 20U;

    // `bytes_max`: of one event.
    explicit EventReader(std::size_t bytes_max = bytes_max_default) : bytes_max_(bytes_max) {}

    // Returns the events that this piece completes.
    std::optional<std::vector<StreamEvent>> read(std::string_view piece);

private:
    void take_line(std::vector<StreamEvent>& events);

    std::size_t bytes_max_;
    std::string line_;
    StreamEvent event_;
    bool follows_return_ = false;  // a line feed now belongs to the line before
    bool has_failed_ = false;
};

}  // namespace agent::net
