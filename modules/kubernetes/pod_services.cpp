// Tested by: tests/system/kubernetes_test.py
#include "modules/kubernetes/pod_services.hpp"

#include "agent/base/model/problem.hpp"
#include "agent/base/net/http_client.hpp"
#include "agent/base/net/url.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/sources/api_calls.hpp"
#include "coord/base/async.hpp"
#include "coord/base/backoff.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/parsed.hpp"
#include "coord/client/client.hpp"
#include "modules/kubernetes/kubeconfig.hpp"
#include "modules/kubernetes/objects.hpp"
#include "modules/kubernetes/settings.hpp"

#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::kubernetes {
namespace {

constexpr int expired = 410;
constexpr std::size_t objects_max = 100'000;  // of each kind
constexpr std::size_t pages_max = 10'000;
constexpr std::size_t page_bytes_max = std::size_t{64} << 20U;
// A short watch is how a server that has gone silent is noticed.
constexpr std::chrono::seconds watch_lasts{10};
constexpr std::chrono::seconds watch_patience{14};
constexpr std::chrono::seconds api_patience{10};

std::string name_scope(const Settings& config) {
    const auto& space = config.only_namespace;
    return fmt::format("{} and {} addresses",
                       space.empty() ? "all namespaces" : "namespace " + space,
                       config.uses_node_ports ? "node" : "pod");
}

std::string path_of(Resource resource, const std::string& space) {
    if (resource == Resource::nodes) return "/api/v1/nodes?";
    const bool is_slice = resource == Resource::slices;
    return fmt::format("{}{}/{}?labelSelector=roster.name&",
                       is_slice ? "/apis/discovery.k8s.io/v1" : "/api/v1",
                       space.empty() ? "" : "/namespaces/" + space,
                       is_slice ? "endpointslices" : "services");
}

}  // namespace

PodServices::PodServices(coord::Client& client,
                         coord::Executor& disk,
                         registry::Registrar& registrar,
                         const catalog::Catalog& catalog,
                         Settings config)
    : io_(client.io()),
      disk_(disk),
      config_(std::move(config)),
      followed_(config_),
      node_(client,
            registrar,
            catalog,
            {config_.name, "kubernetes", name_scope(config_), ": set kubernetes.name"}) {
    progress_[Resource::slices] = progress_[Resource::services] = {};
    if (config_.uses_node_ports) progress_[Resource::nodes] = {};
}

// With the pods' addresses, Services only explain why one has no slice. The account need not have
// the right to read them.
bool PodServices::is_needed(Resource resource) const {
    return resource != Resource::services || config_.uses_node_ports;
}

void PodServices::start() {
    node_.start([this] { list_again(); });
    for (const auto& each : progress_) coord::spawn(io_, "kubernetes", follow(each.first));
}

void PodServices::stop() {
    is_stopped_ = true;
    node_.stop();
}

// After a failure it lists again: a server that was restored from a backup has other versions.
coord::Task<void> PodServices::follow(Resource resource) {
    auto& progress = progress_.at(resource);
    coord::Backoff backoff(std::chrono::milliseconds(100),
                           std::chrono::seconds(is_needed(resource) ? 5 : 60));
    while (!is_stopped_) {
        const auto began = std::chrono::steady_clock::now();
        coord::Fallible round;
        if (!progress.is_current) round = co_await list(resource);
        if (!round.failed()) round = co_await watch(resource);
        const auto took = std::chrono::steady_clock::now() - began;
        if (took >= watch_lasts / 2 && progress.is_current) {
            backoff.reset();
            progress.failures = 0;
        }
        progress.failures = round.failed() ? progress.failures + 1 : 0;
        progress.is_current = progress.is_current && !round.failed();
        // A connection may break once, and the token of a page may expire.
        if (progress.failures != 1 || took >= watch_patience) progress.fault = round.why();
        if (progress.failures > 1 && !is_needed(resource)) followed_.replace(resource, {});
        pass_on();
        if (took < watch_lasts / 2 || !progress.is_current)
            co_await sources::pause_for(io_, backoff.next());
    }
}

void PodServices::list_again() {
    for (auto& [resource, progress] : progress_) {
        if (std::exchange(progress.is_current, false) && progress.cancel_watch)
            progress.cancel_watch();
    }
}

coord::Task<coord::Parsed<net::HttpRequest>> PodServices::request_for(Resource resource,
                                                                      std::string query) {
    const auto read = [this] { return read_api_access(config_); };
    auto request = co_await coord::on_disk(disk_, read);
    if (!request.value) co_return request;
    server_ = net::parse_url(request.value->url).value_or(net::Url()).host;
    request.value->url += path_of(resource, config_.only_namespace) + query;
    request.value->header.emplace_back("Accept", "application/json");
    request.value->header.emplace_back("User-Agent", "roster");
    request.value->body_bytes_max = page_bytes_max;
    co_return request;
}

