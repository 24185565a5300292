// Tested by: tests/system/import_consul_test.py
#include "modules/consul_move/commands/consul_client.hpp"

#include "agent/base/config/texts.hpp"
#include "agent/base/model/secret_text.hpp"
#include "agent/base/model/unquoted.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/base/net/tls_client.hpp"
#include "agent/base/net/url.hpp"
#include "coord/base/async.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/parsed.hpp"
#include "modules/consul_move/bridge/scopes.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ssl/context.hpp>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>
#include <system_error>
#include <utility>
#include <variant>
#include <vector>

namespace agent::cli::consul_move {
namespace {

using Fetched = std::variant<net::HttpReply, net::HttpFailure>;

constexpr std::size_t consul_token_bytes_max = 4096;
constexpr std::size_t consul_reply_bytes_max = std::size_t{64} << 20U;
constexpr std::size_t consul_error_bytes_max = 300;  // that are shown

std::string consul_variable(const char* name) {
    const auto* const value = std::getenv(name);
    return std::string(unquoted(value == nullptr ? "" : value));
}

std::string without_blanks(std::string text) {
    text.erase(text.find_last_not_of(" \t\r\n") + 1);
    return text.erase(0, text.find_first_not_of(" \t\r\n"));
}

coord::Parsed<std::string> read_consul_token(const std::string& file) {
    auto text = consul_variable("CONSUL_HTTP_TOKEN");
    if (!file.empty()) {
        std::ifstream in(file);
        text.resize(consul_token_bytes_max + 1);
        in.read(text.data(), static_cast<std::streamsize>(text.size()));
        if (!in.is_open() || in.bad())
            return {{}, "cannot read " + name_missing_file(file) + ": " + std::strerror(errno)};
        text.resize(static_cast<std::size_t>(in.gcount()));
    }
    auto token = without_blanks(config::to_utf8(text).value_or(text));
    if (text.size() > consul_token_bytes_max || coord::printable(token) != token ||
        (token.empty() && !file.empty()))
        return {{}, (file.empty() ? "CONSUL_HTTP_TOKEN" : file) + " must be one line: the token"};
    return {std::move(token), {}};
}

coord::Fallible set_consul_tls(const ConsulOptions& options, net::HttpRequest& request) {
    namespace ssl = boost::asio::ssl;
    const bool has_authority = !options.ca_file.empty() || !options.ca_path.empty();
    auto tls = net::client_tls(!has_authority);
    // Otherwise OpenSSL asks the terminal for the password of a key.
    tls.set_password_callback([](std::size_t, auto) { return std::string(); });
    boost::system::error_code error;
    if (!options.ca_file.empty()) tls.load_verify_file(options.ca_file, error);
    if (error) return coord::failure("cannot read a certificate in PEM from " + options.ca_file);
    if (!options.ca_path.empty()) {
        // OpenSSL's own search wants hashes as the names of the files.
        std::error_code unreadable;
        for (const auto& file : std::filesystem::directory_iterator(options.ca_path, unreadable))
            if (file.is_regular_file(unreadable)) tls.load_verify_file(file.path(), error);
        if (unreadable)
            return coord::failure("cannot read " + options.ca_path + ": " + unreadable.message());
    }
    if (options.client_cert.empty() != options.client_key.empty())
        return coord::failure("give both --client-cert and --client-key, or neither");
    if (!options.client_cert.empty()) {
        tls.use_certificate_chain_file(options.client_cert, error);
        if (error)
            return coord::failure("cannot read a certificate in PEM from " +
                                  name_missing_file(options.client_cert));
        tls.use_private_key_file(options.client_key, ssl::context::pem, error);
        if (error)
            return coord::failure("cannot read the certificate's key from " +
                                  name_missing_file(options.client_key) +
                                  ": it must be PEM, without a password");
    }
    request.tls = std::make_shared<ssl::context>(std::move(tls));
    request.tls_server_name = options.tls_server_name;
    const auto verify = consul_variable("CONSUL_HTTP_SSL_VERIFY");
    request.tls_skip_verify = verify == "false" || verify == "0";
    return {};
}

// `request.url` has no path yet.
Fetched fetch_path(net::HttpRequest request, const std::string& path) {
    request.url += path;
    boost::asio::io_context io;
    Fetched answer;
    coord::spawn(
        io, "request", [&]() -> coord::Task<void> { answer = co_await net::fetch(io, request); });
    io.run();
    return answer;
}

// Both routes answer without a token. Releases up to 0.3.0 have only the second.
std::variant<bool, net::HttpFailure> is_roster_agent(const net::HttpRequest& request) {
    for (const auto* path : {"/v1/roster/ready", "/v1/agent/version"}) {
        const auto answer = fetch_path(request, path);
        if (const auto* failure = std::get_if<net::HttpFailure>(&answer)) return *failure;
        const auto& body = std::get<net::HttpReply>(answer).body;
        const auto has = [&](const char* text) { return body.find(text) != std::string::npos; };
        if (body == "ready\n" || body.starts_with("not ready: ") || has("ROSTER_HTTP_") ||
            has("\"Roster\":"))
            return true;
    }
    return false;
}

}  // namespace

std::optional<ApiFailure> ConsulClient::open(const ConsulOptions& options,
                                             const ApiClient& roster) {
    auto token = read_consul_token(options.token_file);
    ::unsetenv("CONSUL_HTTP_TOKEN");
    ::unsetenv("CONSUL_HTTP_TOKEN_FILE");
    if (!token.value) return ApiFailure{exit_failed, token.error};
    token_ = std::move(*token.value);

    base_.url = options.url;
    if (base_.url.starts_with("unix://")) base_.url.erase(5, 2);
    while (base_.url.ends_with('/')) base_.url.pop_back();
    const auto url = net::parse_url(base_.url);
    if (!url || base_.url.find_first_of("?#") != std::string::npos)
        return ApiFailure{exit_usage,
                          "Consul's address must be http://HOST:PORT, https://HOST:PORT or "
                          "unix:/PATH, without a query"};
    if (url->scheme == net::Url::Scheme::unix_socket) base_.url += ':';
    base_.header = {{"User-Agent", "roster"}};
    if (const auto user = consul_variable("CONSUL_HTTP_AUTH"); !user.empty())
        base_.header.emplace_back("Authorization", "Basic " + coord::to_base64(user));
    base_.body_bytes_max = consul_reply_bytes_max;
    base_.silence_max = net::parse_duration(options.timeout).value_or(std::chrono::minutes(1));
    base_.timeout = std::chrono::hours(1);
    if (url->scheme == net::Url::Scheme::https) {
        if (const auto tls = set_consul_tls(options, base_); tls.failed())
            return ApiFailure{exit_failed, tls.why()};
    }
    return check_sides(roster);
}

std::optional<ApiFailure> ConsulClient::check_sides(const ApiClient& roster) const {
    const auto source = is_roster_agent(base_);
    if (const auto* failure = std::get_if<net::HttpFailure>(&source)) return describe(*failure);
    if (std::get<bool>(source))
        return ApiFailure{exit_failed,
                          net::without_secrets(base_.url) +
                              " is a Roster agent: give the address of a Consul agent"};
    auto request = roster.request("");
    request.header.clear();
    const auto target = is_roster_agent(request);
    if (const auto* failure = std::get_if<net::HttpFailure>(&target))
        return ApiFailure{exit_unreachable,
                          "cannot reach the agent at " + roster.address() + ": " +
                              failure->message};
    if (std::get<bool>(target)) return std::nullopt;
    return ApiFailure{exit_unreachable,
                      roster.address() +
                          " is not a Roster agent: give the agent's address with --http-addr"};
}

ApiFailure ConsulClient::describe(const net::HttpFailure& failure) const {
    const bool is_slow = failure.timed_out && !failure.unreachable;
    return {exit_unreachable,
            (is_slow ? "no answer from Consul at " : "cannot reach Consul at ") +
                net::without_secrets(base_.url) + ": " + failure.message +
                (is_slow ? " (see --timeout)" : "")};
}

ApiResult ConsulClient::get(const std::string& path,
                            std::function<bool(std::string_view)> take_body) {
    auto request = base_;
    request.take_body = std::move(take_body);
    return send(std::move(request), path);
}

std::vector<ApiFailure> ConsulClient::check_scopes() {
    std::vector<ApiFailure> found;
    for (const std::string kind : bridge::scope_kinds) {
        const auto result = get("/v1/" + kind);
        const auto* failure = std::get_if<ApiFailure>(&result);
        const auto text =
            failure != nullptr
                ? bridge::describe_scopes(kind, failure->status, "")
                : bridge::describe_scopes(kind, 200, std::get<net::HttpReply>(result).body);
        if (!text)
            found.push_back(
                failure != nullptr
                    ? *failure
                    : ApiFailure{exit_failed, "Consul's list of " + kind + " cannot be read"});
        else if (!text->empty())
            found.push_back({exit_failed, *text});
    }
    return found;
}

ApiResult ConsulClient::put(const std::string& path, std::string body) {
    return call("PUT", path, std::move(body));
}

ApiResult ConsulClient::call(std::string method, const std::string& path, std::string body) {
    auto request = base_;
    request.method = std::move(method);
    request.body = std::move(body);
    return send(std::move(request), path);
}

ApiResult ConsulClient::send(net::HttpRequest request, const std::string& path) {
    if (has_token()) request.header.emplace_back("X-Consul-Token", token_);
    auto answer = fetch_path(std::move(request), path);
    if (const auto* failure = std::get_if<net::HttpFailure>(&answer)) return describe(*failure);
    auto& reply = std::get<net::HttpReply>(answer);
    has_filtered_ = has_filtered_ || reply.find("X-Consul-Results-Filtered-By-ACLs") == "true";
    const auto route = path.substr(0, path.find('?'));
    if (reply.truncated)
        return ApiFailure{exit_failed, "Consul's response to " + route + " exceeds 64 MiB"};
    if (reply.status == 200) return std::move(reply);
    const auto said = without_blanks(reply.body.substr(0, consul_error_bytes_max));
    // Consul's agent puts words of its own before an error of its servers.
    const auto disabled = net::ApiError::tokens_disabled;
    return ApiFailure{exit_failed,
                      "Consul answers " + route + " with " + std::to_string(reply.status) + ": " +
                          said,
                      reply.status,
                      std::string(reply.find("X-Consul-Index")),
                      {},
                      said.ends_with(words_of(disabled)) ? disabled : net::read_api_error(said)};
}

}  // namespace agent::cli::consul_move
