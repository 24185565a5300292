#pragma once
// Runs a program in the foreground for a command, as env(1) and timeout(1) do: the program uses our
// standard input and output and gets our signals, and we return its exit code.
//
// Fed by:  `roster run`, `roster lock`, `roster elect`.
// Thread:  main's, the only one that takes signals: start() blocks those that it passes on.
// Holds:   the program gets each signal once; a terminal sends Ctrl-C to both of us. Signals that
//          we were started to ignore, for example by nohup(1), are not passed on.
// Fails:   start(), if the program cannot run.

#include "agent/base/host/child_process.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/posix/stream_descriptor.hpp>

#include <csignal>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace agent::host {

struct RunnerOptions {
    std::vector<std::string> program;
    std::vector<std::pair<std::string, std::string>> environment = {};  // in addition to ours
    std::function<coord::Task<void>()> before_end = {};  // awaited before SIGTERM is passed on
    bool is_guarded = false;  // all that it starts ends before wait() returns: guarded_program.hpp
};

class Runner {
public:
    Runner(boost::asio::io_context& io, RunnerOptions options);
    ~Runner();
    Runner(const Runner&) = delete;
    Runner& operator=(const Runner&) = delete;

    // Call it once. Afterwards, signals no longer end us.
    coord::Fallible start();
    // Call it once, after start(). Returns the exit code as shells do: 128 + N if signal N ended
    // the program.
    coord::Task<int> wait();
    // SIGTERM and SIGKILL to a guarded program and everything that it has started.
    void terminate_all();
    void kill_all();
    void send(int signal) { program_.send(signal); }
    // Whether we have got SIGINT, SIGQUIT or SIGTERM.
    [[nodiscard]] bool is_told_to_end() const { return is_told_to_end_; }

private:
    coord::Task<void> pass_signals();

    boost::asio::io_context& io_;
    ChildProcess program_;
    std::function<coord::Task<void>()> before_end_;
    ::sigset_t blocked_before_{};
    boost::asio::posix::stream_descriptor signals_;  // a signalfd
    bool is_told_to_end_ = false;
};

}  // namespace agent::host
