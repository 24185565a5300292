#include "agent/discovery/following/coverage.hpp"

#include <utility>

namespace agent::following {
namespace {

template <class View, class NameOf>
void change_list(Coverage::Lists::List& list,
                 const std::vector<catalog::Change<View>>& changes,
                 bool adds,
                 NameOf name_of) {
    catalog::NameList::Changes names;
    for (const auto& change : changes)
        if (adds ? !change.before : !change.after) names.emplace(name_of(change.either()), adds);
    if (!names.empty()) list = std::make_shared<const catalog::NameList>(list->with(names));
}

}  // namespace

// FNV-1a. Bit 5 is all that distinguishes the cases of a letter.
std::atomic<bool>& Coverage::mark_of(std::string_view name) const {
    std::uint32_t hash = 2166136261U;
    for (const char c : name) hash = (hash ^ (static_cast<std::uint8_t>(c) | 0x20U)) * 16777619U;
    return demand_[(hash ^ hash >> 16U) % marks];
}

// Reads first, so that threads share the cache line.
Presence Coverage::mark(std::string_view name) const {
    auto& mark = mark_of(name);
    if (!mark.load(std::memory_order_relaxed)) mark.store(true, std::memory_order_relaxed);
    return Presence::followed;
}

Presence Coverage::find_service(std::string_view name) const {
    const auto now = lists();
    if (now->services->contains_any_case(name)) return mark(name);
    return now->knows(name) ? Presence::elsewhere : Presence::missing;
}

Presence Coverage::find_node(std::string_view name) const {
    return lists()->nodes->contains_any_case(name) ? mark(name) : Presence::elsewhere;
}

void Coverage::remove_gone(const catalog::Publication& publication) { change(publication, false); }

void Coverage::add_new(const catalog::Publication& publication) { change(publication, true); }

void Coverage::change(const catalog::Publication& publication, bool adds) {
    auto next = *lists();
    if (publication.directory) next.directory = publication.directory;
    if (publication.remote_directory) next.remote = publication.remote_directory;
    change_list(next.services, publication.services, adds, [](auto& view) { return view.name; });
    change_list(next.nodes, publication.nodes, adds, [](auto& view) { return view.record.name; });
    lists_.store(std::move(next));
}

void Coverage::forget_demand() {
    for (auto& mark : demand_) mark.store(false, std::memory_order_relaxed);
}

}  // namespace agent::following
