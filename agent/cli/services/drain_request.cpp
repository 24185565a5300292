// Tested by: tests/system/drain_test.py
#include "agent/cli/services/drain_request.hpp"

#include "agent/base/model/field_reader.hpp"
#include "agent/base/net/api_error.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/console.hpp"
#include "agent/cli/reply.hpp"
#include "coord/base/async.hpp"
#include "coord/base/encoding.hpp"

#include <boost/asio/io_context.hpp>

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>
#include <variant>

namespace agent::cli {

void add_parameter(std::string& path, std::string_view key, const std::string& value) {
    if (value.empty()) return;
    path += path.find('?') == std::string::npos ? '?' : '&';
    path.append(key).append("=").append(coord::percent_encode(value));
}

std::string drain_path(const DrainOptions& options) {
    std::string path = options.is_site ? "/v1/roster/site-drain" : "/v1/roster/drain";
    add_parameter(path, "site", options.site);
    if (!options.id.empty()) path += "/" + coord::percent_encode(options.id);
    add_parameter(path, "node", options.all ? "_agent" : options.node);
    return path;
}

DrainedTarget read_drained_target(const JsonReader& in) {
    return {in.text("Node"),
            in.text("ServiceID"),
            read_texts(in, "Waits"),
            std::chrono::milliseconds(in.number("CachedMs")),
            in.flag("HostDrained"),
            in.number("NowMs"),
            in.text("Warning"),
            in.flag("AskSites"),
            std::chrono::milliseconds(in.number("TtlMs")),
            in.flag("Unpublished"),
            read_texts(in, "StaleHosts"),
            in.flag("CoreAway"),
            in.flag("OnlyClients"),
            read_texts(in, "LapsedClients")};
}

ApiResult
send_in_time(const DrainOptions& options, const std::string& method, const std::string& path) {
    const ApiClient api(options.http_addr);
    if (!options.end || method == "DELETE") return api.send(method, path);
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(
        *options.end - std::chrono::steady_clock::now());
    const auto patience = std::max(left, asking_pause);
    boost::asio::io_context io;
    ApiResult result = ApiFailure{};
    coord::spawn(io, "drain", [&]() -> coord::Task<void> {
        if (method == "GET")
            result = co_await api.get(io, path, patience);
        else
            result = co_await api.put(io, path, std::string(), patience);
    });
    io.run();
    return result;
}

std::variant<DrainedTarget, ApiFailure>
ask_about_target(const DrainOptions& options, const std::string& method, const std::string& path) {
    auto answer = read_object(send_in_time(options, method, path), read_drained_target);
    auto* failure = std::get_if<ApiFailure>(&answer);
    if (failure != nullptr && failure->error == net::ApiError::unpublished)
        failure->code = exit_late;
    return answer;
}

}  // namespace agent::cli
