#include "agent/base/host/child_process.hpp"

#include "agent/base/host/descendants.hpp"
#include "agent/base/host/guarded_program.hpp"
#include "agent/base/model/secret_text.hpp"

#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <optional>
#include <set>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

namespace agent::host {
namespace {

namespace asio = boost::asio;

constexpr std::chrono::milliseconds orphan_patience{50};

// The guards that this thread has started and not yet reaped. None of them is an orphan of another.
std::set<::pid_t>& living_guards() {
    thread_local std::set<::pid_t> guards;
    return guards;
}

// A descriptor that closes itself.
class Descriptor {
public:
    explicit Descriptor(int number) : number_(number) {}
    ~Descriptor() {
        if (number_ >= 0) ::close(number_);
    }
    Descriptor(const Descriptor&) = delete;
    Descriptor& operator=(const Descriptor&) = delete;
    [[nodiscard]] int get() const { return number_; }
    int release() { return std::exchange(number_, -1); }

private:
    int number_;
};

// Returns the input as a file in memory, so that we need not wait until the child has read it.
int input_file(const std::string& input, bool inherit) {
    if (inherit) return ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (input.empty()) return ::open("/dev/null", O_RDONLY | O_CLOEXEC);
    Descriptor file(::memfd_create("input", MFD_CLOEXEC));
    std::size_t written = 0;
    while (file.get() >= 0 && written < input.size()) {
        const auto size = ::write(file.get(), input.data() + written, input.size() - written);
        if (size <= 0) return -1;
        written += static_cast<std::size_t>(size);
    }
    ::lseek(file.get(), 0, SEEK_SET);
    return file.release();
}

// Returns our environment with the additions, which replace variables of the same name.
std::vector<std::string>
environment(const std::vector<std::pair<std::string, std::string>>& additions) {
    std::vector<std::string> all;
    for (char** one = ::environ; *one != nullptr; ++one) {
        const std::string_view entry = *one;
        const auto replaced =
            std::any_of(additions.begin(), additions.end(), [&](const auto& added) {
                return entry.substr(0, entry.find('=')) == added.first;
            });
        if (!replaced) all.emplace_back(entry);
    }
    for (const auto& [name, value] : additions) all.push_back(name + "=" + value);
    return all;
}

std::vector<char*> pointers(std::vector<std::string>& texts) {
    std::vector<char*> all;
    for (auto& text : texts) all.push_back(text.data());
    all.push_back(nullptr);
    return all;
}

// The child starts without blocked signals, and does not ignore those that we have chosen to
// ignore. It may have its own process group.
class SpawnAttributes {
public:
    explicit SpawnAttributes(bool own_group) {
        ::posix_spawnattr_init(&attributes_);
        ::sigset_t set;
        ::sigemptyset(&set);
        ::posix_spawnattr_setsigmask(&attributes_, &set);
        ::sigaddset(&set, SIGPIPE);
        ::sigaddset(&set, SIGCHLD);
        ::posix_spawnattr_setsigdefault(&attributes_, &set);
        ::posix_spawnattr_setpgroup(&attributes_, 0);
        const auto group = own_group ? POSIX_SPAWN_SETPGROUP : 0;
        const auto flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | group;
        ::posix_spawnattr_setflags(&attributes_, static_cast<short>(flags));
    }
    ~SpawnAttributes() { ::posix_spawnattr_destroy(&attributes_); }
    SpawnAttributes(const SpawnAttributes&) = delete;
    SpawnAttributes& operator=(const SpawnAttributes&) = delete;
    [[nodiscard]] const ::posix_spawnattr_t* get() const { return &attributes_; }

private:
    ::posix_spawnattr_t attributes_{};
};

// The descriptors of the child. All others are closed, because Asio's sockets are not
// close-on-exec.
class SpawnFiles {
public:
    SpawnFiles(int input, int output) {
        ::posix_spawn_file_actions_init(&actions_);
        ::posix_spawn_file_actions_adddup2(&actions_, input, STDIN_FILENO);
        if (output >= 0) {
            ::posix_spawn_file_actions_adddup2(&actions_, output, STDOUT_FILENO);
            ::posix_spawn_file_actions_adddup2(&actions_, output, STDERR_FILENO);
        }
        ::posix_spawn_file_actions_addclosefrom_np(&actions_, STDERR_FILENO + 1);
    }
    ~SpawnFiles() { ::posix_spawn_file_actions_destroy(&actions_); }
    SpawnFiles(const SpawnFiles&) = delete;
    SpawnFiles& operator=(const SpawnFiles&) = delete;
    [[nodiscard]] const ::posix_spawn_file_actions_t* get() const { return &actions_; }

private:
    ::posix_spawn_file_actions_t actions_{};
};

// Starts a shell in a process group of its own. Returns -1 if that fails.
::pid_t spawn_shell(std::string script, int input) {
    std::vector<std::string> words{"/bin/sh", "-c", std::move(script)};
    const SpawnFiles files(input, -1);
    const SpawnAttributes attributes(true);
    const auto arguments = pointers(words);
    ::pid_t shell = -1;
    const int error = ::posix_spawn(
        &shell, arguments.front(), files.get(), attributes.get(), arguments.data(), ::environ);
    return error == 0 ? shell : -1;
}

// Kills a process group if this process dies while the object exists: a shell waits for the end of
// a pipe that only we hold open. PR_SET_PDEATHSIG would not reach the children of the group's leader.
class GroupWatchdog {
public:
    explicit GroupWatchdog(::pid_t group) {
        std::array<int, 2> ends{-1, -1};
        if (::pipe2(ends.data(), O_CLOEXEC) != 0) return;
        const Descriptor read_end(ends[0]);
        write_end_.emplace(ends[1]);
        shell_ = spawn_shell("read line; kill -s KILL -- -" + std::to_string(group), ends[0]);
    }
    ~GroupWatchdog() {
        if (shell_ < 0) return;
        ::kill(shell_, SIGKILL);
        while (::waitpid(shell_, nullptr, 0) < 0 && errno == EINTR) {
        }
    }
    GroupWatchdog(const GroupWatchdog&) = delete;
    GroupWatchdog& operator=(const GroupWatchdog&) = delete;

private:
    std::optional<Descriptor> write_end_;
    ::pid_t shell_ = -1;
};

}  // namespace

struct ChildProcess::State {
    State(asio::io_context& context, ChildOptions given)
        : io(context), options(std::move(given)), process(io), output(io) {}

