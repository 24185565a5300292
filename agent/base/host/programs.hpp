#pragma once
// Runs other programs. ChildProcess is the Linux side, and says what a program inherits.
//
// Fed by:  script checks; run_command().
// Thread:  the one that runs `io`; nothing here blocks it.
// Fails:   start(), if the program cannot run. How a program ended is a ChildEnd.

#include "agent/base/host/interface.hpp"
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

// Destroying it kills a program that still runs.
class Child : public Interface {
public:
    virtual coord::Fallible start() = 0;  // call it once
    // Call it once, after start(). Completes when the child itself has ended, even if processes
    // that it started still run.
    virtual coord::Task<ChildEnd> wait() = 0;
    // Its output so far; valid until wait() completes.
    [[nodiscard]] virtual const ChildEnd& so_far() const = 0;
    virtual void send(int signal) = 0;
    virtual void kill() = 0;  // SIGKILL; wait() then ends soon
};

class Programs : public Interface {
public:
    virtual std::shared_ptr<Child> make_child(boost::asio::io_context& io,
                                              ChildOptions options) = 0;
};

Programs& linux_programs();

}  // namespace agent::host
