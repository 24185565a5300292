#include "agent/base/net/http_client.hpp"

#include "agent/base/net/idle_connections.hpp"
#include "agent/base/net/short_duration.hpp"
#include "agent/base/net/tls_client.hpp"
#include "agent/base/net/url.hpp"
#include "agent/base/net/within.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/tls_context.hpp"
#include "coord/base/tls_peer.hpp"

#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>
#include <optional>
#include <sstream>

namespace agent::net {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace ssl = asio::ssl;
using asio::ip::tcp;
using Answer = std::variant<HttpReply, HttpFailure>;
using Message = beast::http::request<beast::http::string_body>;
using Parser = beast::http::response_parser<beast::http::buffer_body>;

constexpr std::uint32_t header_bytes_max = 64 * 1024;
constexpr int redirects_max = 5;
constexpr std::size_t unix_path_bytes_max = 107;  // of sockaddr_un, without its final zero
constexpr int interim_replies_max = 10;           // 100 Continue, 103 Early Hints

bool same_name(std::string_view a, std::string_view b) { return beast::iequals(a, b); }

std::string read_sentence(const boost::system::error_code& error) {
    using Problem = beast::http::error;
    if (error == Problem::end_of_stream)
        return "the server closed the connection without a response";
    if (error == Problem::partial_message)
        return "the server closed the connection in the middle of its response";
    if (error == Problem::header_limit) return "the response header exceeds 64 KiB";
    if (error == ssl::error::stream_truncated)
        return "the server closed the connection in the middle of its response";
    if (error.category() == beast::http::make_error_code(Problem::bad_version).category()) {
        return "this is not HTTP: " + error.message();
    }
    return sentence(error);
}

// Beast's own async_write() takes seconds to compile for each kind of stream.
std::string to_bytes(const Message& message) {
    std::ostringstream bytes;
    bytes << message;
    return std::move(bytes).str();
}

// A redirect of a request that is not a GET or HEAD becomes a GET, as browsers and Go do;
// RFC 9110 §15.4.8, §15.4.9: 307 and 308 keep the method.
bool becomes_get(int status, const std::string& method) {
    if (status == 307 || status == 308 || method == "HEAD") return false;
    return method != "GET";
}

}  // namespace

std::string_view HttpReply::find(std::string_view name) const {
    const auto found = std::find_if(header.begin(), header.end(), [&](const auto& field) {
        return same_name(field.first, name);
    });
    return found == header.end() ? std::string_view() : std::string_view(found->second);
}

std::string name_unused_proxy(std::string_view url) {
    for (const auto* name : {"HTTPS_PROXY", "https_proxy"}) {
        const auto* proxy = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing sets it
        const auto parsed = proxy == nullptr || *proxy == 0 ? std::nullopt : parse_url(url);
        if (parsed && parsed->scheme == Url::Scheme::https)
            return "Roster does not use HTTPS_PROXY";
    }
    return {};
}

namespace {

// One request and its redirects.
class Exchange : public std::enable_shared_from_this<Exchange> {
public:
    Exchange(asio::io_context& io, HttpRequest request, std::shared_ptr<IdleConnections> idle)
        : io_(io), request_(std::move(request)), local_(io), silence_(io) {
        // A request may have to be sent again if the server has closed the connection meanwhile.
        if (request_.tls && request_.method == "GET" && !request_.take_body)
            idle_ = std::move(idle);
    }

    void abandon() {
        boost::system::error_code ignored;  // These errors no longer matter.
        if (tcp_) tcp_->socket.close(ignored);
        local_.close(ignored);
        is_abandoned_ = true;
    }

    coord::Task<Answer> follow() {
        auto url = parse_url(request_.url);
        if (!url) co_return HttpFailure{"not a URL: " + request_.url};
        for (int redirects = 0;; ++redirects) {
            auto answer = co_await once(*url);
            if (is_silent_) {
                co_return HttpFailure{.message =
                                          "silent for " + short_duration(request_.silence_max),
                                      .timed_out = true,
                                      .is_silent = true};
            }
            const auto* reply = std::get_if<HttpReply>(&answer);
            if (reply == nullptr || !request_.follow_redirects || !redirect(*reply, *url)) {
                co_return answer;
            }
            if (redirects == redirects_max) co_return HttpFailure{"more than 5 redirects"};
        }
    }

private:
    // Call it before connecting, and before each read.
    void limit_silence() {
        if (request_.silence_max.count() == 0) return;
        silence_.expires_after(request_.silence_max);
        silence_.async_wait([weak = weak_from_this()](const auto& cancelled) {
            const auto self = weak.lock();
            if (cancelled || !self || self->silence_.expiry() > std::chrono::steady_clock::now())
                return;
            self->is_silent_ = true;
            self->abandon();
        });
    }