    ~State() {
        kill();
        living_guards().erase(id);
    }

    coord::Fallible start() {
        if (options.args.empty() || options.args.front().empty())
            return coord::failure("no program given");
        const Descriptor input(input_file(options.input, options.inherit_input));
        if (input.get() < 0) return failed("its input");
        std::array<int, 2> ends{-1, -1};
        if (options.capture && ::pipe2(ends.data(), O_CLOEXEC) != 0) return failed("a pipe");
        Descriptor read_end(ends[0]);
        const Descriptor write_end(ends[1]);

        auto words = options.args;
        auto variables = environment(options.environment);
        const SpawnFiles files(input.get(), write_end.get());
        const SpawnAttributes attributes(options.own_group);
        const auto arguments = pointers(words);
        const auto settings = pointers(variables);
        if (options.is_guarded) others = children_of(::getpid());
        std::erase_if(others, [](::pid_t child) { return living_guards().contains(child); });
        const int error =
            options.is_guarded
                ? spawn_guarded(&id, arguments.data(), settings.data(), options.own_group)
                : ::posix_spawnp(&id,
                                 words.front().c_str(),
                                 files.get(),
                                 attributes.get(),
                                 arguments.data(),
                                 settings.data());
        if (error != 0) {
            id = -1;
            return coord::failure("cannot run " + name_command(words.front()) + ": " +
                                  std::strerror(error));
        }
        const auto descriptor = static_cast<int>(::syscall(SYS_pidfd_open, id, 0));
        if (descriptor < 0) return abandon(failed("a process descriptor"));
        process.assign(descriptor);
        if (options.dies_with_us) watchdog.emplace(id);
        if (options.is_guarded) living_guards().insert(id);
        if (options.capture) {
            ::fcntl(read_end.get(), F_SETFL, O_NONBLOCK);
            output.assign(read_end.release());
        }
        return {};
    }

    // Kills a child that cannot be watched.
    coord::Fallible abandon(coord::Fallible why) {
        kill();
        ::waitpid(std::exchange(id, -1), nullptr, 0);
        return why;
    }

    static coord::Fallible failed(const std::string& what) {
        return coord::failure("cannot create " + what + ": " + std::strerror(errno));
    }

    void send(int signal) const {
        if (id > 0) ::kill(options.own_group && !options.is_guarded ? -id : id, signal);
    }

    void kill() const { send(options.is_guarded ? signal_kill_all() : SIGKILL); }

    void keep(std::string_view text) {
        end.output_bytes += text.size();
        end.output += text;
        if (end.output.size() > options.output_bytes_max) {
            end.output.erase(0, end.output.size() - options.output_bytes_max);
        }
    }

