#pragma once
// Updates HAProxy at once through its runtime socket. Also writes its file, so that a restart finds
// the same servers.
//
// Fed by:  Sinks.
// Thread:  agent; the file is written on a thread of `disk`.
// Holds:   after a change, HAProxy is asked whether it took effect. If only a few servers of a large
//          backend have changed, the replies to their commands say so, unless HAProxy has been
//          reloaded or a removed server still has sessions. Everything is compared every few
//          seconds, because a reload loses changes that are not in the file yet. The file is
//          written within a second or two, but less often if it is large and changes all the time.
//          If HAProxy refuses a change at run time, it is reloaded to read the file.
// Fails:   an error message. The file is kept up to date even while HAProxy is down.

#include "agent/base/config/settings/sinks.hpp"
#include "agent/base/host/former_processes.hpp"
#include "agent/base/host/local_socket.hpp"
#include "agent/discovery/sinks/haproxy.hpp"
#include "agent/discovery/sinks/placing.hpp"
#include "agent/discovery/sinks/retired_servers.hpp"
#include "agent/discovery/sinks/sink.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace agent::sinks {

// Sends commands to HAProxy's runtime socket; returns the replies.
coord::Task<Parsed<std::string>>
ask_haproxy(boost::asio::io_context& io, host::LocalSocket to, std::vector<std::string> commands);

// The file alone, which HAProxy reads when it starts or reloads.
class HaproxyFile : public Sink {
public:
    HaproxyFile(boost::asio::io_context& io,
                host::Programs& programs,
                coord::Executor& disk,
                const config::SinkConfig& config);

    coord::Task<Parsed<std::string>> render(DesiredSet set) override;
    coord::Task<Outcome> apply(DesiredSet set) override;

private:
    coord::Executor& disk_;
    config::SinkConfig config_;
    Placing placing_;
};

class HaproxySink : public Sink {
public:
    using Clock = std::chrono::steady_clock;

    HaproxySink(boost::asio::io_context& io,
                host::Programs& programs,
                coord::Executor& disk,
                const config::SinkConfig& config,
                std::function<Clock::time_point()> now = Clock::now);

    coord::Task<Parsed<std::string>> render(DesiredSet set) override;
    coord::Task<Outcome> apply(DesiredSet set) override;

private:
    struct File;

    // Sends the commands that need no comparison. Returns the services that need one.
    coord::Task<DesiredSet> send_changes(DesiredSet set);
    // Sends the commands that `due` needs. Returns the remaining differences.
    coord::Task<Parsed<HaproxyDifference>> steer(DesiredSet due);
    coord::Task<void> meet(HaproxyProcess process);
    // Deletes a server, unless HAProxy has used it lately. Returns false if HAProxy does not
    // answer.
    coord::Task<bool> remove(HaproxyPlace server);
    coord::Task<coord::Fallible> reload();
    // Reloads HAProxy for the changes that it lacks, if a reload may help now.
    coord::Task<void>
    make_up_for(std::vector<std::string> lacks, const DesiredSet& set, Outcome& outcome);
    coord::Task<bool> has_new_process();

    boost::asio::io_context& io_;
    host::Programs& programs_;
    coord::Executor& disk_;
    config::SinkConfig config_;
    std::function<Clock::time_point()> now_;
    host::LocalSocket socket_;
    std::shared_ptr<File> file_;
    RetiredServers retired_;
    std::map<std::string, SettledBackend> settled_;  // services that HAProxy has, by name
    Clock::time_point compared_at_;                  // when all services were last compared
    HaproxyProcess process_;                         // that answered last
    host::FormerProcesses processes_;                // all that have answered
    std::string keywords_;                           // of servers added at run time
    std::string unreadable_;                         // a file that may have more keywords
    std::vector<std::string> reloaded_for_;          // what HAProxy lacked
    Clock::time_point reloaded_at_;
    std::string reload_failure_;  // empty once a new process has answered
};

}  // namespace agent::sinks
