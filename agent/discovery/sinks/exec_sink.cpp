#include "agent/discovery/sinks/exec_sink.hpp"

#include "agent/base/config/settings/sinks.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <utility>

namespace agent::sinks {

ExecSink::ExecSink(boost::asio::io_context& io,
                   host::Programs& programs,
                   coord::Executor& disk,
                   const config::SinkConfig& config)
    : io_(io), programs_(programs), disk_(disk), command_{config.command, config.timeout} {}

coord::Task<Parsed<std::string>> ExecSink::render(DesiredSet set) {
    co_return co_await on_disk(disk_, [&set] {
        return Parsed<std::string>{boost::json::serialize(to_json(set)) + "\n", {}};
    });
}

coord::Task<Outcome> ExecSink::apply(DesiredSet set) {
    const auto gives_same_input = [](const auto& a, const auto& b) {
        return a == b ||
               (a->name == b->name && a->instances == b->instances && a->addresses == b->addresses);
    };
    if (told_ && std::ranges::equal(*told_, set, gives_same_input)) {
        told_ = std::move(set);
        co_return Outcome{.is_confirmed = true};
    }
    told_.reset();  // A program that fails may have done a part of its work.
    auto command = command_;
    const auto rendered = co_await render(set);
    command.input = *rendered.value;
    Outcome outcome{.is_confirmed = true};
    outcome.result = co_await host::run_command(io_, programs_, std::move(command));
    if (!outcome.result.failed()) told_ = std::move(set);
    co_return outcome;
}

}  // namespace agent::sinks
