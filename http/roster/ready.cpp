#include "http/roster/ready.hpp"

#include "coord/base/awaited.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>

namespace http {
namespace {

constexpr std::chrono::milliseconds sync_test_lasts{250};
constexpr std::chrono::seconds sync_test_patience{1};  // for each of its two steps

coord::Task<std::string> test_sync(AdminApi& api) {
    const bool has_caught_up = co_await catch_up(api, sync_test_patience);
    if (!has_caught_up) co_return "this agent has not caught up with a majority of the servers";
    const auto& ask = api.parts.core.ask_for_lack;
    if (!ask) co_return std::string();
    const auto lack = co_await api.agent.run<std::string>(ask, sync_test_patience);
    co_return lack.value_or("the leader did not answer in time");
}

coord::Task<std::string> share_sync_test(AdminApi& api) {
    auto& newest = *api.sync_test;
    const auto now = std::chrono::steady_clock::now();
    const bool is_due = !newest.lack || now - newest.begun >= sync_test_lasts;
    if (is_due) newest = {now, std::make_shared<coord::Awaited<std::string>>(api.agent.http_io())};
    const auto shared = newest.lack;
    if (is_due) {
        auto found = co_await test_sync(api);
        shared->set(std::move(found));
    }
    const auto lack = co_await shared->wait();
    co_return lack.value_or("the agent is stopping");
}

}  // namespace

coord::Task<Response> get_ready(AdminApi& api, const Request& request) {
    if (!api.catalog.synced() || !api.options.has_answers()) {
        if (api.catalog.connected()) co_return plain(503, "not ready: still reading the catalog\n");
        co_return plain(503, "not ready: waiting for the cluster; 'roster status' says why\n");
    }
    if (request.has("synced")) {
        const auto lack = co_await share_sync_test(api);
        if (!lack.empty()) co_return plain(503, "not synced: " + lack + "\n");
    }
    co_return plain(200, "ready\n");
}

bool needs_cluster(std::string_view path) {
    constexpr std::array prefixes{"/v1/acl",
                                  "/v1/event",
                                  "/v1/kv",
                                  "/v1/operator",
                                  "/v1/query",
                                  "/v1/session",
                                  "/v1/snapshot",
                                  "/v1/txn",
                                  "/v1/roster/cluster/host",
                                  "/v1/roster/cluster/invitations",
                                  "/v1/roster/commands",
                                  "/v1/roster/core",
                                  "/v1/roster/expected",
                                  "/v1/roster/files",
                                  "/v1/roster/ids",
                                  "/v1/roster/jobs",
                                  "/v1/roster/locks",
                                  "/v1/roster/progress",
                                  "/v1/roster/queue",
                                  "/v1/roster/shares"};
    return std::ranges::any_of(prefixes, [path](const char* one) { return path.starts_with(one); });
}

}  // namespace http