    // Reads what is in the pipe, but no more than a pipe can hold. Returns false at the end of the
    // output.
    bool drain() {
        constexpr std::size_t pipe_bytes = 65536;
        std::size_t drained = 0;
        while (drained < pipe_bytes) {
            const auto size = ::read(output.native_handle(), chunk.data(), chunk.size());
            if (size < 0) return errno == EAGAIN || errno == EINTR;
            if (size == 0) return false;
            drained += static_cast<std::size_t>(size);
            keep({chunk.data(), static_cast<std::size_t>(size)});
        }
        return true;
    }

    // Waits first and reads then, so that no output is lost between reading and keeping it.
    static coord::Task<void> read_output(std::shared_ptr<State> self) {
        for (;;) {
            const auto [error] = co_await self->output.async_wait(
                asio::posix::stream_descriptor::wait_read, coord::use_tuple);
            if (error || !self->output.is_open() || !self->drain()) co_return;
        }
    }

    void reap() {
        watchdog.reset();
        ::siginfo_t info{};
        ::waitid(P_PIDFD, static_cast<::id_t>(process.native_handle()), &info, WEXITED | WNOHANG);
        (info.si_code == CLD_EXITED ? end.exit_code : end.signal) = info.si_status;
        living_guards().erase(std::exchange(id, -1));
        process.close();
    }

    [[nodiscard]] std::vector<::pid_t> spared() const {
        auto all = others;
        all.insert(all.end(), living_guards().begin(), living_guards().end());
        return all;
    }

    static coord::Task<void> end_orphans(std::shared_ptr<State> self) {
        asio::steady_timer timer(self->io);
        while (kill_orphans(self->spared())) {
            timer.expires_after(orphan_patience);
            co_await timer.async_wait(coord::use_tuple);
        }
    }

    // A daemon dies of SIGPIPE if nobody reads its output. So the pipe gets a reader that outlives
    // us, and ends with the last writer.
    static coord::Task<void> discard_output(std::shared_ptr<State> self) {
        const Descriptor pipe(self->output.release());
        ::fcntl(pipe.get(), F_SETFL, 0);
        const auto shell = spawn_shell("exec 3<&0 >/dev/null 2>&1; cat <&3 &", pipe.get());
        if (shell < 0) co_return;
        asio::steady_timer timer(self->io);
        while (::waitpid(shell, nullptr, WNOHANG) == 0) {
            timer.expires_after(std::chrono::milliseconds(2));
            co_await timer.async_wait(coord::use_tuple);
        }
    }

    static coord::Task<ChildEnd> wait(std::shared_ptr<State> self) {
        if (self->output.is_open()) coord::spawn(self->io, "child output", read_output(self));
        co_await self->process.async_wait(asio::posix::stream_descriptor::wait_read,
                                          coord::use_tuple);
        self->reap();
        const bool was_guard_killed = self->options.is_guarded && self->end.signal != 0;
        if (was_guard_killed) co_await end_orphans(self);
        if (self->output.is_open()) {
            const bool has_writers = self->drain();
            if (has_writers && self->options.keeps_daemons) co_await discard_output(self);
            self->output.close();
        }
        co_return std::move(self->end);
    }

    asio::io_context& io;
    ChildOptions options;
    asio::posix::stream_descriptor process;  // a pidfd: readable when the process has ended
    asio::posix::stream_descriptor output;
    ::pid_t id = -1;              // until the child is reaped
    std::vector<::pid_t> others;  // our children before a guarded one
    std::optional<GroupWatchdog> watchdog;
    std::array<char, 4096> chunk{};
    ChildEnd end;
};

ChildProcess::ChildProcess(asio::io_context& io, ChildOptions options)
    : state_(std::make_shared<State>(io, std::move(options))) {}

ChildProcess::~ChildProcess() { state_->kill(); }

coord::Fallible ChildProcess::start() { return state_->start(); }

coord::Task<ChildEnd> ChildProcess::wait() { return State::wait(state_); }

const ChildEnd& ChildProcess::so_far() const { return state_->end; }

void ChildProcess::send(int signal) { state_->send(signal); }

void ChildProcess::kill() { state_->kill(); }

Programs& linux_programs() {
    class LinuxPrograms final : public Programs {
    public:
        std::shared_ptr<Child> make_child(asio::io_context& io, ChildOptions options) override {
            return std::make_shared<ChildProcess>(io, std::move(options));
        }
    };
    static LinuxPrograms programs;
    return programs;
}

}  // namespace agent::host
