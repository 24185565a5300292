#pragma once
// Tells a person and the journal that the core has lost its majority. There is no master then.
//
// Fed by:  this host's server, once a second; with an existing ensemble, the agent's session.
// Read by: a person, through Alerts; Journal, and afterwards all journals, through Notes.
// Thread:  agent. The file is written on the disk thread.
// Holds:   an election does not count, nor does a voter with a full disk. Each server with
//          [alerts] tells. It remembers that in a file, so that it tells the end also after a
//          restart. Of the servers that reach each other, the one with the lowest id writes the note.
//          With an existing ensemble, only the first three hosts tell, and each writes a note.
// Fails:   without the file, a restart repeats the alert or loses its end. That is logged.

#include "agent/discovery/catalog/views.hpp"
#include "agent/status/alerts/alerts.hpp"
#include "agent/status/journal/entry.hpp"
#include "coord/base/async.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/membership.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::alerts {

struct MajorityWatchOptions {
    std::string node;
    std::uint64_t member = 0;  // this host's server
    std::filesystem::path file;
    std::function<bool()> has_leader;
    std::function<bool()> has_session;  // this agent, so that it can write a note
    std::function<coord::Task<coord::MembershipAnswer>()>
        list_servers;                                       // empty: an existing ensemble
    std::function<bool()> is_chosen = [] { return true; };  // to tell; asked once for each loss
    std::function<void(journal::Entry)> record;             // in this agent's journal
    std::function<void(journal::Entry)> note;               // in all journals
    std::function<std::int64_t()> clock_ms;                 // since 1970
    std::chrono::milliseconds pause{1000};                  // between two looks
    std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
};

// Whether an agent without a server is one of the three hosts that tell: servers come first, and then
// the agents that follow all, by name.
bool is_chosen_to_tell(const std::string& node,
                       const std::vector<std::shared_ptr<const catalog::NodeView>>& hosts);

class MajorityWatch {
public:
    static constexpr bool has_no_problems = true;

    static constexpr std::chrono::seconds election_max{5};

    MajorityWatch(boost::asio::io_context& io,
                  coord::Executor& disk,
                  Alerts& alerts,
                  MajorityWatchOptions options);
    ~MajorityWatch();
    MajorityWatch(const MajorityWatch&) = delete;
    MajorityWatch& operator=(const MajorityWatch&) = delete;

    void start();
    void stop();

private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace agent::alerts