coord::Task<coord::Fallible> PodServices::list(Resource resource) {
    std::vector<Object> objects;
    std::string next;
    for (std::size_t pages = 0; pages < pages_max; ++pages) {
        const auto query = next.empty() ? "" : "&continue=" + coord::percent_encode(next);
        auto request = co_await request_for(resource, "limit=100" + query);
        if (!request.value) co_return coord::failure(request.error);
        request.value->timeout = std::chrono::minutes(1);
        request.value->silence_max = api_patience;
        const auto reply = co_await sources::call_api(io_, std::move(*request.value));
        if (is_stopped_) co_return coord::failure("stopped");
        if (reply.outcome.failed()) co_return coord::failure(server_ + ": " + reply.outcome.why());
        auto page = parse_page(reply.http.body);
        if (!page.value) co_return coord::failure(server_ + " sent no valid list: " + page.error);
        if (objects.size() + page.value->objects.size() > objects_max) break;
        std::ranges::move(page.value->objects, std::back_inserter(objects));
        next = std::move(page.value->next);
        if (!next.empty()) continue;
        followed_.replace(resource, std::move(objects));
        progress_.at(resource).version = std::move(page.value->version);
        progress_.at(resource).is_current = has_listed_ = true;
        pass_on();
        co_return coord::Fallible();
    }
    co_return coord::failure(server_ + ": it has too many objects");
}

coord::Task<coord::Fallible> PodServices::watch(Resource resource) {
    auto& progress = progress_.at(resource);
    const auto query =
        fmt::format("watch=true&allowWatchBookmarks=true&timeoutSeconds={}&resourceVersion={}",
                    watch_lasts.count(),
                    coord::percent_encode(progress.version));
    auto request = co_await request_for(resource, query);
    if (!request.value) co_return coord::failure(request.error);
    if (!progress.is_current) co_return coord::Fallible();
    request.value->timeout = watch_patience;
    request.value->take_cancel = [&progress](auto cancel) {
        progress.cancel_watch = std::move(cancel);
    };
    // A server that refuses the watch does so at once.
    boost::asio::steady_timer accepted(io_, std::chrono::seconds(1));
    accepted.async_wait([&progress](const auto& cancelled) {
        if (!cancelled) progress.fault.clear();
    });
    const auto take = [this, resource](std::string_view line) {
        return take_event(resource, line);
    };
    const auto reply = co_await sources::stream_lines(io_, std::move(*request.value), take);
    if (reply.http.status == expired) progress.is_current = false;
    if (!progress.is_current || !reply.outcome.failed()) co_return coord::Fallible();
    co_return coord::failure(server_ + ": " + reply.outcome.why());
}

coord::Fallible PodServices::take_event(Resource resource, std::string_view line) {
    using Kind = WatchEvent::Kind;
    auto event = parse_watch_event(line);
    if (is_stopped_ || !progress_.at(resource).is_current) return coord::failure("stopped");
    if (!event.value) return coord::failure("it sent no valid event: " + event.error);
    auto& [kind, object, version, code, message] = *event.value;
    if (kind == Kind::error && code == expired) progress_.at(resource).is_current = false;
    if (kind == Kind::error) return coord::failure(fmt::format("{} {}", code, message));
    if (kind == Kind::removed) followed_.remove(resource, object.key());
    if (kind == Kind::put && followed_.count(resource) >= objects_max)
        return coord::failure("it has too many objects");
    if (kind == Kind::put) followed_.put(resource, std::move(object));
    progress_.at(resource).version = std::move(version);
    pass_on();
    return {};
}

void PodServices::pass_on() {
    bool is_current = true;
    bool has_failed = false;
    for (const auto& [resource, progress] : progress_) {
        if (!is_needed(resource)) continue;
        is_current = is_current && progress.is_current;
        has_failed = has_failed || progress.failures > 0;
    }
    if (!is_current) return node_.set_outdated(has_failed);
    const auto changes = followed_.take_changes();
    node_.take_unready(followed_.take_unready());
    node_.take(changes, std::exchange(has_listed_, false));
    node_.set_current(server_);
}

Problems PodServices::problems() const {
    auto all = node_.problems();
    for (const auto& [resource, progress] : progress_) {
        if (progress.fault.empty() || !is_needed(resource)) continue;
        all.push_back(
            {.name = "kubernetes_away",
             .text = fmt::format("it cannot follow {}, whose last known instances stay: {}",
                                 config_.name,
                                 progress.fault),
             .about = config_.name,
             .next_here = "runuser -u roster -- roster validate"});
        return all;
    }
    if (node_.is_writer()) add_problems(all, followed_.problems());
    return all;
}

}  // namespace agent::kubernetes
