#pragma once
// Tells a person who interrupts a command that the work which it follows goes on.
//
// Fed by:  the commands that wait for a job, a push, a drain or a change of the cluster.
// Thread:  main's.
// Holds:   the process still ends by the signal. An ignored signal stays ignored. Only the newest
//          notice is printed.

#include <csignal>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::cli {

// While it exists, SIGINT and SIGTERM first print "roster COMMAND: interrupted, but TEXT" on the
// process's standard error.
class InterruptNotice {
public:
    InterruptNotice(std::string_view command, std::string_view text);
    ~InterruptNotice();
    InterruptNotice(const InterruptNotice&) = delete;
    InterruptNotice& operator=(const InterruptNotice&) = delete;

private:
    std::string message_;
    std::vector<std::pair<int, struct ::sigaction>> former_;  // by signal
};

}  // namespace agent::cli
