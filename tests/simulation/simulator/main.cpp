// Runs whole agents and commands on simulated hosts, as its driver says. The driver is
// tests/simulation/simulator.py.
//
// usage: fleet_simulator SEED
//
// Each line of the standard input is {"calls": [[NAME, ARGUMENTS], …], "until": NANOSECONDS}. The
// simulator makes the calls, runs until that time or until it has something to report, and prints
// {"now": NANOSECONDS, "reports": [[ID, WHAT, DETAILS], …], "switches": COUNT}. Agents log to the
// standard error.

#include "agent/base/net/decimal.hpp"
#include "tests/simulation/simulator/driver_sockets.hpp"
#include "tests/simulation/simulator/reports.hpp"
#include "tests/simulation/simulator/roster_processes.hpp"
#include "tests/simulation/simulator/scheduler.hpp"
#include "tests/simulation/simulator/simulated_environment.hpp"

#include <boost/algorithm/hex.hpp>
#include <boost/json.hpp>

#include <cstdlib>
#include <fcntl.h>
#include <fstream>
#include <iostream>
#include <malloc.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

namespace simulation {
namespace {

namespace json = boost::json;

struct Arguments {
    const json::object& given;

    template <class Value = std::string>
    [[nodiscard]] Value get(const char* name) const {
        const auto* const found = given.if_contains(name);
        return found == nullptr ? Value() : json::value_to<Value>(*found);
    }
    template <class Value>
    [[nodiscard]] std::set<Value> get_set(const char* name) const {
        const auto all = get<std::vector<Value>>(name);
        return {all.begin(), all.end()};
    }
    [[nodiscard]] Id id() const { return get<Id>("id"); }
    [[nodiscard]] Host& host() const { return hosts().at(get("host")); }
    [[nodiscard]] Address address() const {
        const auto ip = get("address");
        return {ip.empty() ? 0 : boost::asio::ip::make_address_v4(ip).to_uint(),
                get<std::uint16_t>("port"),
                get("path")};
    }
};

// The driver ends the processes of a host that it switches off.
void set_host(const Arguments& in) {
    static std::uint64_t boots = 0;
    auto& host = hosts().try_emplace(in.get("host"), Host{in.get("host")}).first->second;
    if (in.get<bool>("is_on") && !host.is_on) {
        host.boot = ++boots;
        host.booted_at = now();
        host.redirections.reset();
    }
    host.address = in.address().ip;
    host.is_on = in.get<bool>("is_on");
    host.is_frozen = in.get<bool>("is_frozen");
    host.clock_error = std::chrono::seconds(in.get<std::int64_t>("clock_error"));
    host.free_bytes = in.get<std::uint64_t>("free_bytes");
    host.names = in.get<decltype(host.names)>("names");
    resume_threads();
}

void set_rules(const Arguments& in) {
    network_rules().clear();
    for (const auto& each : in.given.at("rules").as_array()) {
        const Arguments rule{each.as_object()};
        network_rules().push_back({.from = rule.get_set<std::string>("sources"),
                                   .to = rule.get_set<std::string>("targets"),
                                   .fate = rule.get<bool>("resets") ? Fate::reset : Fate::dropped,
                                   .share = rule.get<double>("share"),
                                   .is_for_connections = rule.get<bool>("is_firewall"),
                                   .ports = rule.get_set<std::uint16_t>("ports"),
                                   .open_ports = rule.get_set<std::uint16_t>("open_ports")});
    }
}

void make_call(std::string_view name, const Arguments& in) {
    using Texts = std::map<std::string, std::string>;
    if (name == "host") return set_host(in);
    if (name == "rules") return set_rules(in);
    if (name == "start")
        return start_roster(in.id(),
                            in.host(),
                            in.get<std::vector<std::string>>("args"),
                            in.get<Texts>("variables"));
    if (name == "signal") return send_signal(in.id(), in.get<int>("signal"));
    if (name == "end_child") return end_child(in.id(), in.get<int>("code"), in.get("output"));
    if (name == "listen")
        return listen(
            in.id(), in.host(), in.address(), in.get<Texts>("responses"), in.get<bool>("hangs"));
    if (name == "dial") return dial(in.id(), in.host(), in.address(), in.get<bool>("is_udp"));
    if (name == "send") return send(in.id(), boost::algorithm::unhex(in.get("bytes")));
    if (name == "close") return close(in.id());
    throw std::invalid_argument("no such call: " + std::string(name));
}

// Threads take turns, which is fastest on one processor and if the next one does not preempt the last.
void prepare_process() {
    ::cpu_set_t one{};
    CPU_SET(static_cast<std::size_t>(::sched_getcpu()), &one);
    ::sched_setaffinity(0, sizeof one, &one);
    const ::sched_param priority{};
    ::sched_setscheduler(0, SCHED_BATCH, &priority);
    ::mallopt(M_ARENA_MAX, 1);
    ::rlimit files{};
    ::getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;  // A process that is killed leaves its files open.
    ::setrlimit(RLIMIT_NOFILE, &files);
}

void serve_driver() {
    for (std::string line; std::getline(std::cin, line);) {
        const auto request = json::parse(line);
        for (const auto& call : request.at("calls").as_array())
            make_call(call.at(0).as_string(), {call.at(1).as_object()});
        auto reports = await_reports(Time(request.at("until").as_int64()));
        const json::object reply{{"now", now().count()},
                                 {"reports", std::move(reports)},
                                 {"switches", count_switches()}};
        std::cout << json::serialize(reply) << std::endl;
    }
}

}  // namespace
}  // namespace simulation

int main(int argc, char** argv) try {
    const auto seed = argc == 2 ? agent::net::parse_decimal(argv[1]) : std::nullopt;
    if (!seed) throw std::invalid_argument("usage: fleet_simulator SEED; tests/simulate drives it");
    std::ios::sync_with_stdio(false);
    simulation::prepare_process();
    simulation::start_scheduler(static_cast<std::uint64_t>(*seed));
    simulation::serve_driver();
    std::_Exit(0);  // Threads still refer to everything.
} catch (const std::exception& error) {
    std::cerr << "fleet_simulator: " << error.what() << "\n";
    std::_Exit(2);
}
