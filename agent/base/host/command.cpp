#include "agent/base/host/command.hpp"

#include "agent/base/model/secret_text.hpp"
#include "agent/base/net/duration.hpp"

#include <boost/asio/steady_timer.hpp>

#include <memory>
#include <string_view>

namespace agent::host {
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

std::string describe_bad_end(const ChildEnd& end, const std::vector<std::string>& args) {
    const auto how = end.signal != 0 ? " was ended by signal " + std::to_string(end.signal)
                                     : " failed with exit code " + std::to_string(end.exit_code);
    const auto output = hide_arguments(in_one_line(end.output), args);
    return output.empty() ? how : how + ": " + output;
}

}  // namespace

coord::Task<coord::Fallible>
run_command(boost::asio::io_context& io, Programs& programs, Command command) {
    if (command.args.empty()) co_return coord::Fallible();
    const auto program = name_arguments(command.args);
    ChildOptions options{.args = command.args,
                         .input = std::move(command.input),
                         .own_group = true,
                         .capture = true,
                         .output_bytes_max = command_output_bytes_max,
                         .keeps_daemons = true,
                         .dies_with_us = true};
    const auto child = programs.make_child(io, std::move(options));
    if (auto started = child->start(); started.failed()) co_return started;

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
        co_return coord::failure("`" + program + "` was killed after " +
                                 net::format_duration(command.timeout));
    if (end.signal == 0 && end.exit_code == 0) co_return coord::Fallible();
    co_return coord::failure("`" + program + "`" + describe_bad_end(end, command.args));
}

}  // namespace agent::host
