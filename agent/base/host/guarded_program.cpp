#include "agent/base/host/guarded_program.hpp"

#include "agent/base/host/descendants.hpp"
#include "agent/base/host/program_rights.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <fcntl.h>
#include <new>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

namespace agent::host {
namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

constexpr auto leftover_patience = 1s;  // then SIGTERM
constexpr auto term_patience = 5s;      // then SIGKILL
constexpr auto kill_again_after = 50ms;
constexpr int report_descriptor = STDERR_FILENO + 1;  // for the errno of a program that cannot run
constexpr const char* guard_name = "program-guard";

using GuardDeadline = std::atomic<std::chrono::steady_clock::time_point>;
static_assert(GuardDeadline::is_always_lock_free);
GuardDeadline* guard_deadline = nullptr;  // in memory that the guards share with us; null: none

::sigset_t guard_signals() {
    ::sigset_t set;
    ::sigfillset(&set);
    return set;
}

[[noreturn]] void run_program(::pid_t guard, char* const* words, char* const* variables) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != guard) ::_exit(1);
    for (const int signal : {SIGPIPE, SIGCHLD}) ::signal(signal, SIG_DFL);
    ::sigset_t none;
    ::sigemptyset(&none);
    ::sigprocmask(SIG_SETMASK, &none, nullptr);
    int error = keep_killable();
    if (error == 0) {
        ::execvpe(words[0], words, variables);
        error = errno;
    }
    (void)!::write(report_descriptor, &error, sizeof error);
    ::_exit(1);
}

// `pkill -f` must not match the guard's command line: without the guard, nothing would stop the
// other processes.
void hide_words() {
    std::array<char, 4096> chunk{};
    const int file = ::open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC);
    std::size_t size = 0;
    for (::ssize_t part = 0; (part = ::read(file, chunk.data(), chunk.size())) > 0;)
        size += static_cast<std::size_t>(part);
    ::close(file);
    std::memset(::program_invocation_name, 0, size);
    if (size > 0) std::strncpy(::program_invocation_name, guard_name, size - 1);
}

// Waits for a signal, at most for `patience`. Returns its number, or -1 if none came.
int await_signal(std::chrono::nanoseconds patience, ::siginfo_t& info) {
    const auto signals = guard_signals();
    const ::timespec time{patience / 1s, (patience % 1s).count()};
    return ::sigtimedwait(&signals, &info, &time);
}

// The guard that does the work.
class ProgramGuard {
public:
    ProgramGuard(::pid_t owner, ::pid_t program, const char* name)
        : owner_(owner), program_(program), name_(name) {}

    int run() {
        must_kill_ = ::getppid() != owner_;
        while (is_running_ && !must_kill_) take_signal(std::chrono::hours(1));
        wait_for_others(leftover_patience);
        if (are_left_ && !must_kill_) {
            if (!is_stopping_)
                ::dprintf(
                    STDERR_FILENO, "roster: stopping processes that %s has left behind\n", name_);
            signal_descendants(SIGTERM);
        }
        wait_for_others(term_patience);
        while (are_left_) {
            signal_descendants(SIGKILL);
            take_signal(kill_again_after);
        }
        return code_;
    }

private:
    using Clock = std::chrono::steady_clock;

    void wait_for_others(Clock::duration patience) {
        const auto until = Clock::now() + patience;
        for (auto now = Clock::now(); are_left_ && !must_kill_ && now < until; now = Clock::now())
            take_signal(until - now);
    }

    void take_signal(std::chrono::nanoseconds patience) {
        ::siginfo_t info{};
        const int signal =
            await_signal(must_kill_ ? patience : std::min(patience, time_left()), info);
        if (signal == SIGCHLD || signal < 0)
            reap();
        else if (info.si_pid == owner_)
            obey(signal);
        must_kill_ = must_kill_ || ::getppid() != owner_ || time_left() == 0s;
    }

    static std::chrono::nanoseconds time_left() {
        const auto now = Clock::now();
        const auto end =
            guard_deadline == nullptr ? Clock::time_point::max() : guard_deadline->load();
        return std::max(end, now) - now;
    }

    void obey(int signal) {
        is_stopping_ = true;
        if (signal == signal_kill_all())
            must_kill_ = true;
        else if (signal == signal_terminate_all())
            signal_descendants(SIGTERM);
        else if (is_running_)
            ::kill(program_, signal);
    }

    // Orphans become our children. So when we have no children, all processes have ended.
    void reap() {
        int status = 0;
        ::pid_t ended = 0;
        while ((ended = ::waitpid(-1, &status, WNOHANG)) > 0) {
            if (ended != program_) continue;
            is_running_ = false;
            code_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
        }
        are_left_ = ended == 0;
    }

