#pragma once
// Runs a program as a child process: script checks, and the commands of `roster watch` and `roster
// run`.
//
// Fed by:  checks/script_check, cli/watch_command, runner.
// Thread:  the one that runs `io`; nothing here blocks it.
// Holds:   the child inherits only the descriptors 0, 1 and 2, and has no signal blocked. It
//          ignores only signals that we were started to ignore. Destroying this object kills a
//          child that still runs, together with its own process group, if it has one.
// Fails:   start(), if the program cannot run. How a program ended is a ChildEnd.

#include "coord/base/async.hpp"
#include "coord/base/fallible.hpp"

#include <boost/asio/io_context.hpp>

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace agent::host {

struct ChildOptions {
    std::vector<std::string> args;  // the program first; looked for in $PATH
    std::vector<std::pair<std::string, std::string>> environment = {};  // in addition to ours
    std::string input = {};            // the content of its standard input
    bool inherit_input = false;        // its standard input is ours
    bool own_group = false;            // a process group of its own, killed as a whole
    bool is_guarded = false;           // see guarded_program.hpp; with our standard streams
    bool capture = false;              // keep stdout and stderr; otherwise, it writes to ours
    std::size_t output_bytes_max = 0;  // the last ones are kept
    bool keeps_daemons = false;  // processes that outlive it can still write to the captured output
    bool dies_with_us = false;   // if this process dies while it runs, its own group is killed
};

struct ChildEnd {
    int exit_code = 0;  // when no signal ended it
    int signal = 0;
    std::string output = {};
    std::size_t output_bytes = 0;  // in total
};

class ChildProcess {
public:
    ChildProcess(boost::asio::io_context& io, ChildOptions options);
    ~ChildProcess();
    ChildProcess(const ChildProcess&) = delete;
    ChildProcess& operator=(const ChildProcess&) = delete;

    coord::Fallible start();  // call it once
    // Call it once, after start(). Completes when the child itself has ended, even if processes
    // that it started still run.
    coord::Task<ChildEnd> wait();
    // Its output so far; valid until wait() completes.
    [[nodiscard]] const ChildEnd& so_far() const;
    void send(int signal);
    void kill();  // SIGKILL; wait() then ends soon

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::host
