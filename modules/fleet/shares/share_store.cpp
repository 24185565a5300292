#include "modules/fleet/shares/share_store.hpp"

#include "coord/recipe/update_znode.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace agent::shares {
namespace {

using coord::Errc;

constexpr int open_attempts_max = 20;
constexpr std::size_t removed_at_once_max = 1000;
constexpr std::string_view closing_prefix = "closing-";

coord::Task<coord::Error>
create_share(coord::Client& client, const SharePaths& paths, std::uint32_t parts) {
    const auto root = co_await client.exists(std::string(shares_root));
    if (!root && root.error() != Errc::no_node) co_return root.error();
    if (root && std::cmp_greater_equal(root->num_children, shares_max))
        co_return Errc::quota_exceeded;
    if (!root) {
        const auto made = co_await client.ensure_path(std::string(shares_root));
        if (!made) co_return made.error();
    }
    std::vector<coord::Op> ops{coord::CreateOp{paths.root, encode_size(parts)},
                               coord::CreateOp{paths.workers, {}},
                               coord::CreateOp{paths.parts, {}},
                               coord::CreateOp{paths.done, {}}};
    co_return co_await coord::commit_all(client, std::move(ops));
}

// Replaces the list of workers by a mark, and returns the mark's path. Each removal checks the
// mark, so a slow caller removes nothing of the next share with this name.
coord::Task<coord::Result<std::string>> close_share(coord::Client& client,
                                                    const SharePaths& paths) {
    const auto children = co_await client.get_children(paths.root);
    if (!children) co_return children.error();
    for (const auto& name : children->names)
        if (name.starts_with(closing_prefix)) co_return paths.root + "/" + name;
    const auto mark = paths.root + "/" + std::string(closing_prefix) +
                      std::to_string(static_cast<std::int64_t>(children->stat.czxid));
    std::vector<coord::Op> ops{coord::RemoveOp{paths.workers}, coord::CreateOp{mark, {}}};
    const auto refused = co_await coord::commit_all(client, std::move(ops));
    if (refused) co_return refused;
    co_return mark;
}

}  // namespace

coord::Task<coord::Result<ListedShare>> read_share(coord::Client& client, std::string name) {
    const SharePaths paths(name);
    const auto root = co_await client.get_data(paths.root);
    if (!root) co_return root.error();
    const auto done = co_await client.exists(paths.done);
    if (!done) co_return done.error();
    const auto children = co_await client.get_children(paths.workers);
    if (!children) co_return children.error();
    std::vector<std::string> znode_paths;
    for (const auto& worker : read_worker_names(children->names))
        if (znode_paths.size() < workers_max)
            znode_paths.push_back(paths.workers + "/" + worker.name);
    const auto znodes = co_await client.get_data_of(std::move(znode_paths));
    if (!znodes) co_return znodes.error();
    ListedShare share{std::move(name),
                      decode_size(root->data).value_or(0),
                      static_cast<std::uint32_t>(done->version)};
    for (const auto& znode : *znodes) {
        auto record = znode ? decode_worker(znode->data) : std::nullopt;
        if (record) share.workers.push_back({std::move(*record), znode->stat.ctime});
    }
    co_return share;
}

coord::Task<coord::Result<std::vector<ListedShare>>> list_shares(coord::Client& client) {
    auto children = co_await client.get_children(std::string(shares_root));
    if (!children && children.error() != Errc::no_node) co_return children.error();
    auto names = children ? std::move(children->names) : std::vector<std::string>();
    std::sort(names.begin(), names.end());
    names.resize(std::min(names.size(), shares_max));
    std::vector<ListedShare> shares;
    std::size_t workers = 0;
    for (const auto& name : names) {
        auto share = co_await read_share(client, name);
        if (!share && client.state() != coord::SessionState::connected) co_return share.error();
        if (!share) continue;  // It has just gone, or is not one of ours.
        workers += share->workers.size();
        if (workers > workers_listed_max) break;
        shares.push_back(std::move(*share));
    }
    co_return shares;
}

coord::Task<coord::Error>
open_share(coord::Client& client, std::string name, std::uint32_t parts, bool anew) {
    const SharePaths paths(name);
    coord::Error error;
    for (int attempt = 0; attempt < open_attempts_max; ++attempt) {
        error = co_await create_share(client, paths, parts);
        if (error != Errc::node_exists && error != Errc::quota_exceeded) co_return error;
        std::vector<std::string> wanted{paths.root, paths.done, paths.workers};
        const auto found = co_await client.get_data_of(std::move(wanted));
        if (!found) co_return found.error();
        const auto& root = found->at(0);
        const auto& done = found->at(1);
        const auto& workers = found->at(2);
        if (!root) continue;
        const bool is_same = decode_size(root->data) == parts;
        const bool is_used = workers && workers->stat.num_children > 0;
        if (is_used) co_return is_same ? coord::Error() : coord::Error(Errc::bad_arguments);
        const bool is_open = workers && done && std::cmp_less(done->stat.version, parts);
        if (is_same && is_open && !anew) co_return coord::Error();
        const auto refused = co_await forget_share(client, name);
        if (refused && refused != Errc::no_node && refused != Errc::not_empty) co_return refused;
    }
    co_return error;
}

coord::Task<coord::Error> forget_share(coord::Client& client, std::string name) {
    const SharePaths paths(name);
    const auto mark = co_await close_share(client, paths);
    if (!mark) co_return mark.error();
    const auto parts = co_await client.get_children(paths.parts);
    if (!parts) co_return parts.error();
    for (std::span left(parts->names); !left.empty();) {
        const auto count = std::min(left.size(), removed_at_once_max);
        std::vector<coord::Op> ops{coord::CheckOp{*mark}};
        for (const auto& part : left.first(count))
            ops.emplace_back(coord::RemoveOp{paths.parts + "/" + part});
        const auto refused = co_await coord::commit_all(client, std::move(ops));
        if (refused) co_return refused;
        left = left.subspan(count);
    }
    std::vector<coord::Op> ops{coord::RemoveOp{*mark},
                               coord::RemoveOp{paths.parts},
                               coord::RemoveOp{paths.done},
                               coord::RemoveOp{paths.root}};
    co_return co_await coord::commit_all(client, std::move(ops));
}

}  // namespace agent::shares
