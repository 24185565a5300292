#include "agent/orders/launcher.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <cstring>
#include <fstream>
#include <sstream>
#include <utility>

namespace agent::orders {

coord::Task<RunStatus>
run_to_end(boost::asio::io_context& io, Launcher& launcher, RunRequest request) {
    using Clock = std::chrono::steady_clock;
    constexpr std::chrono::minutes silence_max{1};
    request.verb = RunVerb::start;
    auto status = co_await launcher.call(request);
    if (status.state != RunState::running) co_return status;
    const auto begun = Clock::now();
    auto heard = begun;
    std::string output;
    std::int64_t bytes = 0;
    boost::asio::steady_timer pause(io);
    request.verb = RunVerb::look;
    while (status.state == RunState::running ||
           (status.state == RunState::unreachable && Clock::now() - heard < silence_max)) {
        pause.expires_after(next_look(Clock::now() - begun));
        co_await pause.async_wait(coord::use_tuple);
        status = co_await launcher.call(request);
        if (status.state == RunState::unreachable) continue;
        heard = Clock::now();
        request.cursor = status.cursor;
        add_output(output, bytes, status);
    }
    request.verb = RunVerb::release;
    co_await launcher.call(request);
    status.output = std::move(output);
    status.output_bytes = bytes;
    co_return status;
}

void add_output(std::string& output, std::int64_t& bytes, const RunStatus& news) {
    const bool has_gap = std::cmp_greater(news.output_bytes, news.output.size());
    if (has_gap) output.clear();
    output += news.output;
    output.erase(0, output.size() - std::min(output.size(), output_bytes_max));
    bytes += news.output_bytes;
}

std::chrono::milliseconds next_look(std::chrono::steady_clock::duration running) {
    using std::chrono::milliseconds;
    return std::clamp(
        std::chrono::duration_cast<milliseconds>(running) / 4, milliseconds(10), milliseconds(500));
}

std::string describe_exit(std::optional<std::uint32_t> exit_code, int signal) {
    if (exit_code) return *exit_code == 0 ? "" : "exit code " + std::to_string(*exit_code);
    const auto* const name = ::sigabbrev_np(signal);
    return name == nullptr ? "ended by signal " + std::to_string(signal)
                           : std::string("ended by SIG") + name;
}

// A container that reboots keeps the kernel's id, but gets another first process.
std::string boot_id() {
    constexpr int start_time_field = 20;  // after the name: proc_pid_stat(5)
    std::string kernel;
    std::ifstream("/proc/sys/kernel/random/boot_id") >> kernel;
    std::string status;
    std::getline(std::ifstream("/proc/1/stat"), status);
    std::istringstream fields(status.substr(status.rfind(')') + 1));
    std::string started;
    for (int i = 0; i < start_time_field; ++i) fields >> started;
    return kernel + "/" + started;
}

}  // namespace agent::orders
