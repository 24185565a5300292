#include "agent/cli/interrupt_notice.hpp"

#include "agent/base/host/signals.hpp"
#include "coord/base/encoding.hpp"

#include <atomic>
#include <unistd.h>

namespace agent::cli {
namespace {

std::atomic<const std::string*> interrupt_message = nullptr;

// Calls only functions that are safe in a signal handler: see signal-safety(7).
void print_interrupt_message(int signal) {
    if (const auto* message = interrupt_message.load()) {
        [[maybe_unused]] const auto written =
            ::write(STDERR_FILENO, message->data(), message->size());
    }
    std::signal(signal, SIG_DFL);
    std::raise(signal);
}

}  // namespace

InterruptNotice::InterruptNotice(std::string_view command, std::string_view text)
    : message_(::isatty(STDERR_FILENO) == 1 ? "\n" : "") {  // A terminal has echoed "^C".
    message_.append("roster ").append(command).append(": interrupted, but ");
    message_.append(coord::printable(text, "\n")).append("\n");
    interrupt_message = &message_;
    struct ::sigaction action {};
    action.sa_handler = print_interrupt_message;
    for (const int signal : host::without_ignored({SIGINT, SIGTERM})) {
        struct ::sigaction former {};
        if (::sigaction(signal, &action, &former) == 0) former_.emplace_back(signal, former);
    }
}

InterruptNotice::~InterruptNotice() {
    for (const auto& [signal, former] : former_) ::sigaction(signal, &former, nullptr);
    interrupt_message = nullptr;
}

}  // namespace agent::cli
