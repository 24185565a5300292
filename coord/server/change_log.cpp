#include "coord/server/change_log.hpp"

#include "coord/tree/state_machine.hpp"

#include <algorithm>

namespace coord {
namespace {

bool is_within(std::string_view path, std::string_view top) {
    if (!path.starts_with(top)) return false;
    return path.size() == top.size() || top == "/" || path[top.size()] == '/';
}

}  // namespace

void ChangeLog::clear(Zxid zxid) {
    changes_.clear();
    bytes_ = 0;
    since_ = zxid;
}

void ChangeLog::add(const Event& event, Zxid zxid) {
    // As with recursive watches, keep the change of the child itself, not that of its parent's
    // child list.
    if (!event.to_data_watches || event.type == EventType::node_children_changed) return;
    changes_.push_back({zxid, event});
    bytes_ += size_of(changes_.back());
    while (bytes_ > bytes_max_) drop_oldest();
}

void ChangeLog::drop_oldest() {
    since_ = changes_.front().zxid;
    while (!changes_.empty() && changes_.front().zxid == since_) {
        bytes_ -= size_of(changes_.front());
        changes_.pop_front();
    }
}

std::optional<MissedChanges> ChangeLog::after(Zxid seen,
                                              const Selection& selection,
                                              const std::vector<Id>& ids,
                                              std::size_t bytes_max) const {
    if (seen < since_) return std::nullopt;
    MissedChanges missed;
    missed.through = seen;
    auto change = std::upper_bound(
        changes_.begin(), changes_.end(), seen, [](Zxid zxid, const Change& later) {
            return zxid < later.zxid;
        });
    for (std::size_t bytes = 0; change != changes_.end(); ++change) {
        missed.is_all = bytes < bytes_max || change->zxid == missed.through;
        if (!missed.is_all) return missed;
        missed.through = change->zxid;
        const auto& event = change->event;
        if (!is_within(event.path, selection.path)) continue;
        if (selection.covers && !selection.covers(event)) continue;
        if (!StateMachine::may_receive(event, ids)) continue;
        bytes += event.path.size();
        missed.changes.push_back({event.type, KeeperState::sync_connected, event.path});
    }
    return missed;
}

}  // namespace coord
