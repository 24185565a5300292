#include "agent/discovery/checks/quarantine.hpp"

#include "agent/base/model/service.hpp"
#include "agent/discovery/checks/entry_quarantine.hpp"
#include "coord/base/file.hpp"
#include "coord/base/log.hpp"

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <iterator>
#include <stdexcept>
#include <unistd.h>
#include <utility>

namespace agent::checks {
namespace {

struct CrashNote {
    int file;
    std::string line;
};

// Read by the signal handler.
std::array<std::atomic<const CrashNote*>, 1024> runs;
std::atomic_flag crashed;

struct Watched {
    int signal;
    struct sigaction before;
};
std::array<Watched, 5> watched{
    {{SIGABRT, {}}, {SIGSEGV, {}}, {SIGBUS, {}}, {SIGFPE, {}}, {SIGILL, {}}}};

// Async-signal-safe: signal-safety(7).
void note_crash(int signal, ::siginfo_t* why, void* /*context*/) {
    if (!crashed.test_and_set()) {
        EntryQuarantine::note_crash();
        for (const auto& run : runs) {
            const auto* note = run.load();
            if (note != nullptr && ::write(note->file, note->line.data(), note->line.size()) < 0)
                break;
        }
    }
    for (const auto& [number, before] : watched) {
        if (number == signal) ::sigaction(signal, &before, nullptr);
    }
    if (why->si_code <= 0) ::raise(signal);  // The kernel's own signals repeat by themselves.
}

}  // namespace

std::map<std::string, int> count_crashes(std::string_view notes) {
    std::map<std::string, int> counts;
    for (auto end = notes.find('\n'); end != std::string_view::npos; end = notes.find('\n')) {
        const auto id = read_component(notes.substr(0, end));
        if (id && !id->empty()) ++counts[*id];
        notes.remove_prefix(end + 1);
    }
    return counts;
}

Quarantine::Quarantine(std::filesystem::path file) : file_(std::move(file)) {
    std::ifstream in(file_, std::ios::binary);
    crashes_ = count_crashes(std::string{std::istreambuf_iterator<char>(in), {}});
    open();
    for (const auto& [id, count] : crashes_) {
        if (!holds(id)) continue;
        coord::logger("agent.checks")
            .error("check set aside: the agent crashed {} times while it ran check={} (`roster "
                   "quarantine restore` lets it run again)",
                   count,
                   id);
    }
}

Quarantine::~Quarantine() { ::close(notes_); }

void Quarantine::open() {
    const int fd = ::open(file_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (fd < 0)
        throw std::runtime_error("cannot write " + file_.string() + ": " + std::strerror(errno));
    if (notes_ < 0) {
        notes_ = fd;
        return;
    }
    ::dup3(fd, notes_, O_CLOEXEC);
    ::close(fd);
}

void Quarantine::watch_crashes() {
    // A separate stack, because the normal one may have overflowed.
    static std::array<std::byte, std::size_t{64} << 10U> stack;
    ::stack_t alternative{};
    alternative.ss_sp = stack.data();
    alternative.ss_size = stack.size();
    ::sigaltstack(&alternative, nullptr);
    for (auto& [signal, before] : watched) {
        struct sigaction action {};
        action.sa_sigaction = note_crash;
        action.sa_flags = SA_SIGINFO | SA_ONSTACK;
        ::sigaction(signal, &action, &before);
    }
}

bool Quarantine::holds(const std::string& check_id) const {
    const auto found = crashes_.find(check_id);
    return found != crashes_.end() && found->second >= crashes_max;
}

std::shared_ptr<const void> Quarantine::begin_run(const std::string& check_id) const {
    auto note =
        std::make_unique<const CrashNote>(CrashNote{notes_, escape_component(check_id) + "\n"});
    for (auto& run : runs) {
        const CrashNote* free = nullptr;
        if (!run.compare_exchange_strong(free, note.get())) continue;
        return {note.release(), [&run](const CrashNote* ended) {
                    run = nullptr;
                    delete ended;
                }};
    }
    return nullptr;  // All slots are taken: a crash does not count against this run.
}

void Quarantine::clear(const std::string& check_id) {
    if (crashes_.erase(check_id) == 0) return;
    std::string left;
    for (const auto& [id, count] : crashes_) {
        for (int i = 0; i < count; ++i) left += escape_component(id) + "\n";
    }
    try {
        coord::replace_file(file_, left);
        open();
    } catch (const std::runtime_error& unwritable) {
        // The check runs now, but is in quarantine again after a restart.
        coord::logger("agent.checks")
            .error("quarantine not written check={} why=\"{}\"", check_id, unwritable.what());
    }
}

}  // namespace agent::checks
