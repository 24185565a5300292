#pragma once
// Runs a program as a child process: script checks, and the commands of `roster watch` and `roster
// run`.
//
// Fed by:  linux_programs(), cli/watch_command, runner.
// Thread:  the one that runs `io`; nothing here blocks it.
// Holds:   the child inherits only the descriptors 0, 1 and 2, and has no signal blocked. It
//          ignores only signals that we were started to ignore. Destroying this object kills a
//          child that still runs, together with its own process group, if it has one.
// Fails:   start(), if the program cannot run. How a program ended is a ChildEnd.

#include "agent/base/host/programs.hpp"
#include "coord/base/async.hpp"
#include "coord/base/fallible.hpp"

#include <boost/asio/io_context.hpp>

#include <memory>

namespace agent::host {

class ChildProcess final : public Child {
public:
    ChildProcess(boost::asio::io_context& io, ChildOptions options);
    ~ChildProcess() override;

    coord::Fallible start() override;
    coord::Task<ChildEnd> wait() override;
    [[nodiscard]] const ChildEnd& so_far() const override;
    void send(int signal) override;
    void kill() override;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::host
