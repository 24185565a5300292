// Tested by: tests/system/sites_test.py
#include "agent/discovery/remote/remote_writes.hpp"

#include "coord/proto/path.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace agent::remote {
namespace {

coord::Task<coord::Error> transact(coord::Client& client, std::vector<coord::Op> ops) {
    const auto done = co_await client.multi(std::move(ops));
    if (!done) co_return done.error();
    co_return done->first_error() == coord::Errc::ok ? coord::Error() : done->first_error();
}

// Returns the znodes of services that may be missing. `stored` is null if it may be out of date.
std::vector<std::string> find_parents(const std::vector<Write>& writes,
                                      const catalog::RemoteTree* stored) {
    std::set<std::string_view> parents;
    for (const auto& write : writes)
        if (write.kind == Write::Kind::create) parents.insert(coord::parent_path(write.path));
    std::erase_if(parents, [stored](std::string_view path) {
        const auto service = read_component(coord::node_name(path)).value_or("");
        return stored != nullptr && stored->services().contains(service);
    });
    return {parents.begin(), parents.end()};
}

coord::Op to_op(const Write& write) {
    if (write.kind == Write::Kind::remove) return coord::RemoveOp{write.path};
    if (write.kind == Write::Kind::set) return coord::SetDataOp{write.path, write.content};
    return coord::CreateOp{write.path, write.content};
}

}  // namespace

// Another site's keeper may create the znode of a service at the same moment, and the core removes one
// that is empty.
coord::Task<coord::Error> write_remote(coord::Client& client,
                                       const catalog::RemoteTree& stored,
                                       coord::Op fence,
                                       const std::vector<Write>& writes) {
    constexpr int attempts_max = 4;
    coord::Error error;
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
        std::vector<coord::Op> ops(1, fence);
        const auto parents = find_parents(writes, attempt == 0 ? &stored : nullptr);
        if (!parents.empty()) {
            const auto found = co_await client.get_data_of(parents);
            if (!found) co_return found.error();
            for (std::size_t i = 0; i < parents.size(); ++i)
                if (!(*found)[i])
                    ops.emplace_back(coord::CreateOp{parents[i], "", coord::CreateMode::container});
        }
        for (const auto& write : writes) ops.push_back(to_op(write));
        error = co_await transact(client, std::move(ops));
        if (error != coord::Errc::node_exists && error != coord::Errc::no_node) break;
    }
    co_return error;
}

// A transaction has no check that a znode is missing, but it can create the znode and remove it.
coord::Task<coord::Error>
remove_remote(coord::Client& client, const catalog::RemoteTree& stored, std::string site) {
    constexpr std::size_t bytes_aim = std::size_t{64} << 10U;
    std::vector<coord::Op> ops;
    ops.emplace_back(coord::CreateOp{sites::site_path(site), "{}"});
    ops.emplace_back(coord::RemoveOp{sites::site_path(site)});
    std::size_t bytes = 0;
    for (const auto& [service, parts] : stored.services()) {
        const auto part = std::ranges::find(parts, site, &catalog::SitePart::site);
        if (part == parts.end()) continue;
        for (auto at = part->instances.begin(); at != part->instances.end() && bytes < bytes_aim;
             ++at) {
            auto path = catalog::remote_path(
                {service, std::string(at->record.id()), std::string(at->record.node()), site});
            bytes += path.size();
            ops.emplace_back(coord::RemoveOp{std::move(path)});
        }
        if (bytes >= bytes_aim) break;
    }
    const auto root = co_await client.ensure_path(std::string(sites::sites_root));
    if (!root) co_return root.error();
    co_return co_await transact(client, std::move(ops));
}

}  // namespace agent::remote