    ::pid_t owner_;
    ::pid_t program_;
    const char* name_;
    bool is_running_ = true;  // the program
    bool are_left_ = true;    // it, or others that it has started
    bool is_stopping_ = false;
    bool must_kill_ = false;
    int code_ = 0;
};

// Runs the guard that our caller knows. It forwards signals to the other guard. If that is killed,
// it kills the program and everything that the program has started.
int relay(::pid_t owner, ::pid_t guard) {
    bool is_orphan = false;
    for (;;) {
        if (!is_orphan && ::getppid() != owner) {
            is_orphan = true;
            ::kill(guard, signal_kill_all());
        }
        ::siginfo_t info{};
        const int signal = await_signal(std::chrono::hours(1), info);
        if (signal > 0 && signal != SIGCHLD && info.si_pid == owner) ::kill(guard, signal);
        int status = 0;
        ::pid_t ended = 0;
        while ((ended = ::waitpid(-1, &status, WNOHANG)) > 0 && ended != guard) {
        }
        if (ended != guard) continue;
        if (WIFEXITED(status)) return WEXITSTATUS(status);
        while (signal_descendants(SIGKILL) > 0) {
            while (::waitpid(-1, nullptr, WNOHANG) > 0) {
            }
            await_signal(kill_again_after, info);
        }
        return 128 + WTERMSIG(status);
    }
}

// Forks a child and becomes the subreaper of its orphans. Then leaves the program's process group, which
// `timeout --kill-after` and others kill as a whole. It leaves the session, too: otherwise the kernel takes the
// end of the program for the moment in which the group is orphaned, and hangs up on it if it has a stopped
// process.
template <class Run>
::pid_t fork_below(Run run) {
    ::signal(SIGCHLD, SIG_DFL);
    ::prctl(PR_SET_NAME, guard_name);
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);
    ::prctl(PR_SET_PDEATHSIG, SIGCHLD);
    const auto self = ::getpid();
    const auto child = ::fork();
    if (child == 0) run(self);
    const int error = errno;
    if (child < 0) (void)!::write(report_descriptor, &error, sizeof error);
    ::close(report_descriptor);
    ::setsid();  // It fails only for the leader of a group, which is not the caller's then.
    hide_words();
    return child;
}

// Until the program has ended, nothing here allocates memory: a test has other threads when it forks.
[[noreturn]] void run_guard(::pid_t owner, int told, char* const* words, char* const* variables) {
    ::dup3(told, report_descriptor, O_CLOEXEC);
    ::closefrom(report_descriptor + 1);
    const auto guard = fork_below([&](::pid_t relaying) {
        const auto program =
            fork_below([&](::pid_t guarding) { run_program(guarding, words, variables); });
        ::_exit(program < 0 ? 1 : ProgramGuard(relaying, program, words[0]).run());
    });
    ::_exit(guard < 0 ? 1 : relay(owner, guard));
}

}  // namespace

int signal_terminate_all() { return SIGRTMIN; }
int signal_kill_all() { return SIGRTMIN + 1; }

void set_guard_deadline(std::chrono::steady_clock::time_point time) {
    if (guard_deadline != nullptr) return guard_deadline->store(time);
    void* const shared = ::mmap(
        nullptr, sizeof(GuardDeadline), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED)
        throw std::bad_alloc();  // NOLINT(performance-no-int-to-ptr): libc's macro
    guard_deadline = new (shared) GuardDeadline(time);
}

int spawn_guarded(::pid_t* guard, char* const* words, char* const* variables, bool own_group) {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) return errno;
    const auto signals = guard_signals();
    ::sigset_t before;
    ::pthread_sigmask(SIG_BLOCK, &signals, &before);
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);  // kill_orphans() finds them among our children.
    const auto owner = ::getpid();
    *guard = ::fork();
    if (*guard == 0 && own_group) ::setpgid(0, 0);
    if (*guard == 0) run_guard(owner, ends[1], words, variables);
    int error = *guard < 0 ? errno : 0;
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
    ::close(ends[1]);
    // When the program has started, the pipe is closed without any data.
    if (*guard > 0 && ::read(ends[0], &error, sizeof error) > 0) ::waitpid(*guard, nullptr, 0);
    ::close(ends[0]);
    return error;
}

bool kill_orphans(const std::vector<::pid_t>& others) {
    for (const auto child : children_of(::getpid()))
        if (std::find(others.begin(), others.end(), child) == others.end())
            ::waitpid(child, nullptr, WNOHANG);
    return signal_descendants(SIGKILL, others) > 0;
}

}  // namespace agent::host
