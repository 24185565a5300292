#pragma once
// This host, as Founding and Joining use it while the agent runs.
//
// Fed by:  HostMembership.
// Read by: Founding, Joining.
// Thread:  agent.

#include "agent/base/config/settings/cluster.hpp"
#include "agent/base/host/network.hpp"
#include "agent/cluster/authority/cluster_door.hpp"
#include "coord/client/client.hpp"

#include <boost/asio/io_context.hpp>

#include <cstdint>
#include <exception>
#include <filesystem>
#include <functional>
#include <string>
#include <utility>

namespace agent::authority {

struct ThisHost {
    boost::asio::io_context& io;
    const host::Network& network;
    coord::Client& client;
    std::string node;
    std::filesystem::path data_dir;
    std::function<std::int64_t()> clock_ms;          // milliseconds since 1970
    std::function<std::int64_t()> cluster_clock_ms;  // the same by the cluster's clock
    std::function<std::uint64_t()> member;           // this server's id in the core
    // Returns the id that the core in this directory has as a server; creates it if it has none.
    std::function<std::uint64_t(const std::filesystem::path& core)> member_id;
    std::function<void(std::string why)> restart;
    config::ClusterConfig cluster = {};
    bool has_core = true;  // false while it waits for its cluster: see AutoJoin
};

inline ClusterAnswer refuse(std::string why) { return {.refusal = std::move(why)}; }

// Credentials are saved by functions that throw if the disk fails. The operator gets the cause.
inline coord::Task<ClusterAnswer> refuse_if_thrown(coord::Task<ClusterAnswer> work) {
    try {
        co_return co_await std::move(work);
    } catch (const std::exception& failure) {
        co_return refuse(failure.what());
    }
}

}  // namespace agent::authority
