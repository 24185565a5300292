#include "agent/discovery/registry/drained_znodes.hpp"

#include "agent/discovery/registry/recent_drains.hpp"
#include "coord/proto/path.hpp"
#include "coord/recipe/update_znode.hpp"

#include <optional>
#include <utility>
#include <vector>

namespace agent::registry {
namespace {

using coord::Errc;
using coord::Op;
using Found = std::optional<coord::ZnodeData>;

constexpr int conflicts_max = 100;

// Both znodes of a host.
struct Znodes {
    Found list;
    Found recent;
};

// Moves the list out of `known`, as there may be thousands of drains.
Drained take(const Znodes& znodes, KnownDrains& known) {
    Drained drained;
    if (znodes.list && znodes.list->data == known.text)
        drained = std::move(known.drained);
    else if (znodes.list)
        drained = decode_drained(znodes.list->data).value.value_or(Drained());
    known = {};
    std::vector<std::string> changed;
    if (znodes.recent) apply_recent(znodes.recent->data, drained, changed);
    return drained;
}

// `list`: what the znode should have; nothing: it should not exist. The list changes before its newest
// changes go: agents may see the events one by one, and must not take the old list for the whole.
std::vector<Op>
replace(const std::string& path, const Znodes& now, std::optional<std::string> list) {
    std::vector<Op> ops;
    const bool is_same = now.list ? list == now.list->data : !list;
    if (is_same && !now.recent) return ops;
    const bool is_gone = !list;
    if (is_gone && !now.recent) return {coord::RemoveOp{path, now.list->stat.version}};
    auto content = std::move(list).value_or("{}");
    if (now.list)
        ops.emplace_back(coord::SetDataOp{path, std::move(content), now.list->stat.version});
    else
        ops.emplace_back(coord::CreateOp{path, std::move(content), coord::CreateMode::persistent});
    if (now.recent) ops.emplace_back(coord::RemoveOp{recent_path(path), now.recent->stat.version});
    if (is_gone) ops.emplace_back(coord::RemoveOp{path});
    return ops;
}

coord::Task<coord::Result<Znodes>> read_both(coord::Client& client, std::string path) {
    std::vector<std::string> paths{path, recent_path(path)};
    auto found = co_await client.get_data_of(std::move(paths));
    if (!found) co_return found.error();
    Znodes znodes;
    auto* to = &znodes.list;
    for (auto& one : found.value()) {
        if (one)
            *to = std::move(one.value());
        else if (one.error() != Errc::no_node)
            co_return one.error();
        to = &znodes.recent;
    }
    co_return znodes;
}

coord::Task<coord::Error> write(coord::Client& client, std::vector<Op> ops, bool is_new) {
    if (is_new) {
        const auto made = co_await client.ensure_path(std::string(drained_root));
        if (!made) co_return made.error();
    }
    co_return co_await coord::commit_all(client, std::move(ops));
}

// Neither authors nor deadlines must cost a drain its place. It then ends at its time of day.
void make_fit(Drained& drained, std::string& list) {
    if (list.size() <= drained_bytes_max) return;
    for (auto& [id, drain] : drained.services) drain.by.clear();
    list = encode(drained);
    if (list.size() <= drained_bytes_max) return;
    for (auto& [id, drain] : drained.services) drain.deadline = {};
    list = encode(drained);
}

// Another agent may have added the first of the newest changes meanwhile.
bool is_conflict(const coord::Error& error) {
    return coord::is_conflict(error) || error == Errc::not_empty;
}

}  // namespace

Rejection refuse_drain(const std::string& why) {
    return {Rejection::Kind::unavailable,
            "the coordination core did not accept the change: " + why};
}

coord::Task<Verdict> change_drains(coord::Client& client,
                                   std::string path,
                                   KnownDrains& known,
                                   std::function<void(Drained&)> edit) {
    coord::Error error = Errc::bad_version;
    for (int i = 0; i < conflicts_max && is_conflict(error); ++i) {
        const auto found = co_await read_both(client, path);
        if (!found) co_return refuse_drain(found.error().message());
        auto drained = take(found.value(), known);
        edit(drained);
        std::optional<std::string> list;
        if (!drained.empty()) list = encode(drained);
        if (list) make_fit(drained, *list);
        if (list && list->size() > drained_bytes_max)
            co_return Rejection{
                Rejection::Kind::limit,
                "too many services of this host are drained individually: drain the host"};
        if (list) known = {*list, std::move(drained)};
        auto ops = replace(path, found.value(), std::move(list));
        if (ops.empty()) co_return Verdict{};
        error = co_await write(client, std::move(ops), !found->list);
    }
    if (error) co_return refuse_drain(error.message());
    co_return Verdict{};
}

coord::Task<bool>
add_recent_drain(coord::Client& client, std::string path, std::string line, std::size_t bytes_max) {
    const auto recent = recent_path(path);
    for (int i = 0; i < conflicts_max; ++i) {
        auto found = co_await client.get_data(recent);
        if (!found && found.error() != Errc::no_node) co_return false;
        auto lines = found ? std::move(found->data) : std::string();
        lines.append(line).append("\n");
        if (lines.size() > bytes_max) co_return false;
        coord::Error error;
        if (found) {
            const auto set =
                co_await client.set_data(recent, std::move(lines), found->stat.version);
            if (!set) error = set.error();
        } else {
            const auto made =
                co_await client.create(recent, std::move(lines), coord::CreateMode::persistent);
            if (!made) error = made.error();
            if (error == Errc::no_node) co_return false;
        }
        if (!coord::is_conflict(error)) co_return !error;
    }
    co_return false;
}

}  // namespace agent::registry
