#pragma once
// Simulated file descriptors, except sockets: counters, timers and epoll.

#include "tests/simulation/simulator/scheduler.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <sys/epoll.h>
#include <sys/types.h>
#include <vector>

namespace simulation {

class Epoll;

// No function here waits. A thread that must wait does so on the descriptor's address.
class Descriptor : public std::enable_shared_from_this<Descriptor> {
public:
    virtual ~Descriptor() = default;

    [[nodiscard]] virtual std::uint32_t events() const { return 0; }  // EPOLLIN and so on
    // These two return a size, or a negative errno.
    virtual ::ssize_t read(std::span<char> /*into*/) { return -EAGAIN; }
    virtual ::ssize_t write(std::string_view /*bytes*/) { return -EINVAL; }
    virtual void close() {}

    // Tells all who wait that events() may have more.
    void notify();

    int numbers = 0;  // It is closed with the last one.
    bool is_nonblocking = false;
    std::function<void()> on_change;  // for the driver, which has no thread that waits
    std::vector<Epoll*> watchers;
};

// eventfd(2)
class Counter : public Descriptor {
public:
    [[nodiscard]] std::uint32_t events() const override { return count_ > 0 ? +EPOLLIN : 0U; }
    ::ssize_t read(std::span<char> into) override;
    ::ssize_t write(std::string_view bytes) override;

private:
    std::uint64_t count_ = 0;
};

// timerfd_create(2), without an interval
class Timer : public Descriptor {
public:
    [[nodiscard]] std::uint32_t events() const override { return has_expired_ ? +EPOLLIN : 0U; }
    void close() override { cancel(expiry_); }
    void set(Time delay);

private:
    Event expiry_;
    bool has_expired_ = false;
};

class Epoll : public Descriptor {
public:
    void close() override;

    void watch(Descriptor& descriptor, const ::epoll_event& wanted);
    void forget(Descriptor& descriptor);
    void notice(Descriptor& descriptor);
    int take_events(std::span<::epoll_event> into);

private:
    std::map<Descriptor*, ::epoll_event> wanted_;
    std::vector<Descriptor*> pending_;
};

// Their numbers are above those of real files, and are not used again.
constexpr bool is_simulated(int number) { return number >= 1 << 24; }
// Returns its number. It belongs to the running process.
int open_descriptor(std::shared_ptr<Descriptor> descriptor, bool is_nonblocking);
std::shared_ptr<Descriptor> find_descriptor(int number);
bool close_descriptor(int number);

}  // namespace simulation
