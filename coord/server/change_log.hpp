#pragma once
// The recent changes of znodes, for clients that reconnect after a lost connection.
//
// Fed by:  RequestProcessor, with the events of every applied command.
// Read by: RequestProcessor, for an addWatch or a feed, with the last zxid that the client has seen.
// Thread:  coord.
// Holds:   it contains every change after `since()`. The oldest transactions are dropped first.
//          Loading a snapshot clears it.

#include "coord/proto/requests.hpp"
#include "coord/tree/outcome.hpp"

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

namespace coord {

class ChangeLog {
public:
    explicit ChangeLog(std::size_t bytes_max) : bytes_max_(bytes_max) {}

    // Clears the log. It starts after `zxid`.
    void clear(Zxid zxid);
    void add(const Event& event, Zxid zxid);

    // A path and its descendants; with `covers`, only some of their changes.
    struct Selection {
        std::string_view path;
        std::function<bool(const Event& event)> covers = {};
    };
    // Returns the selected changes after `seen` that a client with these ids may read. Stops after
    // the transaction that exceeds `bytes_max`. Returns nullopt if the log does not go back that far.
    [[nodiscard]] std::optional<MissedChanges> after(Zxid seen,
                                                     const Selection& selection,
                                                     const std::vector<Id>& ids,
                                                     std::size_t bytes_max) const;
    [[nodiscard]] Zxid since() const { return since_; }

private:
    struct Change {
        Zxid zxid{};
        Event event;
    };
    static std::size_t size_of(const Change& change) {
        return sizeof(Change) + change.event.path.size();
    }
    void drop_oldest();

    const std::size_t bytes_max_;
    std::deque<Change> changes_;
    std::size_t bytes_ = 0;
    Zxid since_{};
};

}  // namespace coord
