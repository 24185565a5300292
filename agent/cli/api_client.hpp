#pragma once
// Sends the commands' requests to the agent's HTTP API.
//
// Fed by:  every command that talks to the agent.
// Thread:  main's; call() runs an io_context until the response arrives.
// Fails:   ApiFailure: the message to print and the exit code.

#include "agent/base/net/api_error.hpp"
#include "agent/base/net/http_client.hpp"
#include "agent/cli/console.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <variant>

namespace agent::cli {

struct ApiFailure {
    ExitCode code = exit_failed;
    std::string message;
    int status = 0;           // of the agent's reply; 0: there was none
    std::string index = {};   // the reply's X-Consul-Index, which a missing key has as well
    std::string hidden = {};  // says that the caller may not read everything; empty: it may
    net::ApiError error = net::ApiError::other;
};

// Prints it as "roster COMMAND: …", and returns the exit code.
int complain(const Console& console, std::string_view command, const ApiFailure& failure);

using ApiResult = std::variant<net::HttpReply, ApiFailure>;

// Prints the agent's warnings about a request that succeeded, if there are any.
void print_warning(const Console& console, std::string_view command, const net::HttpReply& reply);
// Warns if the reply may omit items that the caller may not read.
void warn_if_partial(const Console& console, std::string_view command, const ApiResult& result);
// The same. Also warns, and returns true, if the agent has lost the core, so that its answer may be
// out of date.
bool warn_if_old(const Console& console, std::string_view command, const ApiResult& result);

// "http://127.0.0.1:8500", "127.0.0.1:8500" or "unix:/run/roster/http.sock".
bool is_api_address(const std::string& address);

// Where this host's agent listens: the first usable address in ROSTER_HTTP_LISTEN, or the default.
std::string own_agent_address();

// Sends the token of ROSTER_HTTP_TOKEN, either token file or CONSUL_HTTP_TOKEN, in this order. It skips a file
// of other users, and an unusable one of Consul, with a warning. After any other fault, every request fails.
// There is no option for the token, because all users of a host can read a command's arguments.
class ApiClient {
public:
    // `address` must pass is_api_address().
    explicit ApiClient(std::string address);

    [[nodiscard]] std::string address() const;  // without a password, for messages

    [[nodiscard]] ApiResult get(const std::string& path) const;
    [[nodiscard]] ApiResult put(const std::string& path, const std::string& body) const;
    // For POST and DELETE without a body.
    [[nodiscard]] ApiResult send(const std::string& method, const std::string& path) const;
    // Passes the body on in pieces, so its size has no limit.
    [[nodiscard]] ApiResult download(const std::string& path,
                                     std::function<bool(std::string_view)> take_body) const;
    // These run on the caller's io_context.
    coord::Task<ApiResult>
    get(boost::asio::io_context& io, std::string path, std::chrono::milliseconds timeout) const;
    coord::Task<ApiResult> put(boost::asio::io_context& io,
                               std::string path,
                               std::string body,
                               std::chrono::milliseconds timeout) const;
    // Passes on the pieces of an event stream as they arrive, until the agent ends it.
    coord::Task<ApiResult> stream(boost::asio::io_context& io,
                                  std::string path,
                                  std::function<bool(std::string_view)> take_body) const;

    [[nodiscard]] net::HttpRequest request(const std::string& path) const;
    [[nodiscard]] ApiResult call(const net::HttpRequest& request) const;

private:
    [[nodiscard]] net::HttpRequest put_request(const std::string& path, std::string body) const;
    [[nodiscard]] ApiResult judge(std::variant<net::HttpReply, net::HttpFailure> answer) const;

    std::string address_;
};

}  // namespace agent::cli