    // Returns whether the reply is a redirect. If so, prepares `url` and the request for the next
    // attempt.
    bool redirect(const HttpReply& reply, Url& url) {
        const bool leads = reply.status == 301 || reply.status == 302 || reply.status == 303 ||
                           reply.status == 307 || reply.status == 308;
        const auto location = reply.find("Location");
        if (!leads || location.empty()) return false;
        auto next = resolve(url, location);
        if (!next) return false;
        const bool same_host = next->host == url.host && next->port == url.port;
        if (next->scheme == Url::Scheme::unix_socket && !same_host) return false;
        if (becomes_get(reply.status, request_.method)) {
            request_.method = "GET";
            request_.body.clear();
        }
        if (!same_host) {  // Credentials for one server must not reach another.
            has_left_server_ = true;
            std::erase_if(request_.header, [](const auto& field) {
                return same_name(field.first, "Authorization") ||
                       same_name(field.first, "Cookie") || same_name(field.first, "Host") ||
                       same_name(field.first, "X-Consul-Token");
            });
        }
        url = std::move(*next);
        return true;
    }

    coord::Task<Answer> once(const Url& url) {
        if (is_abandoned_) co_return HttpFailure{"cancelled"};
        limit_silence();
        tcp_ = idle_ ? idle_->take(url.authority(), request_.tls.get()) : nullptr;
        if (tcp_) {
            auto answer = co_await converse_and_keep(url);
            if (std::holds_alternative<HttpReply>(answer) || is_abandoned_) co_return answer;
        }
        tcp_ = std::make_unique<ClientConnection>(io_);
        if (url.scheme == Url::Scheme::unix_socket) {
            if (request_.reach >= Reach::outsiders)
                co_return HttpFailure{"unix sockets are only for checks in this host's files"};
            if (url.host.size() > unix_path_bytes_max)
                co_return HttpFailure{"the path of the unix socket is longer than 107 bytes"};
            const auto [error] = co_await local_.async_connect(
                asio::local::stream_protocol::endpoint(url.host), coord::use_tuple);
            if (error) co_return HttpFailure{.message = sentence(error), .unreachable = true};
            co_return co_await converse(local_, url);
        }
        const HostPort to{url.host, url.port};
        const auto connected = co_await connect(tcp_->socket, to, request_.reach);
        if (connected.failed())
            co_return HttpFailure{.message = connected.why(), .unreachable = true};
        boost::system::error_code ignored;
        tcp_->socket.set_option(tcp::no_delay(true), ignored);
        if (url.scheme == Url::Scheme::https) co_return co_await converse_over_tls(url);
        co_return co_await converse(tcp_->socket, url);
    }

    // A check must judge the server's certificate at each run, by its own rules.
    [[nodiscard]] bool keeps_sessions() const {
        return request_.tls && request_.reach == Reach::all && !has_left_server_;
    }

    coord::Task<Answer> converse_over_tls(const Url& url) {
        tcp_->context = request_.tls ? request_.tls : std::make_shared<ssl::context>(client_tls());
        tcp_->server = url.authority();
        auto& stream = tcp_->tls.emplace(tcp_->socket, *tcp_->context);
        if (has_left_server_) ::SSL_certs_clear(stream.native_handle());
        if (keeps_sessions()) {
            coord::offer_protocol(stream.native_handle(), coord::http_protocol);
            resume_session(stream.native_handle(), url.authority());
        }
        const auto& name = request_.tls_server_name.empty() ? url.host : request_.tls_server_name;
        auto why = co_await handshake(stream, name, request_.tls_skip_verify);
        if (!why.empty()) co_return HttpFailure{std::move(why)};
        co_return co_await converse_and_keep(url);
    }

    coord::Task<Answer> converse_and_keep(const Url& url) {
        is_reusable_ = false;
        auto answer = co_await converse(*tcp_->tls, url);
        if (keeps_sessions()) keep_session(tcp_->tls->native_handle(), tcp_->server);
        if (idle_ && is_reusable_ && !is_abandoned_) idle_->put(std::move(tcp_));
        co_return answer;
    }

    [[nodiscard]] Message message(const Url& url) const {
        Message message;
        message.version(11);
        message.method_string(request_.method);
        message.target(url.target);
        message.set(beast::http::field::host, url.authority());
        message.set(beast::http::field::user_agent, "Roster");  // Some firewalls require one.
        if (!idle_) message.set(beast::http::field::connection, "close");
        if (!url.credentials.empty()) {
            message.set(beast::http::field::authorization,
                        "Basic " + coord::to_base64(url.credentials));
        }
        // The first header of a name replaces ours; further ones are added.
        std::vector<std::string_view> seen;
        for (const auto& [name, value] : request_.header) {
            const bool again = std::any_of(seen.begin(), seen.end(), [&, &n = name](auto other) {
                return same_name(other, n);
            });
            again ? message.insert(name, value) : message.set(name, value);
            seen.emplace_back(name);
        }
        message.body() = request_.body;
        const bool has_body = !request_.body.empty() || request_.method == "POST" ||
                              request_.method == "PUT" || request_.method == "PATCH";
        if (has_body) message.content_length(request_.body.size());
        return message;
    }

