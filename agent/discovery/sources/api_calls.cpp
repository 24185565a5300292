// Tested by: tests/system/container_engine_test.py
#include "agent/discovery/sources/api_calls.hpp"

#include "agent/base/model/field_reader.hpp"
#include "agent/base/net/http_client.hpp"
#include "coord/base/async.hpp"
#include "coord/base/fallible.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

namespace agent::sources {
namespace {

// Docker, Podman and Kubernetes all explain a refusal in `message`, Consul in plain text.
std::string explain_refusal(const net::HttpReply& reply) {
    constexpr std::size_t shown_max = 250;
    const auto message = decode_json<std::string>(
        reply.body, [](const JsonReader& in) { return in.text("message"); });
    const bool is_plain = reply.find("Content-Type").starts_with("text/plain");
    const auto plain = is_plain ? reply.body.substr(0, reply.body.find('\n')) : "";
    const auto text = message.value.value_or(plain).substr(0, shown_max);
    return fmt::format("{} {}{}{}", reply.status, reply.reason, text.empty() ? "" : ": ", text);
}

// An exchange that has timed out may go on for a moment, so it shares this.
struct LineStream {
    bool add(std::string_view piece) {
        while (take && !taken.failed()) {
            const auto end = piece.find('\n');
            line += piece.substr(0, end);
            if (line.size() > bytes_max) taken = coord::failure("an event is too large");
            if (end == std::string_view::npos || taken.failed()) break;
            if (line.find_first_not_of(" \r") != std::string::npos) taken = take(line);
            line.clear();
            piece.remove_prefix(end + 1);
        }
        return take && !taken.failed();
    }

    TakeLine take;
    std::size_t bytes_max = 0;
    std::string line = {};
    coord::Fallible taken = {};
};

}  // namespace

coord::Task<ApiReply> call_api(boost::asio::io_context& io, net::HttpRequest request) {
    const auto bytes_max = request.body_bytes_max;
    auto answer = co_await net::fetch(io, std::move(request));
    ApiReply reply;
    if (const auto* failure = std::get_if<net::HttpFailure>(&answer)) {
        reply.outcome = coord::failure(failure->message);
        reply.is_silent = failure->is_silent;
        co_return reply;
    }
    reply.http = std::get<net::HttpReply>(std::move(answer));
    if (reply.http.status != 200)
        reply.outcome = coord::failure(explain_refusal(reply.http));
    else if (reply.http.truncated)
        reply.outcome = coord::failure(fmt::format("its reply exceeds {} MiB", bytes_max >> 20U));
    co_return reply;
}

coord::Task<ApiReply>
stream_lines(boost::asio::io_context& io, net::HttpRequest request, TakeLine take) {
    const auto stream = std::make_shared<LineStream>();
    stream->take = std::move(take);
    stream->bytes_max = request.body_bytes_max;
    request.take_body = [stream](std::string_view piece) { return stream->add(piece); };
    auto reply = co_await call_api(io, std::move(request));
    stream->take = nullptr;
    if (stream->taken.failed()) reply.outcome = stream->taken;
    co_return reply;
}

coord::Task<void> pause_for(boost::asio::io_context& io, std::chrono::milliseconds pause) {
    boost::asio::steady_timer timer(io, pause);
    co_await timer.async_wait(coord::use_tuple);
}

}  // namespace agent::sources
