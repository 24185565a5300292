// Measures what it costs a server to tell thousands of agents of changes.
//
//   follow_bench chosen AGENTS SERVICES SECONDS [watches]   each follows 50 services of 10 instances
//   follow_bench restart AGENTS SERVICES [watches]          all restart within one second
//   follow_bench everything AGENTS SECONDS                  as many changes as all can take
//
// Starts one core in a process of its own, without TLS and without snapshots. `watches`: the agents
// get events and read, as those of earlier releases do. The writer is a real client that follows, too.

#include "coord/base/log.hpp"
#include "coord/recipe/tree_cache.hpp"
#include "tests/bench/arguments.hpp"
#include "tests/bench/simulated_followers.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <fstream>
#include <future>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <vector>

namespace bench {
namespace {

using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;
using Plan = SimulatedFollowers::Plan;

constexpr std::size_t value_bytes = 583;  // an instance with tags, metadata and an HTTP check
constexpr std::size_t services_per_agent = 50;
constexpr std::size_t number_digits = 10;
constexpr std::chrono::minutes patience{5};

double seconds_since(Clock::time_point then) { return Seconds(Clock::now() - then).count(); }

bool has_ended(const std::future<void>& work) {
    return work.wait_for(Seconds(0)) == std::future_status::ready;
}

// "p50 1.0 ms, p99 2.0 ms, at most 3.0 ms"
std::string spread_of(std::vector<double> seconds) {
    if (seconds.empty()) return "none";
    std::sort(seconds.begin(), seconds.end());
    const auto at = [&](std::size_t percent) {
        return seconds[(seconds.size() - 1) * percent / 100] * 1e3;
    };
    return fmt::format("p50 {:.1f} ms, p99 {:.1f} ms, at most {:.1f} ms", at(50), at(99), at(100));
}

// Create it before any thread.
class CoreProcess {
public:
    CoreProcess() {
        std::array<int, 2> ends{};
        if (::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) != 0)
            throw std::runtime_error("socketpair");
        pid_ = ::fork();
        link_ = ends.at(pid_ == 0 ? 1 : 0);
        ::close(ends.at(pid_ == 0 ? 0 : 1));
        if (pid_ == 0) {
            serve();
            ::_exit(0);
        }
        if (::read(link_, &port_, sizeof port_) != sizeof port_)
            throw std::runtime_error("the core has not started");
    }
    ~CoreProcess() {
        ::close(link_);
        ::waitpid(pid_, nullptr, 0);
    }

    [[nodiscard]] std::uint16_t port() const { return port_; }
    [[nodiscard]] double memory_mb() const { return resident_mb(pid_); }
    [[nodiscard]] double cpu_seconds() const {
        clockid_t clock{};
        timespec time{};
        ::clock_getcpuclockid(pid_, &clock);
        ::clock_gettime(clock, &time);
        return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
    }
    // The part of the fan-out threads.
    [[nodiscard]] double fan_out_seconds() const {
        double all_ns = 0;
        for (const auto& task :
             std::filesystem::directory_iterator(fmt::format("/proc/{}/task", pid_))) {
            std::string name;
            double ns = 0;
            std::ifstream(task.path() / "comm") >> name;
            std::ifstream(task.path() / "schedstat") >> ns;
            if (name == "fan-out") all_ns += ns;
        }
        return all_ns / 1e9;
    }

private:
    // Until the other process closes the link.
    void serve() {
        coord::ServerOptions options;
        options.connections_per_address_max = 0;
        options.snapshot_log_bytes = std::size_t{64} << 30U;
        const coord::RunningCore core(options);
        port_ = core.port();
        if (::write(link_, &port_, sizeof port_) > 0 && ::read(link_, &port_, sizeof port_) < 0)
            std::perror("read");
    }