    template <class Stream>
    coord::Task<Answer> converse(Stream& stream, const Url& url) {
        const auto request = to_bytes(message(url));
        const auto [unsent, sent] =
            co_await asio::async_write(stream, asio::buffer(request), coord::use_tuple);
        // RFC 9112 §9.5: a server that refuses a large body answers and closes before it has all.
        beast::flat_buffer buffer;
        for (int interim = 0; interim <= interim_replies_max; ++interim) {
            Parser parser;
            parser.header_limit(header_bytes_max);
            parser.body_limit(boost::none);
            parser.skip(request_.method == "HEAD");
            limit_silence();
            while (
                !parser.is_header_done()) {  // The parser is not eager: it stops before the body.
                const auto [unread, bytes] =
                    co_await beast::http::async_read_some(stream, buffer, parser, coord::use_tuple);
                if (unread && unsent)
                    co_return HttpFailure{"sending the request: " + sentence(unsent)};
                if (unread) co_return HttpFailure{read_sentence(unread)};
            }
            const auto status = parser.get().result_int();
            if (status >= 200 || status == 101) co_return co_await body(stream, buffer, parser);
        }
        co_return HttpFailure{"more than 10 interim responses"};
    }

    template <class Stream>
    coord::Task<Answer> body(Stream& stream, beast::flat_buffer& buffer, Parser& parser) {
        HttpReply reply;
        reply.status = static_cast<int>(parser.get().result_int());
        reply.reason = parser.get().reason();
        for (const auto& field : parser.get()) {
            reply.header.emplace_back(field.name_string(), field.value());
        }
        std::array<char, 16384> chunk{};
        while (!parser.is_done()) {
            parser.get().body() = {chunk.data(), chunk.size(), true};
            limit_silence();
            auto [error, bytes] =
                co_await beast::http::async_read_some(stream, buffer, parser, coord::use_tuple);
            if (error == beast::http::error::need_buffer) error = {};
            // Without a length, the body ends with the connection. Many servers close it without
            // TLS's close_notify.
            if (error == ssl::error::stream_truncated && parser.need_eof()) parser.put_eof(error);
            const auto got = chunk.size() - parser.get().body().size;
            if (request_.take_body && reply.status >= 200 && reply.status <= 299) {
                if (!request_.take_body({chunk.data(), got})) {
                    co_return HttpFailure{"cannot write the response"};
                }
                if (error) co_return HttpFailure{read_sentence(error)};
                continue;
            }
            const auto room = request_.body_bytes_max - reply.body.size();
            reply.body.append(chunk.data(), std::min(got, room));
            reply.truncated = got > room;
            if (reply.truncated) break;
            if (error) co_return HttpFailure{read_sentence(error)};
        }
        is_reusable_ = parser.is_done() && parser.keep_alive() && buffer.size() == 0;
        co_return reply;
    }

    asio::io_context& io_;
    HttpRequest request_;
    std::shared_ptr<IdleConnections> idle_;  // null: a new connection for each request
    std::unique_ptr<ClientConnection> tcp_;
    asio::local::stream_protocol::socket local_;
    asio::steady_timer silence_;
    bool is_silent_ = false;
    bool is_abandoned_ = false;
    bool has_left_server_ = false;  // by a redirect
    bool is_reusable_ = false;      // the connection, after the reply
};

// Owns the exchange, which may continue for a moment after fetch() has given up.
coord::Task<Answer> run(std::shared_ptr<Exchange> exchange) {
    try {
        co_return co_await exchange->follow();
    } catch (const std::exception& escaped) {  // Beast throws if a message cannot be sent.
        co_return HttpFailure{escaped.what()};
    }
}

}  // namespace

coord::Task<std::variant<HttpReply, HttpFailure>>
fetch(asio::io_context& io, HttpRequest request, std::shared_ptr<IdleConnections> idle) {
    const auto timeout = request.timeout;
    const auto take_cancel = request.take_cancel;
    const auto of_proxy = name_unused_proxy(request.url);
    const auto exchange = std::make_shared<Exchange>(io, std::move(request), std::move(idle));
    if (take_cancel)
        take_cancel([weak = std::weak_ptr(exchange)] {
            if (const auto running = weak.lock()) running->abandon();
        });
    auto answer = co_await within(io, timeout, "http exchange", run(exchange));
    if (!answer) {
        exchange->abandon();
        answer =
            HttpFailure{.message = "timed out after " + short_duration(timeout), .timed_out = true};
    }
    auto* const failure = std::get_if<HttpFailure>(&*answer);
    if (failure != nullptr && (failure->unreachable || failure->timed_out) && !of_proxy.empty())
        failure->message += " (" + of_proxy + ")";
    co_return std::move(*answer);
}

}  // namespace agent::net
