#pragma once
// Limits of the embedded core, with ZooKeeper's defaults where it has one.
//
// Fed by:  agent/base/config, from [coord.limits]; tests.
// Read by: coord/server, which counts every limit hit; docs/limits.md lists the counters.

#include <chrono>
#include <cstddef>

namespace coord {

struct ServerLimits {
    std::chrono::milliseconds tick{2000};  // sessions expire at multiples of this
    std::chrono::milliseconds session_timeout_min{4000};
    std::chrono::milliseconds session_timeout_max{40000};
    std::chrono::milliseconds handshake_timeout{10000};

    std::size_t frame_bytes_max = 1048575;  // jute.maxbuffer
    std::size_t connections_max = 20000;
    std::size_t connections_per_address_max = 1000;       // 0: no limit
    std::size_t auth_bytes_max = std::size_t{16} << 10U;  // of all ids that a connection has proven
    std::size_t outstanding_per_connection_max = 1000;
    // Above either limit, the server stops reading from connections that have outstanding requests.
    std::size_t outstanding_max = 100'000;
    std::size_t queued_bytes_max = std::size_t{64} << 20U;
    // Unsent output of a connection. Above the first limit, no further requests are read from it.
    // Above the second, it is closed.
    std::size_t output_pause_bytes = std::size_t{1} << 20U;
    std::size_t output_bytes_max = std::size_t{64} << 20U;
    // Unsent output of all connections. Above this, the connection with the most is closed.
    std::size_t output_bytes_total_max = std::size_t{256} << 20U;
    // How long the event loop may spend at a time on sending one change to its watchers.
    std::chrono::milliseconds turn_max{5};
    // Threads that send changes to followers. 0: one for every four processors, up to eight.
    std::size_t fan_out_threads = 0;
    // Changes that wait for one follower. Above this, it is told to read them itself.
    std::size_t follower_bytes_max = std::size_t{4} << 20U;

    // Size of all paths and data, which every server keeps in memory. Above this, new data is
    // refused; see write_need.hpp.
    std::size_t data_bytes_max = std::size_t{2} << 30U;

    std::size_t reply_children_max = 1'000'000;
    std::size_t reply_bytes_max = std::size_t{16} << 20U;  // for getChildren and multiRead
    std::size_t watches_max = 10'000'000;
    std::size_t watches_per_connection_max = 1'000'000;
    std::size_t watch_bytes_per_connection_max = std::size_t{64} << 20U;  // of their paths

    std::chrono::milliseconds reap_interval{60000};  // of containers and TTL znodes
    std::size_t reaped_per_interval_max = 10000;
};

// Calls visit(key, value, least, most) for every limit. The configuration, the four-letter word
// `conf` and tests all use this table. `Limits` is ServerLimits, const or not.
template <class Limits, class Visit>
void each_limit(Limits& limits, Visit visit) {
    using std::chrono::milliseconds;
    constexpr std::size_t mib = std::size_t{1} << 20U;
    constexpr std::size_t gib = mib << 10U;
    constexpr std::size_t many = 100'000'000;
    visit("tick", limits.tick, milliseconds(50), milliseconds(60'000));
    visit("session_timeout_min",
          limits.session_timeout_min,
          milliseconds(100),
          milliseconds(3'600'000));
    visit("session_timeout_max",
          limits.session_timeout_max,
          milliseconds(1'000),
          milliseconds(86'400'000));
    visit("handshake_timeout", limits.handshake_timeout, milliseconds(100), milliseconds(600'000));
    // The request, the ids of its connection and a nearly full entry before it must fit into 4 MiB:
    // the limit of a log entry, and of a message between servers.
    visit("frame_bytes_max", limits.frame_bytes_max, std::size_t{1024}, 3 * mib);
    visit("connections_max", limits.connections_max, std::size_t{1}, std::size_t{1'000'000});
    visit("connections_per_address_max",
          limits.connections_per_address_max,
          std::size_t{0},
          std::size_t{1'000'000});
    visit("auth_bytes_max", limits.auth_bytes_max, std::size_t{64}, mib / 2);
    visit("outstanding_per_connection_max",
          limits.outstanding_per_connection_max,
          std::size_t{1},
          std::size_t{1'000'000});
    visit("outstanding_max", limits.outstanding_max, std::size_t{1}, many);
    visit("queued_bytes_max", limits.queued_bytes_max, 8 * mib, 4 * gib);
    visit("output_pause_bytes", limits.output_pause_bytes, std::size_t{4096}, gib);
    visit("output_bytes_max", limits.output_bytes_max, mib, 4 * gib);
    visit("output_bytes_total_max", limits.output_bytes_total_max, 16 * mib, 1024 * gib);
    visit("turn_max", limits.turn_max, milliseconds(1), milliseconds(1'000));
    visit("fan_out_threads", limits.fan_out_threads, std::size_t{0}, std::size_t{64});
    // They are sent in one frame, and clients accept 16 MiB.
    visit("follower_bytes_max", limits.follower_bytes_max, std::size_t{1024}, 8 * mib);
    visit("data_bytes_max", limits.data_bytes_max, mib, 1024 * gib);
    visit("reply_children_max", limits.reply_children_max, std::size_t{1}, many);
    visit("reply_bytes_max", limits.reply_bytes_max, std::size_t{65536}, gib);
    visit("watches_max", limits.watches_max, std::size_t{0}, many);
    visit("watches_per_connection_max", limits.watches_per_connection_max, std::size_t{0}, many);
    visit("watch_bytes_per_connection_max",
          limits.watch_bytes_per_connection_max,
          std::size_t{0},
          4 * gib);
    visit("reap_interval", limits.reap_interval, milliseconds(100), milliseconds(86'400'000));
    visit("reaped_per_interval_max", limits.reaped_per_interval_max, std::size_t{1}, many);
}

}  // namespace coord
