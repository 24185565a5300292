#include "modules/fleet/coordination/coordination.hpp"

#include "coord/base/encoding.hpp"
#include "coord/proto/path.hpp"
#include "coord/recipe/lock_list.hpp"

#include <algorithm>
#include <utility>

namespace agent::coordination {
namespace {

constexpr std::string_view ids_root = "/roster/ids";
constexpr std::string_view queues_root = "/roster/queues";
constexpr std::size_t entries_listed_max = 1000;
constexpr std::size_t queues_known_max = 32;

std::vector<LockHolder> holders_of(const std::vector<coord::LockParty>& parties) {
    std::vector<LockHolder> holders;
    for (const auto& party : parties)
        holders.push_back({parse_label(party.data),
                           party.contender.kind == coord::LockKind::shared,
                           party.since_ms,
                           static_cast<std::int64_t>(party.fence)});
    return holders;
}

// Returns nothing if no znode can have this name.
std::optional<std::string> queue_path(const std::string& name) {
    auto path = std::string(queues_root) + "/" + name;
    const bool is_usable = coord::is_valid_path(path) && coord::parent_path(path) == queues_root;
    return is_usable ? std::optional(std::move(path)) : std::nullopt;
}

}  // namespace

Coordination::Coordination(coord::Client& client)
    : client_(client), ids_(client, std::string(ids_root)) {}

coord::Task<coord::Result<std::vector<HeldLock>>> Coordination::locks() {
    auto children = co_await client_.get_children(std::string(coord::locks_root));
    if (!children && children.error() != coord::Errc::no_node) co_return children.error();
    std::vector<std::string> names;
    if (children) names = std::move(children->names);
    std::sort(names.begin(), names.end());
    names.resize(std::min(names.size(), locks_listed_max));
    std::vector<HeldLock> held;
    for (const auto& name : names) {
        // The name of a lock on a path is the path itself, percent-encoded.
        auto path = name.starts_with("%2F") ? coord::percent_decode(name) : std::nullopt;
        if (path && !coord::lock_path(*path)) path.reset();
        auto found = co_await lock(path.value_or(name));
        if (!found && found.error() == coord::Errc::no_auth) continue;  // its ACL denies us access
        if (!found) co_return found.error();
        if (!found->owners.empty()) held.push_back(std::move(*found));
    }
    co_return held;
}

coord::Task<coord::Result<HeldLock>> Coordination::lock(std::string name) {
    const auto path = coord::lock_path(name);
    if (!path) co_return coord::Errc::bad_arguments;
    const auto state = co_await coord::read_lock(client_, *path);
    if (!state) co_return state.error();
    co_return HeldLock{std::move(name), holders_of(state->owners), holders_of(state->waiting)};
}

coord::Task<coord::Result<std::size_t>> Coordination::break_lock(std::string name,
                                                                 coord::Note note) {
    const auto path = coord::lock_path(name);
    if (!path) co_return coord::Errc::bad_arguments;
    co_return co_await coord::break_lock(client_, *path, std::move(note));
}

coord::Task<coord::Result<std::int64_t>> Coordination::take_ids(std::string type,
                                                                std::int64_t count) {
    return ids_.take(std::move(type), count);
}

coord::Task<coord::Result<std::size_t>> Coordination::put(std::string queue, std::string data) {
    const auto path = queue_path(queue);
    if (!path) co_return coord::Errc::bad_arguments;
    co_return co_await coord::put_entry(client_, *path, std::move(data));
}

coord::Task<coord::Result<std::optional<std::string>>> Coordination::take(std::string queue) {
    const auto path = queue_path(queue);
    if (!path) co_return coord::Errc::bad_arguments;
    if (queues_.size() >= queues_known_max && !queues_.contains(*path)) queues_.clear();
    auto& known = queues_[*path];
    if (!known) known = std::make_shared<coord::QueueNames>();
    co_return co_await coord::take_entry(client_, *path, known);
}

coord::Task<coord::Result<std::vector<coord::QueueEntry>>> Coordination::list(std::string queue) {
    const auto path = queue_path(queue);
    if (!path) co_return coord::Errc::bad_arguments;
    co_return co_await coord::list_entries(client_, *path, entries_listed_max);
}

}  // namespace agent::coordination
