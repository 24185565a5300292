// Reading, writing and waiting, for simulated descriptors and for real files.

#include "tests/simulation/simulator/libc_descriptors.hpp"

#include "tests/simulation/simulator/libc.hpp"

#include <algorithm>
#include <array>
#include <cstdarg>
#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <unistd.h>

namespace simulation {
namespace {

Time to_deadline(int timeout_ms) {
    return timeout_ms < 0 ? never : now() + std::chrono::milliseconds(timeout_ms);
}

// A full disk refuses what would make a file longer. A file gets the time of its host.
template <class Write>
::ssize_t write_file(int file, ::off_t end, Write write) {
    if (running_process() == nullptr || file <= STDERR_FILENO) return write();
    const auto& host = running_process()->host;
    struct ::stat found {};
    if (host.free_bytes == 0 && ::fstat(file, &found) == 0 && end > found.st_size)
        return fail(ENOSPC);
    const auto size = write();
    const auto time = to_timespec(host.read_wall_clock());
    if (size > 0) ::futimens(file, std::array{time, time}.data());
    return size;
}

constexpr auto beyond_the_end = std::numeric_limits<::off_t>::max();

}  // namespace

::ssize_t read_parts(int number, std::span<const ::iovec> parts, bool may_wait) {
    return retry(number, may_wait, [&](Descriptor& descriptor) {
        ::ssize_t total = 0;
        for (const auto& part : parts) {
            const auto size = descriptor.read({static_cast<char*>(part.iov_base), part.iov_len});
            if (size < 0) return total > 0 ? total : size;
            total += size;
            if (std::cmp_less(size, part.iov_len)) break;
        }
        return total;
    });
}

std::string join_parts(std::span<const ::iovec> parts) {
    std::string bytes;
    for (const auto& part : parts)
        bytes.append(static_cast<const char*>(part.iov_base), part.iov_len);
    return bytes;
}

::ssize_t write_bytes(int number, std::string_view bytes, bool may_wait) {
    return retry(number, may_wait, [&](Descriptor& descriptor) { return descriptor.write(bytes); });
}

REPLACE(::ssize_t, read, (int number, void* into, std::size_t size)) {
    if (!is_simulated(number)) return REAL(read)(number, into, size);
    return read_parts(number, std::array{::iovec{into, size}}, true);
}

REPLACE(::ssize_t, readv, (int number, const ::iovec* parts, int count)) {
    if (!is_simulated(number)) return REAL(readv)(number, parts, count);
    return read_parts(number, {parts, parts + count}, true);
}

REPLACE(::ssize_t, write, (int number, const char* bytes, std::size_t size)) {
    if (is_simulated(number)) return write_bytes(number, {bytes, size}, true);
    return write_file(number, beyond_the_end, [&] { return REAL(write)(number, bytes, size); });
}

REPLACE(::ssize_t, writev, (int number, const ::iovec* parts, int count)) {
    const auto bytes = join_parts({parts, parts + count});
    return simulated_write(number, bytes.data(), bytes.size());
}

REPLACE(::ssize_t, pwrite, (int file, const void* bytes, std::size_t size, ::off_t offset)) {
    const auto end = offset + static_cast<::off_t>(size);
    return write_file(file, end, [&] { return REAL(pwrite)(file, bytes, size, offset); });
}

REPLACE(int, close, (int number)) {
    if (auto* const process = running_process()) {
        process->descriptors.erase(number);
        process->locked_files.erase(number);
    }
    if (!is_simulated(number)) return REAL(close)(number);
    return close_descriptor(number) ? 0 : fail(EBADF);
}

// NOLINTBEGIN(modernize-avoid-variadic-functions): libc declares them so.

REPLACE(int, fcntl, (int number, int command, ...)) {
    std::va_list arguments;
    va_start(arguments, command);
    const auto value = va_arg(arguments, long);
    va_end(arguments);
    if (!is_simulated(number)) return REAL(fcntl)(number, command, value);
    const auto descriptor = find_descriptor(number);
    if (!descriptor) return fail(EBADF);
    if (command == F_SETFL) descriptor->is_nonblocking = (value & O_NONBLOCK) != 0;
    if (command == F_GETFL) return descriptor->is_nonblocking ? O_NONBLOCK : 0;
    if (command == F_DUPFD_CLOEXEC) return open_descriptor(descriptor, descriptor->is_nonblocking);
    return command == F_SETFL || command == F_SETFD ? 0 : refuse("this command of fcntl()");
}

REPLACE(int, ioctl, (int number, unsigned long command, ...)) {
    std::va_list arguments;
    va_start(arguments, command);
    auto* const value = va_arg(arguments, int*);
    va_end(arguments);
    if (!is_simulated(number)) return REAL(ioctl)(number, command, value);
    const auto descriptor = find_descriptor(number);
    if (!descriptor) return fail(EBADF);
    if (command != FIONBIO) return refuse("this command of ioctl()");
    descriptor->is_nonblocking = *value != 0;
    return 0;
}

// NOLINTEND(modernize-avoid-variadic-functions)

// ---- waiting. Real files, such as Asio's pipe for signals, never have events.

REPLACE(int, poll, (::pollfd * entries, ::nfds_t count, int timeout_ms)) {
    const auto deadline = to_deadline(timeout_ms);
    while (true) {
        int ready = 0;
        std::shared_ptr<Descriptor> last;
        for (auto& entry : std::span(entries, count)) {
            last = find_descriptor(entry.fd);
            const auto wanted = static_cast<std::uint32_t>(entry.events | POLLERR | POLLHUP);
            entry.revents = static_cast<short>(last ? last->events() & wanted : 0);
            ready += entry.revents != 0 ? 1 : 0;
        }
        if (ready > 0 || now() >= deadline) return ready;
        const auto soon = now() + std::chrono::milliseconds(1);
        wait_on(last.get(), count > 1 ? std::min(deadline, soon) : deadline);
    }
}

REPLACE(int, epoll_create1, (int)) { return open_descriptor(std::make_shared<Epoll>(), false); }

REPLACE(int, epoll_ctl, (int number, int command, int watched, const ::epoll_event* wanted)) {
    const auto epoll = std::static_pointer_cast<Epoll>(find_descriptor(number));
    const auto descriptor = find_descriptor(watched);
    if (!epoll || !descriptor) return is_simulated(watched) ? fail(EBADF) : 0;
    command == EPOLL_CTL_DEL ? epoll->forget(*descriptor) : epoll->watch(*descriptor, *wanted);
    return 0;
}

REPLACE(int, epoll_wait, (int number, ::epoll_event* into, int size, int timeout_ms)) {
    const auto epoll = std::static_pointer_cast<Epoll>(find_descriptor(number));
    const auto deadline = to_deadline(timeout_ms);
    take_time();
    while (true) {
        const int count = epoll->take_events({into, into + size});
        if (count > 0 || now() >= deadline) return count;
        wait_on(epoll.get(), deadline);
    }
}

REPLACE(int, eventfd, (unsigned, int flags)) {
    return open_descriptor(std::make_shared<Counter>(), (flags & EFD_NONBLOCK) != 0);
}

REPLACE(int, timerfd_create, (int, int)) {
    return open_descriptor(std::make_shared<Timer>(), true);
}

// Asio uses an absolute time only to say "at once".
REPLACE(int, timerfd_settime, (int number, int flags, const ::itimerspec* time, void*)) {
    const auto timer = std::static_pointer_cast<Timer>(find_descriptor(number));
    if (!timer) return fail(EBADF);
    timer->set(flags == TFD_TIMER_ABSTIME ? Time() : to_time(time->it_value));
    return 0;
}

// No file changes by itself: the driver runs `roster reload`.
REPLACE(int, inotify_init1, (int)) { return open_descriptor(std::make_shared<Descriptor>(), true); }
REPLACE(int, inotify_add_watch, (int, const char*, std::uint32_t)) { return 1; }

}  // namespace simulation
