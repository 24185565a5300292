#include "tests/simulation/simulator/scheduler.hpp"

#include "tests/simulation/simulator/libc.hpp"

#include <algorithm>
#include <cassert>
#include <deque>
#include <map>
#include <semaphore.h>
#include <stdexcept>
#include <unordered_map>
#include <vector>

namespace simulation {
namespace {

struct Thread {
    Process* process = nullptr;
    std::function<void()> work = {};
    ::sem_t turn{};
    bool was_woken = false;
    bool has_ended = false;
    Event timeout = {};
};

struct Scheduler {
    Time time{};
    std::mt19937_64 random{0};
    std::map<Event, std::function<void()>> events;
    std::uint64_t last_event = 0;
    std::uint64_t switches = 0;
    std::deque<Thread> threads;
    std::unordered_map<::pthread_t, Thread*> by_id;
    std::unordered_map<const void*, std::vector<Thread*>> waiting;
    std::vector<Thread*> ready;
    std::vector<Thread*> suspended;  // Their process is stopped, or their host frozen.
};

Scheduler& scheduler() {
    static auto* const only = new Scheduler;
    return *only;
}

// Libraries call libc before main(), so this has no constructor.
Thread* running_thread = nullptr;

Thread& add_thread(Process* process, std::function<void()> work) {
    auto& thread = scheduler().threads.emplace_back(Thread{process, std::move(work)});
    ::sem_init(&thread.turn, 0, 0);
    return thread;
}

void await_turn(Thread& thread) {
    while (::sem_wait(&thread.turn) != 0) {
    }
}

Thread* choose_thread() {
    auto& all = scheduler();
    while (!all.ready.empty()) {
        std::swap(all.ready[all.random() % all.ready.size()], all.ready.back());
        auto* const thread = all.ready.back();
        all.ready.pop_back();
        const auto* const process = thread->process;
        if (process != nullptr && process->has_ended) continue;
        if (process == nullptr || (!process->is_stopped && !process->host.is_frozen)) return thread;
        all.suspended.push_back(thread);
    }
    return nullptr;
}

// Returns when it is this thread's turn again.
void run_others() {
    auto& all = scheduler();
    auto* const self = std::exchange(running_thread, nullptr);
    all.time += std::chrono::microseconds(2);
    Thread* next = nullptr;
    while (true) {
        while (!all.events.empty() && all.events.begin()->first.first <= all.time)
            all.events.extract(all.events.begin()).mapped()();
        if ((next = choose_thread()) != nullptr) break;
        assert(!all.events.empty());
        all.time = all.events.begin()->first.first;
    }
    running_thread = next;
    if (next == self) return;
    ++all.switches;
    ::sem_post(&next->turn);
    await_turn(*self);
}

// A thread never returns from here: glibc would free its memory while the next one runs.
void* run_thread(void* argument) {
    auto& thread = *static_cast<Thread*>(argument);
    await_turn(thread);
    thread.work();
    thread.has_ended = true;
    wake(&thread);
    run_others();
    return nullptr;
}

}  // namespace

void start_scheduler(std::uint64_t seed) {
    scheduler().random.seed(seed);
    running_thread = &add_thread(nullptr, {});
}

Time now() { return scheduler().time; }
std::mt19937_64& random_numbers() { return scheduler().random; }
std::uint64_t count_switches() { return scheduler().switches; }

Time draw(Time from, Time below) {
    const auto range = static_cast<std::uint64_t>((below - from).count());
    return from + Time(random_numbers()() % range);
}

bool happens(double probability) {
    constexpr std::uint64_t steps = 1'000'000;
    return static_cast<double>(random_numbers()() % steps) < probability * steps;
}

Event after(Time delay, std::function<void()> work) {
    auto& all = scheduler();
    const Event event{all.time + delay, ++all.last_event};
    all.events.emplace(event, std::move(work));
    return event;
}

void cancel(Event event) { scheduler().events.erase(event); }

bool wait_on(const void* key, Time deadline) {
    auto& all = scheduler();
    auto* const self = running_thread;
    assert(self != nullptr);
    self->was_woken = false;
    self->timeout = {};
    all.waiting[key].push_back(self);
    if (deadline != never) {
        self->timeout = after(deadline - all.time, [self, key] {
            std::erase(scheduler().waiting[key], self);
            scheduler().ready.push_back(self);
        });
    }
    run_others();
    return self->was_woken;
}

void wake(const void* key, std::size_t threads_max) {
    auto& all = scheduler();
    const auto found = all.waiting.find(key);
    if (found == all.waiting.end()) return;
    auto& threads = found->second;
    for (; threads_max > 0 && !threads.empty(); --threads_max) {
        auto* const thread = threads.front();
        threads.erase(threads.begin());
        thread->was_woken = true;
        cancel(thread->timeout);
        all.ready.push_back(thread);
    }
}

void sleep_for(Time duration) { wait_on(nullptr, now() + duration); }

void take_time() {
    scheduler().time += std::chrono::microseconds(1);
    if (happens(0.05)) sleep_for({});
}

Process* running_process() { return running_thread == nullptr ? nullptr : running_thread->process; }

::pthread_t start_thread(Process& process, std::function<void()> work) {
    auto& thread = add_thread(&process, std::move(work));
    ::pthread_t id{};
    if (REAL(pthread_create)(&id, nullptr, run_thread, &thread) != 0)
        throw std::runtime_error("this machine allows no further thread");
    scheduler().by_id[id] = &thread;
    scheduler().ready.push_back(&thread);
    return id;
}

void join_thread(::pthread_t thread) {
    const auto* const joined = scheduler().by_id.at(thread);
    while (!joined->has_ended) wait_on(joined);
}

void resume_threads() {
    auto& all = scheduler();
    for (auto* const thread : std::exchange(all.suspended, {})) all.ready.push_back(thread);
}

}  // namespace simulation
