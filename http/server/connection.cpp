#include "http/server/connection.hpp"

#include "http/server/gate.hpp"

#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>
#include <boost/beast/http/span_body.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <sys/socket.h>
#include <system_error>

namespace http {
namespace {

namespace beast_http = boost::beast::http;
using boost::system::error_code;

constexpr std::size_t linger_bytes_max = std::size_t{8} << 20U;
constexpr std::chrono::milliseconds linger_time{1000};

std::string_view std_view(boost::beast::string_view text) { return {text.data(), text.size()}; }

// Assigning an empty string would keep the memory.
void drop_text(Response& response) {
    std::string().swap(response.body);
    response.shared.reset();
}

Response too_crowded() {
    return plain(429,
                 "This client has too many large requests and unread replies: read the replies, or "
                 "try again later");
}

}  // namespace

// A request in progress, and the state that its reply needs.
struct Connection::Exchange {
    boost::beast::flat_buffer& buffer;
    Request request;
    bool keep_alive = false;
    unsigned version = 11;
    bool head = false;
    ClientMemory::Hold header_held = {};
    ClientMemory::Hold body_held = {};
};

Connection::Connection(Socket socket,
                       std::shared_ptr<const Principal> client,
                       const ConnectionOptions& options,
                       ClientMemory& memory,
                       ConnectionCounters& counters)
    : socket_(std::move(socket)),
      options_(options),
      memory_(memory),
      counters_(counters),
      principal_(std::move(client)),
      account_(agent::host::account_of(principal_->caller)) {
    error_code failed;  // Without an address, the client counts as remote.
    const bool is_remote = !principal_->caller.address.empty();
    is_local_ =
        !is_remote && socket_.local_endpoint(failed).protocol().family() == AF_UNIX && !failed;
}

coord::Task<void> Connection::run() {
    counters_.opened.add();
    boost::beast::flat_buffer buffer;
    for (bool open = true; open && socket_.is_open();) {
        if (buffer.capacity() > ClientMemory::small_bytes) buffer.shrink_to_fit();
        Exchange exchange{buffer, {}, false, 11, false};
        if (!co_await read_request(exchange)) break;
        deadline_ = Clock::time_point::max();  // Handlers have their own time limits.
        exchange.request.on_hangup = [this](std::function<void()> gone) {
            watch_hangup(std::move(gone));
        };
        exchange.request.principal = principal_;
        auto response = co_await options_.answer(exchange.request);
        // Keep what the request has found out about the caller. A token is valid for one request
        // only.
        if (exchange.request.principal && exchange.request.principal->token.empty())
            principal_ = std::move(exchange.request.principal);
        if (!socket_.is_open()) break;
        if (response.take_over) {
            co_await switch_protocols(std::move(response));
            break;
        }
        open = co_await write(exchange, std::move(response));
    }
    close();
    counters_.closed.add();
}

// RFC 9110 §7.8. The client must wait for this reply before it sends anything else.
coord::Task<void> Connection::switch_protocols(Response response) {
    std::string text = "HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\n";
    for (const auto& [name, value] : response.header)
        text += fmt::format("{}: {}\r\n", name, value);
    text += "\r\n";
    allow(options_.limits.reply);
    auto [failed, written] =
        co_await boost::asio::async_write(socket_, boost::asio::buffer(text), coord::use_tuple);
    deadline_ = Clock::time_point::max();
    const int socket = failed ? -1 : socket_.release(failed);
    if (!failed) co_await response.take_over(socket);
}

coord::Task<bool> Connection::read_request(Exchange& exchange) {
    beast_http::request_parser<beast_http::string_body> parser;
    parser.header_limit(static_cast<std::uint32_t>(options_.limits.header_bytes_max));
    parser.body_limit(options_.body_bytes_max);
    auto& buffer = exchange.buffer;
    buffer.max_size(std::max(buffer.size(), ClientMemory::small_bytes));
    if (buffer.size() == 0) {
        allow(options_.limits.idle);
        const auto [idle] = co_await socket_.async_wait(Socket::wait_read, coord::use_tuple);
        if (idle) co_return false;
    }
    allow(options_.limits.request);
    auto [bad_header, header_size] =
        co_await beast_http::async_read_header(socket_, buffer, parser, coord::use_tuple);
    const auto buffer_bytes_max = 2 * options_.limits.header_bytes_max;
    if (bad_header == beast_http::error::buffer_overflow) {  // Few headers are this large.
        exchange.header_held = hold(&buffer, buffer_bytes_max);
        if (!exchange.header_held) co_return co_await refuse_crowded(exchange);
        buffer.max_size(buffer_bytes_max);
        std::tie(bad_header, header_size) =
            co_await beast_http::async_read_header(socket_, buffer, parser, coord::use_tuple);
    }
    exchange.version = parser.get().version();
    if (bad_header) co_return co_await refuse_unreadable(exchange, bad_header);
    const auto body_bytes =
        parser.chunked() ? options_.body_bytes_max : parser.content_length().value_or(0);
    if (body_bytes > ClientMemory::small_bytes) {
        exchange.body_held = hold(&exchange, body_bytes);
        if (!exchange.body_held) co_return co_await refuse_crowded(exchange);
        buffer.max_size(buffer_bytes_max);
        buffer.reserve(std::min(body_bytes, options_.limits.header_bytes_max));  // for fewer reads
    }
    if (boost::beast::iequals(parser.get()[beast_http::field::expect], "100-continue")) {
        constexpr std::string_view go_on = "HTTP/1.1 100 Continue\r\n\r\n";
        co_await boost::asio::async_write(socket_, boost::asio::buffer(go_on), coord::use_tuple);
    }
    const auto [bad_body, body_size] =
        co_await beast_http::async_read(socket_, buffer, parser, coord::use_tuple);
    if (bad_body) co_return co_await refuse_unreadable(exchange, bad_body);

    auto message = parser.release();
    exchange.keep_alive = message.keep_alive();
    exchange.head = message.method() == beast_http::verb::head;
    auto& request = exchange.request;
    request.method = std_view(message.method_string());
    request.version = exchange.version;
    request.is_local = is_local_;
    for (const auto& field : message) {
        request.header.emplace_back(std_view(field.name_string()), std_view(field.value()));
    }
    request.body = std::move(message.body());
    auto target = parse_target(std_view(message.target()));
    if (!target) {
        counters_.bad_requests.add();
        exchange.keep_alive = false;
        co_await write(exchange, plain(400, "Bad Request: the target is not a valid URL"));
        co_return false;
    }
    request.target = std::move(*target);
    co_return true;
}

ClientMemory::Hold Connection::hold(const void* text, std::size_t bytes, ClientMemory::Text kind) {
    auto held = memory_.hold(account_, text, bytes, kind);
    if (!held) counters_.crowded.add();
    return held;
}

coord::Task<bool> Connection::refuse_crowded(Exchange& exchange) {
    exchange.keep_alive = false;
    co_await write(exchange, too_crowded());
    co_return false;
}

coord::Task<bool> Connection::refuse_unreadable(Exchange& exchange, error_code why) {
    Response response;
    if (why == beast_http::error::body_limit) {
        counters_.large_bodies.add();
        response = plain(413,
                         "Request body too large: the limit is " +
                             std::to_string(options_.body_bytes_max) + " bytes");
    } else if (why == beast_http::error::header_limit ||
               why == beast_http::error::buffer_overflow) {
        counters_.large_headers.add();
        response = plain(431, "Request header too large");
    } else if (why.category() == make_error_code(beast_http::error::bad_method).category() &&
               why != beast_http::error::end_of_stream &&
               why != beast_http::error::partial_message) {
        counters_.bad_requests.add();
        response = plain(400, "Bad Request: " + why.message());
    } else {
        co_return false;  // The client disconnected.
    }
    exchange.keep_alive = false;
    co_await write(exchange, std::move(response));
    co_return false;
}

coord::Task<bool> Connection::write(const Exchange& exchange, Response response) {
    const std::uint64_t size = response.stream ? response.stream->bytes : response.text().size();
    if (exchange.head) drop_text(response);
    using Text = ClientMemory::Text;
    const bool is_read = exchange.request.method == "GET";
    const auto held = hold(response.text().data(),
                           response.text().capacity(),
                           is_read ? Text::refusable : Text::write_reply);
    if (!held) {
        // The write is already done. Close without a reply, as if the connection had broken.
        if (!is_read) co_return false;
        drop_text(response);
        co_return co_await write(exchange, too_crowded());
    }
    const auto& text = response.text();
    using Body = beast_http::span_body<const char>;
    beast_http::response<Body> message;
    message.result(static_cast<unsigned>(response.status));
    message.version(exchange.version < 11 ? 10 : 11);
    const bool is_chunked = response.pieces && exchange.version >= 11;
    const bool keep_alive =
        exchange.keep_alive && !response.close && (is_chunked || !response.pieces);
    message.keep_alive(keep_alive);
    if (!response.content_type.empty()) {
        message.set(beast_http::field::content_type, response.content_type);
    }
    for (const auto& [name, value] : options_.response_headers) message.set(name, value);
    for (const auto& [name, value] : response.header) message.set(name, value);
    if (response.pieces) message.set("X-Accel-Buffering", "no");  // nginx would hold pieces back.
    if (is_chunked)
        message.chunked(true);
    else if (!response.pieces)
        message.content_length(size);
    message.body() = {text.data(), text.size()};

    allow(options_.limits.reply);
    beast_http::response_serializer<Body> serializer(message);
    const auto [failed, written] =
        exchange.head || response.stream || response.pieces
            ? co_await beast_http::async_write_header(socket_, serializer, coord::use_tuple)
            : co_await beast_http::async_write(socket_, serializer, coord::use_tuple);
    bool all_sent = !failed;
    if (all_sent && !exchange.head && response.stream) all_sent = co_await write(*response.stream);
    if (all_sent && !exchange.head && response.pieces)
        all_sent = co_await write(response.pieces, is_chunked);
    if (response.sent) response.sent();
    if (!all_sent) co_return false;
    if (!keep_alive) co_await linger();
    co_return keep_alive;
}

// The time limit applies to each piece.
coord::Task<bool> Connection::write(const Stream& stream) {
    constexpr std::size_t piece_bytes = std::size_t{256} << 10U;
    for (std::uint64_t offset = 0; offset < stream.bytes;) {
        const auto count = std::min<std::uint64_t>(piece_bytes, stream.bytes - offset);
        std::string piece;
        try {
            piece = stream.read(offset, count);
        } catch (const std::system_error&) {
            co_return false;
        }
        if (piece.empty()) co_return false;
        allow(options_.limits.reply);
        const auto [failed, written] = co_await boost::asio::async_write(
            socket_, boost::asio::buffer(piece), coord::use_tuple);
        if (failed) co_return false;
        offset += piece.size();
    }
    co_return true;
}

// Waits for each piece as long as it takes. The time limit applies to sending it.
coord::Task<bool> Connection::write(const Pieces& pieces, bool is_chunked) {
    for (bool is_over = false; !is_over;) {
        deadline_ = Clock::time_point::max();
        auto piece = co_await pieces();
        is_over = piece.empty();
        if (is_chunked) piece = fmt::format("{:x}\r\n{}\r\n", piece.size(), piece);
        const auto held = hold(piece.data(), piece.capacity());
        if (!held || !socket_.is_open()) co_return false;
        allow(options_.limits.reply);
        const auto [failed, written] = co_await boost::asio::async_write(
            socket_, boost::asio::buffer(piece), coord::use_tuple);
        if (failed) co_return false;
    }
    co_return true;
}

// RFC 9112 §9.6: closing with unread bytes resets the connection, and the client may lose the
// reply. So close our side first, and read a little of what the client still sends.
coord::Task<void> Connection::linger() {
    error_code ignored;
    socket_.shutdown(Socket::shutdown_send, ignored);
    allow(linger_time);
    std::vector<char> sink(std::size_t{16} << 10U);
    for (std::size_t total = 0; total < linger_bytes_max;) {
        const auto [failed, size] =
            co_await socket_.async_read_some(boost::asio::buffer(sink), coord::use_tuple);
        if (failed) break;
        total += size;
    }
    deadline_ = Clock::time_point::max();
}

// Calls `gone` if the client closes the connection before the reply. A pipelined request stays in
// the socket; after one, a close is noticed only when the reply is written.
void Connection::watch_hangup(std::function<void()> gone) {
    gone_ = std::move(gone);
    if (!gone_ || watching_) return;
    watching_ = true;
    socket_.async_wait(Socket::wait_read, [self = shared_from_this()](error_code failed) {
        self->watching_ = false;
        if (!self->gone_) return;
        char byte = 0;
        const auto size =
            failed ? 0 : ::recv(self->socket_.native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT);
        if (size > 0 || (size < 0 && errno == EAGAIN)) return;
        auto told = std::move(self->gone_);
        self->close();
        told();
    });
}

void Connection::close() {
    error_code ignored;
    socket_.close(ignored);
}

void Connection::close_if_late(Clock::time_point now) {
    if (now < deadline_) return;
    counters_.timeouts.add();
    deadline_ = Clock::time_point::max();
    close();
}

}  // namespace http
