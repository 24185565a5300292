#pragma once
// Simulated time, and the order in which threads run.
//
// Threads are real, but only one runs at a time, until it waits. The seed then chooses the next
// one. If none is ready, time jumps to the next event. So nothing here needs a lock.

#include "tests/simulation/simulator/hosts.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <pthread.h>
#include <random>
#include <utility>

namespace simulation {

inline constexpr Time never = Time::max();

// Makes the calling thread the first one. It belongs to no process.
void start_scheduler(std::uint64_t seed);

Time now();
std::mt19937_64& random_numbers();
Time draw(Time from, Time below);
bool happens(double probability);

// An event runs outside all processes, and must not wait.
using Event = std::pair<Time, std::uint64_t>;
Event after(Time delay, std::function<void()> work);
void cancel(Event event);

// Waits until another thread or an event wakes this key. Returns false at the deadline.
bool wait_on(const void* key, Time deadline = never);
void wake(const void* key, std::size_t threads_max = std::numeric_limits<std::size_t>::max());
void sleep_for(Time duration);
// Lets a moment pass, so that a thread that never waits does not stop the time.
void take_time();

// Null in the first thread, and during events.
Process* running_process();
::pthread_t start_thread(Process& process, std::function<void()> work);
void join_thread(::pthread_t thread);
// Call it when a process or a host goes on after it was stopped or frozen.
void resume_threads();

// Counts how often another thread got the processor.
std::uint64_t count_switches();

}  // namespace simulation
