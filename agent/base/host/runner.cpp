#include "agent/base/host/runner.hpp"

#include "agent/base/host/guarded_program.hpp"
#include "agent/base/host/signals.hpp"

#include <csignal>
#include <sys/signalfd.h>
#include <unistd.h>
#include <utility>

namespace agent::host {
namespace {

namespace asio = boost::asio;

// Without SIGTSTP and SIGCONT: a shell's job control stops and continues both of us.
::sigset_t passed_signals() {
    ::sigset_t set;
    ::sigemptyset(&set);
    for (const int signal : without_ignored({SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2}))
        ::sigaddset(&set, signal);
    return set;
}

}  // namespace

Runner::Runner(asio::io_context& io, RunnerOptions options)
    : io_(io),
      program_(io,
               {.args = std::move(options.program),
                .environment = std::move(options.environment),
                .inherit_input = true,
                .is_guarded = options.is_guarded}),
      before_end_(std::move(options.before_end)),
      signals_(io) {
    ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked_before_);
}

Runner::~Runner() { ::pthread_sigmask(SIG_SETMASK, &blocked_before_, nullptr); }

coord::Fallible Runner::start() {
    const auto passed = passed_signals();
    ::pthread_sigmask(SIG_BLOCK, &passed, nullptr);
    signals_.assign(::signalfd(-1, &passed, SFD_CLOEXEC | SFD_NONBLOCK));
    auto started = program_.start();
    if (!started.failed()) coord::spawn(io_, "signals", pass_signals());
    return started;
}

coord::Task<void> Runner::pass_signals() {
    for (;;) {
        ::signalfd_siginfo signal{};
        const auto [error, size] = co_await signals_.async_read_some(
            asio::buffer(&signal, sizeof signal), coord::use_tuple);
        if (error) co_return;
        const auto number = static_cast<int>(signal.ssi_signo);
        note_signal(number);
        if (number == SIGINT || number == SIGQUIT || number == SIGTERM) is_told_to_end_ = true;
        // The kernel sends a terminal's keys to every program in the foreground.
        const bool is_key = signal.ssi_code == SI_KERNEL && number != SIGHUP;
        if (is_key) continue;
        const auto before_end = number == SIGTERM ? std::exchange(before_end_, {}) : nullptr;
        if (before_end) co_await before_end();
        program_.send(number);
    }
}

void Runner::terminate_all() { program_.send(signal_terminate_all()); }

void Runner::kill_all() { program_.kill(); }

coord::Task<int> Runner::wait() {
    const auto end = co_await program_.wait();
    signals_.close();
    co_return end.signal != 0 ? 128 + end.signal : end.exit_code;
}

}  // namespace agent::host
