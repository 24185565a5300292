#include "http/server/consul_view.hpp"

#include <algorithm>

namespace http {
namespace {

template <class T>
void take_records(const std::vector<coord::Change<T>>& changes,
                  std::string_view key,
                  agent::consul::Records<T>& records,
                  Touched& touched) {
    for (const auto& [before, after] : changes) {
        if (after)
            records.insert_or_assign(after->id, after);
        else
            records.erase(before->id);
    }
    if (!changes.empty()) touched.keys.emplace_back(key);
}

}  // namespace

Touched ConsulView::apply(const agent::consul::ConsulPublication& publication) {
    Touched touched;
    const auto index = std::max<std::uint64_t>(1, static_cast<std::uint64_t>(publication.index));
    touched.restored = index < index_;
    index_ = index;
    synced_ = true;
    take_records(publication.sessions, sessions_key, sessions_, touched);
    take_records(publication.queries, queries_key, queries_, touched);
    for (const auto& event : publication.events) {
        events_.push_back(event);
        if (events_.size() > agent::consul::events_max) events_.pop_front();
        touched.keys.emplace_back(events_key);
    }
    return touched;
}

}  // namespace http
