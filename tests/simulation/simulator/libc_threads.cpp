// Threads, locks, clocks and random numbers.

#include "tests/simulation/simulator/libc.hpp"
#include "tests/simulation/simulator/scheduler.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstdarg>
#include <cstddef>
#include <cstring>
#include <linux/futex.h>
#include <openssl/rand.h>
#include <sched.h>
#include <span>
#include <sys/select.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

namespace simulation {
namespace {

Time read_clock(::clockid_t clock) {
    static const Host outside{"outside"};
    const auto& host = running_process() == nullptr ? outside : running_process()->host;
    if (clock == CLOCK_THREAD_CPUTIME_ID || clock == CLOCK_PROCESS_CPUTIME_ID) return {};
    const bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
    return is_wall ? host.read_wall_clock() : host.read_steady_clock();
}

// No simulated host runs for a year, so a later time is one of the wall clock.
Time to_deadline(const ::timespec& until) {
    constexpr std::chrono::days year{365};
    if (until.tv_sec > std::chrono::seconds(100 * year).count()) return never;
    const auto clock = to_time(until) > year ? CLOCK_REALTIME : CLOCK_MONOTONIC;
    return now() + to_time(until) - read_clock(clock);
}

int await_condition(::pthread_cond_t* condition, ::pthread_mutex_t* mutex, Time deadline) {
    ::pthread_mutex_unlock(mutex);
    const bool was_woken = wait_on(condition, deadline);
    ::pthread_mutex_lock(mutex);
    return was_woken ? 0 : ETIMEDOUT;
}

long use_futex(const int* word, long operation, int value, const ::timespec* time) {
    const auto command = operation & FUTEX_CMD_MASK;
    if (command == FUTEX_WAKE) return wake(word, static_cast<std::size_t>(value)), 0;
    if (*word != value) return fail(EAGAIN);
    auto deadline = never;
    if (time != nullptr)
        deadline = command == FUTEX_WAIT ? now() + to_time(*time) : to_deadline(*time);
    return wait_on(word, deadline) ? 0 : fail(ETIMEDOUT);
}

void fill_randomly(unsigned char* bytes, std::size_t size) {
    std::generate_n(bytes, size, [] { return static_cast<unsigned char>(random_numbers()()); });
}

int fill_for_openssl(unsigned char* bytes, int size) {
    fill_randomly(bytes, static_cast<std::size_t>(size));
    return 1;
}

// Only this old interface replaces the generators of all threads.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
const ::RAND_METHOD seeded_method{
    nullptr, fill_for_openssl, nullptr, nullptr, fill_for_openssl, [] { return 1; }};
[[maybe_unused]] const int is_openssl_seeded = ::RAND_set_rand_method(&seeded_method);
#pragma GCC diagnostic pop

}  // namespace

// ---- threads

REPLACE(int, pthread_create, (::pthread_t * id, const void*, void* (*run)(void*), void* argument)) {
    *id = start_thread(*running_process(), [=] { run(argument); });
    return 0;
}

REPLACE(int, pthread_join, (::pthread_t id, void**)) { return join_thread(id), 0; }

// The owner may be waiting for a simulated disk.
REPLACE(int, pthread_mutex_lock, (::pthread_mutex_t * mutex)) {
    while (::pthread_mutex_trylock(mutex) == EBUSY) sleep_for(std::chrono::microseconds(200));
    return 0;
}

REPLACE(int, pthread_cond_wait, (::pthread_cond_t * condition, ::pthread_mutex_t* mutex)) {
    return await_condition(condition, mutex, never);
}

REPLACE(int,
        pthread_cond_timedwait,
        (::pthread_cond_t * condition, ::pthread_mutex_t* mutex, const ::timespec* until)) {
    return await_condition(condition, mutex, to_deadline(*until));
}

REPLACE(int,
        pthread_cond_clockwait,
        (::pthread_cond_t * condition, ::pthread_mutex_t* mutex, int, const ::timespec* until)) {
    return await_condition(condition, mutex, to_deadline(*until));
}

REPLACE(int, pthread_cond_signal, (::pthread_cond_t * condition)) { return wake(condition, 1), 0; }
REPLACE(int, pthread_cond_broadcast, (::pthread_cond_t * condition)) { return wake(condition), 0; }

// std::future waits on a futex. The other calls would show the real machine.
// NOLINTNEXTLINE(modernize-avoid-variadic-functions): libc declares it so.
REPLACE(long, syscall, (long number, ...)) {
    std::array<long, 6> words{};
    std::va_list arguments;
    va_start(arguments, number);
    for (auto& word : words) word = va_arg(arguments, long);
    va_end(arguments);
    const auto [a, b, c, d, e, f] = words;
    if (running_process() == nullptr) return REAL(syscall)(number, a, b, c, d, e, f);
    if (number != SYS_futex) return fail(ENOSYS);
    return use_futex(std::bit_cast<int*>(a), b, static_cast<int>(c), std::bit_cast<::timespec*>(d));
}

// Every host has two processors.
REPLACE(int, get_nprocs, ()) { return 2; }

REPLACE(int, sched_getaffinity, (int, std::size_t size, unsigned char* processors)) {
    std::memset(processors, 0, size);
    processors[0] = 0b11;
    return 0;
}

// No thread waits while it reads a table of DNS answers, so the grace period ends at the next event.
REPLACE(void, urcu_qsbr_call_rcu, (void* head, void (*release)(void*))) {
    after({}, [=] { release(head); });
}

REPLACE(void, urcu_qsbr_barrier, ()) { sleep_for({}); }

// ---- clocks

REPLACE(int, clock_gettime, (::clockid_t clock, ::timespec* time)) {
    *time = to_timespec(read_clock(clock));
    return 0;
}

REPLACE(int, gettimeofday, (::timeval * time, void*)) {
    const auto wall = to_timespec(read_clock(CLOCK_REALTIME));
    *time = {wall.tv_sec, wall.tv_nsec / 1000};
    return 0;
}

REPLACE(::time_t, time, (::time_t * also)) {
    const auto seconds = to_timespec(read_clock(CLOCK_REALTIME)).tv_sec;
    if (also != nullptr) *also = seconds;
    return seconds;
}

// Asio sleeps with it.
REPLACE(int, select, (int descriptors, void*, void*, void*, const ::timeval* time)) {
    if (descriptors != 0) return refuse("select() with descriptors");
    sleep_for(to_time({time->tv_sec, time->tv_usec * 1000}));
    return 0;
}

// ---- random numbers

REPLACE(::ssize_t, getrandom, (unsigned char* bytes, std::size_t size, unsigned)) {
    fill_randomly(bytes, size);
    return static_cast<::ssize_t>(size);
}

}  // namespace simulation

std::random_device::result_type std::random_device::_M_getval() {
    return static_cast<result_type>(simulation::random_numbers()());
}
