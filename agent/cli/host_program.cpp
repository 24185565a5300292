#include "agent/cli/host_program.hpp"

#include "agent/base/host/child_process.hpp"

#include <boost/asio/steady_timer.hpp>

#include <csignal>

namespace agent::cli {

std::string line_of(const Command& command) {
    std::string line;
    for (const auto& word : command) line += (line.empty() ? "" : " ") + word;
    return line;
}

CommandEnd run_to_end(const Command& command,
                      std::optional<std::chrono::milliseconds> patience,
                      std::size_t output_bytes_max) {
    boost::asio::io_context io;
    // If the caller holds Ctrl-C back, the terminal must not send it to the command either.
    ::sigset_t held{};
    ::pthread_sigmask(SIG_BLOCK, nullptr, &held);
    host::ChildProcess child(io,
                             {.args = command,
                              .own_group = sigismember(&held, SIGINT) == 1,
                              .capture = true,
                              .output_bytes_max = output_bytes_max});
    if (const auto started = child.start(); started.failed())
        return {line_of(command) + ": " + started.why(), {}};
    host::ChildEnd end;
    boost::asio::steady_timer deadline(io, std::chrono::steady_clock::time_point::max());
    if (patience) deadline.expires_after(*patience);
    bool is_late = false;
    deadline.async_wait([&](const auto& cancelled) {
        is_late = !cancelled;
        if (is_late) child.kill();
    });
    coord::spawn(io, "command", [&]() -> coord::Task<void> {
        end = co_await child.wait();
        deadline.cancel();
    });
    io.run();
    if (is_late) return {"'" + line_of(command) + "' did not end in time", {}};
    if (end.signal == 0 && end.exit_code == 0) return {{}, std::move(end.output)};
    while (end.output.ends_with('\n')) end.output.pop_back();
    return {"'" + line_of(command) + "' failed" + (end.output.empty() ? "" : ": " + end.output),
            {}};
}

}  // namespace agent::cli