    pid_t pid_ = 0;
    int link_ = -1;
    std::uint16_t port_ = 0;
};

// The changes of one measurement. A value begins with the number of its change.
struct Changes {
    struct One {
        std::string path;
        std::size_t missing = 0;  // followers
        std::atomic<Clock::time_point> asked = {};
    };
    explicit Changes(std::size_t count) : all(count) {}

    void told(std::string_view value) {
        ++told_count;
        const auto number = parse<std::size_t>(std::string(value.substr(0, number_digits)));
        if (number < first || number - first >= all.size()) return;
        auto& change = all[number - first];
        if (--change.missing > 0) return;
        to_last.push_back(seconds_since(change.asked));
        ++complete;
    }

    [[nodiscard]] std::string responses() const {
        return fmt::format("{}; {} have failed", spread_of(to_response), failed);
    }

    std::size_t first = 0;
    std::vector<One> all;
    std::size_t followed = 0;  // those that have a follower
    std::uint64_t told_count = 0;
    std::atomic<std::size_t> complete = 0;
    std::vector<double> to_last;
    // Only for the writer's thread.
    std::vector<double> to_response;
    std::size_t failed = 0;
};

class Writer {
public:
    Writer(std::uint16_t port, std::size_t services) : client_(io_, options_of(port)) {
        client_.start();
        coord::run_task(io_, client_.ensure_path(std::string(services_root))).value();
        std::vector<coord::Op> ops;
        for (std::size_t service = 0; service < services; ++service) {
            ops.emplace_back(coord::CreateOp{service_path(service), ""});
            for (std::size_t i = 0; i < instances_per_service; ++i)
                ops.emplace_back(coord::CreateOp{instance_path(service, i), value_of(1)});
            if (ops.size() > 1000 || service + 1 == services)
                coord::run_task(io_, client_.multi(std::exchange(ops, {}))).value();
        }
        cache_.start();
        coord::run_until(io_, [this] { return cache_.synced(); });
    }

    // Sends the next change whenever `is_due(sent)`, until all are sent or `is_over()`.
    void write(Changes& changes,
               const std::function<bool(std::size_t sent)>& is_due,
               const std::function<bool()>& is_over) {
        std::size_t sent = 0;
        const auto has_more = [&] { return sent < changes.all.size() && !is_over(); };
        while (has_more() || changes.to_response.size() < sent) {
            for (; has_more() && is_due(sent); ++sent)
                coord::spawn(io_, "write", write_one(changes, sent));
            io_.restart();
            io_.run_for(std::chrono::microseconds(200));
        }
    }
    void keep_alive_until(const std::function<bool()>& is_over) {
        coord::run_until(io_, is_over, patience);
    }

private:
    static coord::ClientOptions options_of(std::uint16_t port) {
        coord::ClientOptions options;
        options.connect = "127.0.0.1:" + std::to_string(port);
        options.session_timeout = std::chrono::seconds(40);
        return options;
    }
    static std::string value_of(std::size_t number) {
        return fmt::format("{:0{}}", number, number_digits)
            .append(value_bytes - number_digits, 'x');
    }
    coord::Task<void> write_one(Changes& changes, std::size_t index) {
        auto& change = changes.all[index];
        change.asked = Clock::now();
        const auto written =
            co_await client_.set_data(change.path, value_of(changes.first + index));
        if (!written) ++changes.failed;
        changes.to_response.push_back(seconds_since(change.asked));
    }

    boost::asio::io_context io_{1};
    coord::Client client_;
    coord::TreeCache cache_{client_, "/writer", 1, {}};
};

class Bench {
public:
    // One more service is for everybody.
    Bench(std::size_t services, bool has_feeds)
        : services_(services),
          has_feeds_(has_feeds),
          writer_(core_.port(), services + 1),
          followers_of_(services + 1) {}

    void chosen(std::size_t agents, double seconds);
    void restart(std::size_t agents);
    void everything(std::size_t agents, double seconds);

private:
    struct Cost {
        double seconds = 0;
        double cpu = 0;
        double fan_out_cpu = 0;  // of that
        double bytes = 0;
        double frames = 0;
    };

