#include "agent/discovery/sinks/root_sink.hpp"

#include "agent/discovery/sinks/root_request.hpp"

#include <utility>

namespace agent::sinks {
namespace {

// The helper may validate, reload, wait for new workers, and reload the last good file, each for
// config.timeout.
host::LocalSocket helper_at(std::string path, const config::SinkConfig& config) {
    return {std::move(path), 5 * config.timeout};
}

coord::Task<Outcome> ask(boost::asio::io_context& io, host::LocalSocket helper, std::string line) {
    const auto reply = co_await host::ask_root_helper(io, std::move(helper), std::move(line));
    if (!reply.value) co_return Outcome{coord::failure(reply.error)};
    auto outcome = parse_outcome(*reply.value);
    co_return outcome ? std::move(*outcome) : Outcome{coord::failure(host::invalid_helper_reply)};
}

}  // namespace

RootSink::RootSink(boost::asio::io_context& io,
                   const config::SinkConfig& config,
                   std::unique_ptr<Sink> own,
                   std::string socket)
    : io_(io),
      name_(config.name),
      own_(std::move(own)),
      helper_(helper_at(std::move(socket), config)) {}

coord::Task<Parsed<std::string>> RootSink::render(DesiredSet set) {
    return own_->render(std::move(set));
}

coord::Task<Outcome> RootSink::apply(DesiredSet set) {
    return ask(io_, helper_, encode(RootRequest{name_, std::move(set)}));
}

std::unique_ptr<Sink> with_rights(boost::asio::io_context& io,
                                  const config::SinkConfig& config,
                                  std::unique_ptr<Sink> own) {
    if (!config.as_root) return own;
    return std::make_unique<RootSink>(io, config, std::move(own));
}

coord::Task<coord::Fallible> reload_as_root(boost::asio::io_context& io,
                                            const config::SinkConfig& config) {
    auto line = encode(RootRequest{config.name, {}});
    auto outcome = co_await ask(io, helper_at(host::root_helper_socket, config), std::move(line));
    co_return std::move(outcome.result);
}

}  // namespace agent::sinks
