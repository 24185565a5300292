#include "agent/cli/api_client.hpp"

#include "agent/base/config/environment.hpp"
#include "agent/base/config/texts.hpp"
#include "agent/base/model/unquoted.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/short_duration.hpp"
#include "agent/base/net/url.hpp"

#include <algorithm>
#include <cassert>
#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <iostream>
#include <map>
#include <optional>
#include <utility>

namespace agent::cli {
namespace {

// The agent gives up after 30 s.
constexpr std::chrono::seconds reply_patience{35};
// The agent writes into a stream every 15 s, and ends it after ten minutes.
constexpr std::chrono::minutes stream_patience{15};

std::string trimmed(std::string text) {
    const auto last = text.find_last_not_of(" \t\r\n");
    text.resize(last == std::string::npos ? 0 : last + 1);
    return text;
}

std::string with_scheme(std::string address) {
    const bool has_scheme =
        address.find("://") != std::string::npos || address.starts_with("unix:");
    return has_scheme ? address : "http://" + address;
}

constexpr std::size_t token_bytes_max = 4096;

std::string read_variable(const char* name) {
    const auto* const value = std::getenv(name);
    return std::string(unquoted(value == nullptr ? "" : value));
}

struct Token {
    std::string variable;  // that holds it, or names its file
    std::string text;      // empty: there is none
    std::string fault = {};
    bool is_forbidden = false;  // its file is for other users
};

Token checked_token(const char* variable, std::string text) {
    if (text.size() <= token_bytes_max && printable(text) == text)
        return {variable, std::move(text)};
    return {variable, {}, std::string("the token of ") + variable + " must be one short line"};
}

// Messages do not have the path, because the token itself may have been given in its place.
Token read_token_file(const char* variable, const std::string& path) {
    const auto fault = [variable](const std::string& why) {
        return Token{variable, {}, std::string("the file in ") + variable + why};
    };
    std::ifstream in(path);
    std::string text(token_bytes_max + 1, '\0');
    in.read(text.data(), static_cast<std::streamsize>(text.size()));
    if (const int error = errno; !in.is_open() || in.bad()) {
        auto unread = fault(std::string(" cannot be read: ") + std::strerror(error));
        unread.is_forbidden = error == EACCES;
        return unread;
    }
    text.resize(static_cast<std::size_t>(in.gcount()));
    if (text.size() > token_bytes_max) return fault(" is too long for a token");
    std::string token(unquoted(config::to_utf8(text).value_or(text)));
    return token.empty() ? fault(" is empty") : checked_token(variable, std::move(token));
}

// As for Consul's commands, its file comes before CONSUL_HTTP_TOKEN. Such variables are often set
// for all users of a host, and Consul's may be left over.
Token find_token() {
    if (std::getenv("ROSTER_HTTP_TOKEN") != nullptr)
        return checked_token("ROSTER_HTTP_TOKEN", read_variable("ROSTER_HTTP_TOKEN"));
    for (const auto* variable : {"ROSTER_HTTP_TOKEN_FILE", "CONSUL_HTTP_TOKEN_FILE"}) {
        const auto path = read_variable(variable);
        if (path.empty()) continue;
        static std::map<std::string, Token> files;  // A pipe can be read only once.
        const auto [file, is_new] = files.try_emplace(variable + ("=" + path));
        auto& token = file->second;
        if (is_new) token = read_token_file(variable, path);
        const bool is_consuls = token.variable.starts_with("CONSUL_");
        if (token.fault.empty() || !(is_consuls || token.is_forbidden)) return token;
        if (is_new) std::cerr << "roster: warning: " << token.fault << "; going on without it\n";
    }
    return checked_token("CONSUL_HTTP_TOKEN", read_variable("CONSUL_HTTP_TOKEN"));
}

std::string explain_unknown_route(const std::string& address) {
    const auto url = net::parse_url(address);
    if (url && url->target != "/") return "there is no API at " + address + ": leave out the path";
    return "the agent at " + address +
           " does not know this request: either it is a Consul agent, or it or its servers run an "
           "earlier release of Roster";
}

// All releases of the agent send this header, but some proxies remove it. So a reply must also look foreign:
// like a web page, or like a Go program's answer for an unknown path.
bool is_from_another_program(const net::HttpReply& reply) {
    const auto type = reply.find("Content-Type");
    const bool is_page = type.starts_with("text/html") || type.find("xml") != std::string::npos ||
                         reply.body.starts_with("404 page not found");
    return is_page && reply.find("X-Consul-Default-ACL-Policy").empty();
}

std::string describe_hidden(const net::HttpReply& reply) {
    const std::string kinds(reply.find("X-Roster-Hidden"));
    if (kinds.empty()) return {};
    return "this shows only what you are allowed to read; you lack the right to read all of: " +
           kinds;
}

}  // namespace

int complain(const Console& console, std::string_view command, const ApiFailure& failure) {
    // Further lines are indented, so that quoted text cannot pass for a message of its own.
    std::string text;
    for (const char c : failure.message) text += c == '\n' ? "\n  " : std::string(1, c);
    console.err << "roster " << command << ": " << text << "\n";
    return failure.code;
}

void print_warning(const Console& console, std::string_view command, const net::HttpReply& reply) {
    const auto warning = reply.find("X-Roster-Warning");
    if (!warning.empty())
        console.err << "roster " << command << ": warning: " << printable(warning) << "\n";
    const auto ignored = reply.find("X-Roster-Ignored-Fields");
    if (!ignored.empty())
        console.err << "roster " << command
                    << ": warning: the agent ignored unknown fields: " << printable(ignored)
                    << "\n";
}

void warn_if_partial(const Console& console, std::string_view command, const ApiResult& result) {
    const auto* reply = std::get_if<net::HttpReply>(&result);
    const auto hidden =
        reply != nullptr ? describe_hidden(*reply) : std::get<ApiFailure>(result).hidden;
    if (!hidden.empty())
        console.err << "roster " << command << ": warning: " << printable(hidden) << "\n";
}

bool warn_if_old(const Console& console, std::string_view command, const ApiResult& result) {
    const auto* reply = std::get_if<net::HttpReply>(&result);
    if (reply != nullptr) warn_if_partial(console, command, result);
    if (reply == nullptr || reply->find("X-Consul-KnownLeader") != "false") return false;
    std::int64_t silence_ms = 0;
    const auto text = reply->find("X-Consul-LastContact");
    std::from_chars(text.data(), text.data() + text.size(), silence_ms);
    const auto since = std::chrono::floor<std::chrono::seconds>(
        std::chrono::milliseconds(std::max<std::int64_t>(silence_ms, 0)));
    console.err << "roster " << command << ": warning: the agent "
                << (since.count() == 0 ? "has no connection to the core"
                                       : "lost the core " + net::short_duration(since) + " ago")
                << ": this may be out of date\n";
    if (const auto why = reply->find("X-Roster-Explanation"); !why.empty())
        console.err << "roster " << command << ": warning: " << printable(why) << "\n";
    return true;
}

bool is_api_address(const std::string& address) {
    return net::parse_url(with_scheme(address)).has_value();
}

std::string own_agent_address() {
    const auto listeners = read_variable("ROSTER_HTTP_LISTEN");
    for (const auto& listen : config::split_list(listeners)) {
        if (!net::is_listen_address_or_unix(listen)) continue;
        if (listen.starts_with("unix:")) return listen;
        auto place = net::parse_host_port(listen).value();
        if (place.host == "0.0.0.0" || place.host == "::") place.host = "127.0.0.1";
        if (place.port != 0) return "http://" + net::format(place);
    }
    return "http://127.0.0.1:8500";
}

ApiClient::ApiClient(std::string address) : address_(with_scheme(std::move(address))) {
    while (address_.ends_with('/')) address_.pop_back();
}

std::string ApiClient::address() const { return net::without_secrets(address_); }

net::HttpRequest ApiClient::request(const std::string& path) const {
    net::HttpRequest request;
    auto token = find_token();
    // Without its token, a request could have more rights than were meant. So it gets no URL.
    if (!token.fault.empty()) return request;
    request.url = address_ + (address_.starts_with("unix:") ? ":" : "") + path;
    request.header = {{"User-Agent", "roster"}};
    if (!token.text.empty()) request.header.emplace_back("X-Consul-Token", std::move(token.text));
    request.body_bytes_max = std::size_t{1} << 30U;
    request.timeout = reply_patience;
    return request;
}

ApiResult ApiClient::judge(std::variant<net::HttpReply, net::HttpFailure> answer) const {
    const auto token = find_token();
    if (!token.fault.empty()) return ApiFailure{exit_failed, token.fault};
    if (const auto* failure = std::get_if<net::HttpFailure>(&answer)) {
        auto message =
            (failure->timed_out && !failure->unreachable ? "no answer from the agent at "
                                                         : "cannot reach the agent at ") +
            address() + ": " + failure->message;
        if (failure->unreachable) message += " (is 'roster agent' running?)";
        return ApiFailure{exit_unreachable, std::move(message)};
    }
    auto& reply = std::get<net::HttpReply>(answer);
    if (is_from_another_program(reply)) {
        return ApiFailure{exit_unreachable,
                          "another program answers at " + address() +
                              ": give the agent's address with --http-addr (http.listen in "
                              "roster.toml)"};
    }
    if (reply.status >= 200 && reply.status <= 299) return std::move(reply);
    const auto error = net::read_api_error(reply.body);
    // Any other 404 is about a name.
    if (reply.status == 404 && error == net::ApiError::unknown_route)
        return ApiFailure{exit_failed, explain_unknown_route(address()), reply.status};
    auto said = trimmed(reply.body);
    if (said.empty())
        said = "the agent answered " + std::to_string(reply.status) + " " + reply.reason;
    if (error == net::ApiError::unknown_token && !token.text.empty())
        said = "unknown token: correct it in " + token.variable + ", or unset that variable";
    if (const auto more = reply.find("X-Roster-Explanation"); !more.empty())
        said.append(said == reply.body ? ": " : "\nThe agent says: ").append(more);
    const auto hidden = describe_hidden(reply);
    if (!hidden.empty()) said += " (" + hidden + ")";
    return ApiFailure{reply.status == 404 ? exit_not_found : exit_failed,
                      std::move(said),
                      reply.status,
                      reply.status == 404 ? std::string(reply.find("X-Consul-Index")) : "",
                      hidden,
                      error};
}

ApiResult ApiClient::call(const net::HttpRequest& request) const {
    boost::asio::io_context io;
    std::optional<std::variant<net::HttpReply, net::HttpFailure>> answer;
    coord::spawn(
        io, "request", [&]() -> coord::Task<void> { answer = co_await net::fetch(io, request); });
    io.run();
    assert(answer);
    return judge(std::move(*answer));
}

ApiResult ApiClient::get(const std::string& path) const { return call(request(path)); }

net::HttpRequest ApiClient::put_request(const std::string& path, std::string body) const {
    auto put = request(path);
    put.method = "PUT";
    put.header.emplace_back("Content-Type", "application/json");
    put.body = std::move(body);
    return put;
}

ApiResult ApiClient::put(const std::string& path, const std::string& body) const {
    return call(put_request(path, body));
}

ApiResult ApiClient::download(const std::string& path,
                              std::function<bool(std::string_view)> take_body) const {
    auto get = request(path);
    get.timeout = std::chrono::hours(1);
    get.take_body = std::move(take_body);
    return call(get);
}

ApiResult ApiClient::send(const std::string& method, const std::string& path) const {
    auto sent = request(path);
    sent.method = method;
    return call(sent);
}

coord::Task<ApiResult> ApiClient::get(boost::asio::io_context& io,
                                      std::string path,
                                      std::chrono::milliseconds timeout) const {
    auto get = request(path);
    get.timeout = timeout;
    auto answer = co_await net::fetch(io, std::move(get));
    co_return judge(std::move(answer));
}

coord::Task<ApiResult> ApiClient::put(boost::asio::io_context& io,
                                      std::string path,
                                      std::string body,
                                      std::chrono::milliseconds timeout) const {
    auto put = put_request(path, std::move(body));
    put.timeout = timeout;
    auto answer = co_await net::fetch(io, std::move(put));
    co_return judge(std::move(answer));
}

coord::Task<ApiResult> ApiClient::stream(boost::asio::io_context& io,
                                         std::string path,
                                         std::function<bool(std::string_view)> take_body) const {
    auto get = request(path);
    get.timeout = stream_patience;
    get.silence_max = reply_patience;
    get.take_body = std::move(take_body);
    auto answer = co_await net::fetch(io, std::move(get));
    co_return judge(std::move(answer));
}

}  // namespace agent::cli
