#include "agent/cli/programs/core_session.hpp"

#include "agent/base/host/signals.hpp"
#include "agent/base/net/core_access.hpp"
#include "agent/base/net/short_duration.hpp"
#include "agent/base/net/within.hpp"
#include "agent/cli/programs/core_relay.hpp"
#include "agent/cli/reply.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/signal_set.hpp>

#include <algorithm>
#include <csignal>
#include <unistd.h>
#include <utility>

namespace agent::cli {
namespace {

constexpr std::chrono::seconds core_patience{5};
constexpr std::chrono::seconds core_patience_min{3};
constexpr std::chrono::seconds answer_limit{35};  // the agent gives up after 30 s
constexpr std::chrono::seconds goodbye_patience{2};

std::chrono::milliseconds shorten(std::chrono::milliseconds patience, Wait wait) {
    return std::clamp<std::chrono::milliseconds>(
        wait.value_or(patience), core_patience_min, patience);
}

}  // namespace

std::variant<OfferedCore, ApiFailure> ask_for_core(const ApiClient& api, Wait wait) {
    boost::asio::io_context io;
    ApiResult result;
    coord::spawn(io, "ask for core", [&]() -> coord::Task<void> {
        result = co_await api.get(io, "/v1/roster/core", shorten(answer_limit, wait));
    });
    io.run();
    if (auto* failure = std::get_if<ApiFailure>(&result)) return std::move(*failure);
    const auto& reply = std::get<net::HttpReply>(result);
    if (const auto why = reply.find("X-Roster-Explanation"); !why.empty())
        return ApiFailure{exit_no_core, std::string(why)};  // This host was revoked.
    auto options = net::decode_core_access(reply.body);
    if (!options) return ApiFailure{exit_no_core, unexpected_reply("it names no core").message};
    options->session_timeout = command_session_timeout;
    if (options->tls && !options->tls->files.key.empty() &&
        ::access(options->tls->files.key.c_str(), R_OK) != 0) {
        if (auto failure = use_relay(api, *options)) return std::move(*failure);
    }
    const auto node = read_object(result, [](const JsonReader& in) { return in.text("Node"); });
    const auto* name = std::get_if<std::string>(&node);
    return OfferedCore{std::move(*options), name == nullptr ? "" : *name};
}

coord::Task<std::optional<ApiFailure>>
open_session(coord::Client& client, std::string core, Wait wait) {
    client.start();
    const auto patience = shorten(core_patience, wait);
    const auto found =
        co_await net::within(client.io(), patience, "open session", client.exists("/"));
    if (found) co_return std::nullopt;
    co_return ApiFailure{exit_no_core,
                         "no answer from the core at " + core + ": see the agent's log"};
}

int run_in_session(const Console& console,
                   const SessionCommand& command,
                   std::function<coord::Task<int>(coord::Client&)> work) {
    coord::set_log_levels("off", {});
    auto core = ask_for_core(ApiClient(command.http_addr), command.wait);
    if (const auto* failure = std::get_if<ApiFailure>(&core))
        return complain(console, command.name, *failure);
    auto& options = std::get<OfferedCore>(core).client;
    const auto address = options.connect;
    boost::asio::io_context io;
    coord::Client client(io, std::move(options));
    int code = exit_ok;
    bool is_ending = false;  // The first reason counts.
    const auto end = [&](int with) -> coord::Task<void> {
        if (std::exchange(is_ending, true)) co_return;
        code = with;
        co_await client.close(goodbye_patience);
        io.stop();
    };
    boost::asio::signal_set signals(io);
    for (const int signal : host::without_ignored({SIGHUP, SIGINT, SIGTERM})) signals.add(signal);
    signals.async_wait([&](const auto& error, int signal) {
        if (!error) coord::spawn(io, "interrupted", end(host::note_signal(signal)));
    });
    coord::spawn(io, "session command", [&]() -> coord::Task<void> {
        const auto failure = co_await open_session(client, address, command.wait);
        if (failure) co_return co_await end(complain(console, command.name, *failure));
        if (!command.wait) co_return co_await end(co_await work(client));
        const auto done = co_await net::within(io, *command.wait, "session work", work(client));
        if (done) co_return co_await end(*done);
        const auto what = command.late();
        if (what.empty()) co_return co_await end(exit_late);
        const ApiFailure late{exit_late, what + " within " + net::short_duration(*command.wait)};
        co_await end(complain(console, command.name, late));
    });
    io.run();
    return code;
}

}  // namespace agent::cli
