#pragma once
// Compares the notifications of a TreeCache with the real subtree while it is being changed.

#include "coord/recipe/tree_cache.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace coord {

// Keeps a copy of the subtree like a user of the cache, and checks every guarantee of its header.
class ReportedTree {
public:
    TreeCacheCallbacks callbacks() {
        TreeCacheCallbacks functions;
        functions.put = [this](const CachedZnode& znode) { put(znode); };
        functions.removed = [this](std::string_view path, Zxid zxid) { remove(path, zxid); };
        functions.settled = [this](Zxid zxid) { settle(zxid); };
        return functions;
    }

    [[nodiscard]] std::map<std::string, std::string> znodes() const {
        std::map<std::string, std::string> all;
        for (const auto& [path, znode] : znodes_) all[path] = znode.data;
        return all;
    }

    std::vector<std::string> told;  // since it was last cleared
    std::size_t settled = 0;
    // The zxid of each `settled`, and the number of notifications up to it.
    std::vector<std::pair<Zxid, std::size_t>> steps;
    Zxid settled_at{};

private:
    void put(const CachedZnode& znode) {
        const auto before = znodes_.find(znode.path);
        if (before != znodes_.end()) {
            EXPECT_LE(before->second.stat.czxid, znode.stat.czxid) << znode.path;
            EXPECT_LT(before->second.stat.mzxid, znode.stat.mzxid) << znode.path << " told twice";
        }
        EXPECT_EQ(static_cast<std::size_t>(znode.stat.data_length), znode.data.size());
        znodes_[znode.path] = znode;
        told.push_back("put " + znode.path);
    }
    void remove(std::string_view path, Zxid at) {
        const auto before = znodes_.find(std::string(path));
        ASSERT_NE(before, znodes_.end()) << path << " was never there";
        EXPECT_GT(at, before->second.stat.mzxid) << path;
        znodes_.erase(before);
        told.push_back("removed " + std::string(path));
    }
    void settle(Zxid at) {
        EXPECT_GE(at, settled_at);
        settled_at = at;
        ++settled;
        steps.emplace_back(at, told.size());
    }

    std::map<std::string, CachedZnode> znodes_;
};

// Reads the subtree from the ensemble, znode by znode.
inline Task<void>
read(Client& client, std::string path, std::size_t depth, std::map<std::string, std::string>& out) {
    const auto children = co_await client.get_children(path);
    if (!children || depth == 0) co_return;
    for (const auto& name : children->names) {
        const auto child = path + "/" + name;
        const auto data = co_await client.get_data(child);
        if (data) out[child] = data->data;
        co_await read(client, child, depth - 1, out);
    }
}

// One client makes random writes, while another follows them over a link that breaks at random.
class Churn {
public:
    Churn(Client& client, std::string root, std::uint64_t seed)
        : client_(client), root_(std::move(root)), random_(seed) {}

    Task<void> run(std::size_t operations) {
        for (std::size_t i = 0; i < operations; ++i) co_await step();
        done = true;
    }

    std::size_t cut_at(std::size_t bytes) { return random_() % bytes; }
    bool done = false;

private:
    Task<void> step() {
        auto path = root_ + "/" + std::to_string(random_() % 8);
        if (random_() % 3 != 0) path += "/" + std::to_string(random_() % 8);
        switch (random_() % 4) {
            case 0: (void)co_await client_.remove(path); break;
            case 1: (void)co_await client_.set_data(path, std::to_string(random_())); break;
            case 2: co_await remove_below(path); break;
            default: (void)co_await client_.create(path, "new", CreateMode::persistent);
        }
    }
    Task<void> remove_below(std::string path) {
        const auto children = co_await client_.get_children(path);
        if (!children) co_return;
        std::vector<Op> ops;
        for (const auto& name : children->names) ops.push_back(RemoveOp{path + "/" + name});
        ops.push_back(RemoveOp{path});
        (void)co_await client_.multi(ops);
    }

    Client& client_;
    std::string root_;
    std::mt19937_64 random_;
};

}  // namespace coord