    Plan draw_plan();
    void renew_followers();
    void start_agents(std::size_t count, const std::function<Plan()>& plan);
    std::unique_ptr<Changes> plan_changes(std::size_t count, std::optional<std::size_t> service);
    Cost measure(const std::function<void()>& write, const std::function<bool()>& is_told);
    Cost at_rate(Changes& changes, double rate);
    void report(double rate, double seconds, const Cost& idle);

    const std::size_t services_;
    const bool has_feeds_;
    CoreProcess core_;
    Writer writer_;
    std::vector<std::size_t> followers_of_;
    std::optional<SimulatedFollowers> followers_;
    Changes* changes_ = nullptr;
    std::size_t written_ = 1;
    std::mt19937_64 random_{std::random_device{}()};
};

Plan Bench::draw_plan() {
    std::set<std::size_t> chosen;
    while (chosen.size() < std::min(services_per_agent, services_))
        chosen.insert(random_() % services_);
    return {{chosen.begin(), chosen.end()}, has_feeds_};
}

void Bench::renew_followers() {
    followers_.emplace(core_.port(), [this](std::string_view value) {
        if (changes_ != nullptr) changes_->told(value);
    });
}

void Bench::start_agents(std::size_t count, const std::function<Plan()>& plan) {
    constexpr std::size_t starting_max = 500;
    renew_followers();
    std::fill(followers_of_.begin(), followers_of_.end(), 0);
    while (followers_->figures().ready < count) {
        while (followers_->size() < std::min(count, followers_->figures().ready + starting_max)) {
            auto next = plan();
            for (const auto service : next.services) ++followers_of_[service];
            if (next.services.empty()) std::fill(followers_of_.begin(), followers_of_.end(), count);
            followers_->start(std::move(next));
        }
        followers_->poll();
    }
}

// Goes through all instances before one changes again, so that none is merged.
std::unique_ptr<Changes> Bench::plan_changes(std::size_t count,
                                             std::optional<std::size_t> service) {
    auto changes = std::make_unique<Changes>(count);
    changes->first = written_ + 1;
    for (auto& change : changes->all) {
        const auto number = ++written_;
        const auto which = service.value_or(number % services_);
        const auto instance = (service ? number : number / services_) % instances_per_service;
        change.path = instance_path(which, instance);
        change.missing = followers_of_[which];
        changes->followed += change.missing > 0 ? 1 : 0;
    }
    return changes;
}

// Runs `write` on this thread, and the agents on another one.
Bench::Cost Bench::measure(const std::function<void()>& write,
                           const std::function<bool()>& is_told) {
    constexpr double late_max = 10;
    const auto begun = Clock::now();
    const auto cpu = core_.cpu_seconds();
    const auto fan_out_cpu = core_.fan_out_seconds();
    const auto before = followers_->figures();
    std::atomic<bool> is_written = false;
    auto following = std::async(std::launch::async, [&] {
        while (!is_written) followers_->poll();
        for (const auto end = Clock::now(); !is_told() && seconds_since(end) < late_max;)
            followers_->poll();
    });
    write();
    is_written = true;
    writer_.keep_alive_until([&] { return has_ended(following); });
    following.get();
    return {seconds_since(begun),
            core_.cpu_seconds() - cpu,
            core_.fan_out_seconds() - fan_out_cpu,
            static_cast<double>(followers_->figures().bytes - before.bytes),
            static_cast<double>(followers_->figures().frames - before.frames)};
}

Bench::Cost Bench::at_rate(Changes& changes, double rate) {
    changes_ = &changes;
    const auto begun = Clock::now();
    const auto is_due = [&](std::size_t sent) {
        return static_cast<double>(sent) < seconds_since(begun) * rate;
    };
    const auto cost = measure([&] { writer_.write(changes, is_due, [] { return false; }); },
                              [&] { return changes.complete == changes.followed; });
    changes_ = nullptr;
    return cost;
}

void Bench::report(double rate, double seconds, const Cost& idle) {
    const auto changes = plan_changes(static_cast<std::size_t>(rate * seconds), {});
    const auto cost = at_rate(*changes, rate);
    const auto count = static_cast<double>(changes->all.size());
    const auto told = static_cast<double>(changes->told_count);
    const auto idle_cores = idle.cpu / idle.seconds;
    const auto busy = cost.cpu - idle_cores * cost.seconds;
    // With watches, the coord thread does both, and all of it counts for the followers.
    const auto fan_out = cost.fan_out_cpu - idle.fan_out_cpu / idle.seconds * cost.seconds;
    const auto each = (has_feeds_ ? fan_out : busy) / told;
    const auto write_cpu = (busy - each * told) / count;
    fmt::print("{:.0f} changes a second, {:.1f} followers each: {:.2f} cores\n",
               rate,
               told / count,
               cost.cpu / cost.seconds);
    fmt::print("  CPU: {:.0f} us for each change, of which {:.0f} on the other threads; {:.2f} us "
               "for each "
               "follower\n",
               busy / count * 1e6,
               write_cpu * 1e6,
               each * 1e6);
    fmt::print("  {:.0f} octets for each follower, {:.2f} changes in a frame; {} gaps\n",
               cost.bytes / told,
               told / cost.frames,
               followers_->figures().gaps);
    fmt::print("  request to response: {}\n", changes->responses());
    fmt::print("  request to last follower: {}; {} of {} have reached all\n",
               spread_of(changes->to_last),
               changes->complete.load(),
               changes->followed);
    const auto scale = 100'000 / static_cast<double>(followers_->size());
    const auto told_rate = told / count * rate * scale;
    fmt::print("  100,000 agents: {:.2f} cores idle + {:.0f}/s x {:.2f} us = {:.1f} cores, and "
               "{:.2f} on each server for the writes; x {:.0f} octets = {:.2f} Gb/s\n",
               idle_cores * scale,
               told_rate,
               each * 1e6,
               idle_cores * scale + told_rate * each,
               write_cpu * rate,
               cost.bytes / told,
               told_rate * cost.bytes / told * 8 / 1e9);
}

void Bench::chosen(std::size_t agents, double seconds) {
    const auto memory = core_.memory_mb();
    start_agents(agents, [&] {
        auto plan = draw_plan();
        plan.services.push_back(services_);
        return plan;
    });
    const auto idle_since = Clock::now();
    const auto idle = measure([] {}, [&] { return seconds_since(idle_since) > seconds; });
    const auto count = static_cast<double>(agents);
    fmt::print("{} idle agents with {}: {:.3f} cores; each {:.1f} us a second, and {:.1f} kB\n",
               agents,
               has_feeds_ ? "feeds" : "watches",
               idle.cpu / idle.seconds,
               idle.cpu / idle.seconds / count * 1e6,
               (core_.memory_mb() - memory) * 1e3 / count);
    for (const auto rate : {1000.0, 5000.0}) report(rate, seconds, idle);

    constexpr double rate = 4;
    const auto changes = plan_changes(static_cast<std::size_t>(rate * seconds), services_);
    const auto cost = at_rate(*changes, rate);
    fmt::print("a service that all follow, {} changes a second: {:.2f} cores\n"
               "  request to response: {}\n  request to last follower: {}\n",
               rate,
               cost.cpu / cost.seconds,
               changes->responses(),
               spread_of(changes->to_last));
}

void Bench::restart(std::size_t agents) {
    constexpr double rate = 100;
    start_agents(agents, [&] { return draw_plan(); });
    const auto changes =
        plan_changes(static_cast<std::size_t>(rate * Seconds(patience).count()), {});
    const auto begun = Clock::now();
    const auto cpu = core_.cpu_seconds();
    auto restarting = std::async(std::launch::async, [&] {
        renew_followers();
        while (followers_->figures().ready < agents && Clock::now() < begun + patience) {
            const auto due = seconds_since(begun) * static_cast<double>(agents);
            while (followers_->size() < std::min(static_cast<std::size_t>(due), agents)) {
                auto plan = draw_plan();
                plan.reads_at_start = true;
                followers_->start(std::move(plan));
            }
            followers_->poll();
        }
    });
    const auto is_due = [&](std::size_t sent) {
        return static_cast<double>(sent) < seconds_since(begun) * rate;
    };
    writer_.write(*changes, is_due, [&] { return has_ended(restarting); });
    restarting.get();
    const auto took = seconds_since(begun);
    const auto count = static_cast<double>(agents);
    fmt::print("{} of {} agents have read the names and their services after {:.1f} s; for each "
               "{:.2f} ms of CPU and {:.0f} kB\n  {} writes meanwhile: {}\n",
               followers_->figures().ready,
               agents,
               took,
               (core_.cpu_seconds() - cpu) / count * 1e3,
               static_cast<double>(followers_->figures().bytes) / count / 1e3,
               changes->to_response.size(),
               changes->responses());
}

void Bench::everything(std::size_t agents, double seconds) {
    constexpr std::size_t in_flight_max = 200;
    constexpr double rate_max = 50'000;
    start_agents(agents, [&] { return Plan{{}, has_feeds_}; });
    const auto changes = plan_changes(static_cast<std::size_t>(rate_max * seconds), {});
    changes_ = changes.get();
    const auto begun = Clock::now();
    const auto is_due = [&](std::size_t sent) { return sent < changes->complete + in_flight_max; };
    const auto is_over = [&] { return seconds_since(begun) > seconds; };
    const auto cost = measure([&] { writer_.write(*changes, is_due, is_over); },
                              [&] { return changes->complete == changes->to_response.size(); });
    changes_ = nullptr;
    const auto told = static_cast<double>(changes->told_count);
    fmt::print("{} followers of everything with {}: {:.0f} values a second with {:.2f} cores; "
               "{:.2f} us for each, so {:.0f} a second and core\n"
               "  request to response: {}\n  request to last follower: {}\n",
               agents,
               has_feeds_ ? "feeds" : "watches",
               told / cost.seconds,
               cost.cpu / cost.seconds,
               cost.cpu / told * 1e6,
               told / cost.cpu,
               changes->responses(),
               spread_of(changes->to_last));
}

int run(std::vector<std::string> words) {
    const bool has_feeds = words.empty() || words.back() != "watches";
    if (!has_feeds) words.pop_back();
    const auto number = [&](std::size_t at) { return parse<std::size_t>(words.at(at)); };
    if (words.size() == 4 && words[0] == "chosen") {
        Bench(number(2), has_feeds).chosen(number(1), parse<double>(words[3]));
    } else if (words.size() == 3 && words[0] == "restart") {
        Bench(number(2), has_feeds).restart(number(1));
    } else if (words.size() == 3 && words[0] == "everything") {
        for (const bool feeds : {false, true})
            Bench(1000, feeds).everything(number(1), parse<double>(words[2]));
    } else {
        fmt::print(stderr, "usage: see the first lines of tests/bench/follow_bench.cpp\n");
        return 2;
    }
    return 0;
}

}  // namespace
}  // namespace bench

int main(int argc, char** argv) {
    try {
        rlimit files{};
        ::getrlimit(RLIMIT_NOFILE, &files);
        files.rlim_cur = files.rlim_max;
        ::setrlimit(RLIMIT_NOFILE, &files);
        std::setvbuf(stdout, nullptr, _IOLBF, 0);
        coord::set_log_levels("error", {});
        return bench::run({argv + 1, argv + argc});
    } catch (const std::exception& error) {
        std::fprintf(stderr, "follow_bench: %s\n", error.what());
        return 1;
    }
}
