#pragma once
// Collects the problems of this host: those of the agent's parts every second, those of the host
// itself every ten seconds, and both whenever somebody asks.
//
// Fed by:  the host; the agent's parts, metrics and clock.
// Read by: Registrar, which publishes the problems; Witness and Investigation, which need to know
//          of a full disk; http, for `roster members NODE`, and for the overview, because on a
//          full disk the problems may never reach the tree.
// Thread:  agent. A thread of its own reads the file systems, because they may hang.
// Fails:   see host::Disks. A file system that does not answer within two seconds is left out.

#include "agent/base/host/disks.hpp"
#include "agent/base/host/threads.hpp"
#include "agent/status/overview/conditions.hpp"
#include "agent/status/overview/host_facts.hpp"
#include "agent/status/overview/overview.hpp"
#include "coord/base/async.hpp"
#include "coord/base/result.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::overview {

struct HostWatchOptions {
    std::string node;
    std::string version;
    std::filesystem::path data_dir;
    // See clients.hpp. It is called on the thread that reads the file systems.
    std::function<Clients(const std::vector<InstanceAddress>&, const std::string& node)>
        find_clients;
    std::function<std::int64_t()> clock_ms;        // milliseconds since 1970
    std::function<std::int64_t()> clock_ahead_ms;  // of the core's clock; negative: behind
    std::function<std::vector<coord::Metric>()> metrics;
    std::function<Problems()> problems;  // of the parts
    std::function<void(const Problems&)> publish;
    // Gets each change of what this agent knows by itself.
    std::function<void(OwnState)> show = [](const OwnState&) {};
    // Sends the core a write that changes nothing. Empty on a server that is alone, whose metrics
    // tell whether it takes writes. Others learn that only by trying.
    std::function<coord::Task<coord::Error>()> try_write = {};
    // Whether to try that every ten seconds, even without a request.
    std::function<bool()> doubts_writes = [] { return false; };
    // Refusals of this host's server do not matter then.
    std::function<bool()> uses_other_server = [] { return false; };
    std::chrono::milliseconds write_patience{2'000};
};

class HostWatch {
public:
    HostWatch(boost::asio::io_context& io,
              host::Threads& threads,
              host::Disks& disks,
              HostWatchOptions options);
    ~HostWatch();
    HostWatch(const HostWatch&) = delete;
    HostWatch& operator=(const HostWatch&) = delete;

    void start();
    void stop();

    // Returns only the clients of `instances`, if there are any.
    coord::Task<HostFacts> ask(std::vector<InstanceAddress> instances = {});
    // For somebody who wants to know whether all is well. Looks once a second at most, and may
    // take `write_patience`.
    coord::Task<void> look_now();
    // Why nothing can be written here; empty if that is possible.
    coord::Task<std::string> find_full_disk();
    // As last seen.
    [[nodiscard]] bool has_full_disk() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::overview
