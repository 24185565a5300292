#include "agent/discovery/sinks/command.hpp"

#include "agent/base/host/child_process.hpp"
#include "agent/base/net/duration.hpp"

#include <boost/asio/steady_timer.hpp>

#include <memory>
#include <string_view>

namespace agent::sinks {
namespace {

constexpr std::size_t command_output_bytes_max = 1000;

// Joins the lines of an output.
std::string in_one_line(std::string_view output) {
    std::string line;
    for (const char c : output) {
        const bool is_text = c != '\n' && c != '\r' && c != '\t';
        if (is_text || !line.ends_with(' ')) line += is_text ? c : ' ';
    }
    line.erase(line.find_last_not_of(' ') + 1);
    return line;
}

std::string describe_end(const host::ChildEnd& end) {
    if (end.signal == 0 && end.exit_code == 0) return {};
    const auto how = end.signal != 0 ? " was ended by signal " + std::to_string(end.signal)
                                     : " failed with exit code " + std::to_string(end.exit_code);
    const auto output = in_one_line(end.output);
    return output.empty() ? how : how + ": " + output;
}

}  // namespace

coord::Task<std::string> run_command(boost::asio::io_context& io, Command command) {
    if (command.args.empty()) co_return std::string();
    const auto program = command.args.back().find(' ') != std::string::npos ? command.args.back()
                                                                            : command.args.front();
    host::ChildOptions options{.args = std::move(command.args),
                               .input = std::move(command.input),
                               .own_group = true,
                               .capture = true,
                               .output_bytes_max = command_output_bytes_max,
                               .keeps_daemons = true};
    const auto child = std::make_shared<host::ChildProcess>(io, std::move(options));
    if (auto refused = child->start(); !refused.empty()) co_return refused;

    const auto timed_out = std::make_shared<bool>(false);
    boost::asio::steady_timer deadline(io, command.timeout);
    deadline.async_wait([child, timed_out](const auto& error) {
        if (error) return;
        *timed_out = true;
        child->kill();
    });
    const auto end = co_await child->wait();
    deadline.cancel();
    if (*timed_out)
        co_return "`" + program + "` was killed after " + net::format_duration(command.timeout);
    const auto failure = describe_end(end);
    co_return failure.empty() ? failure : "`" + program + "`" + failure;
}

}  // namespace agent::sinks
