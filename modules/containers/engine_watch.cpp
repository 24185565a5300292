// Tested by: tests/system/container_engine_test.py
#include "modules/containers/engine_watch.hpp"

#include "agent/base/model/field_reader.hpp"
#include "agent/base/net/http_client.hpp"
#include "agent/discovery/sources/api_calls.hpp"
#include "coord/base/async.hpp"
#include "coord/base/backoff.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/fallible.hpp"
#include "modules/containers/container.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

namespace agent::containers {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::seconds engine_patience{10};
constexpr std::chrono::seconds wanted_for{30};  // after a request for news
constexpr std::chrono::seconds list_every{5};
constexpr std::chrono::milliseconds podman_rest_min{250};
constexpr std::chrono::milliseconds podman_rest_per_container{10};
constexpr std::chrono::milliseconds podman_look_every{100};
constexpr std::chrono::minutes read_all_every{1};  // an engine drops events for a slow reader
constexpr std::size_t engine_readers_max = 8;
constexpr std::size_t list_bytes_max = std::size_t{64} << 20U;
constexpr std::size_t container_bytes_max = std::size_t{4} << 20U;
constexpr std::string_view shared_network = "container:";

bool is_api_version(std::string_view text) {
    return !text.empty() && text.size() < 8 &&
           text.find_first_not_of("0123456789.") == std::string_view::npos;
}

// Returns a number that changes when Podman writes its database, or each second if this process
// cannot see that.
std::int64_t database_stamp(const std::string& root) {
    std::int64_t stamp = 0;
    for (const auto* name : {"/db.sql", "/libpod/db.sql", "/libpod/bolt_state.db"}) {
        std::error_code unseen;
        if (root.empty()) break;
        const auto written = std::filesystem::last_write_time(root + name, unseen);
        if (!unseen) stamp ^= written.time_since_epoch().count();
    }
    return stamp != 0 ? stamp : Clock::now().time_since_epoch() / std::chrono::seconds(1);
}

// Whether a recent time belongs to the container's last run. If the start lies in the future, the
// clock has stepped back since.
bool is_after_start(std::int64_t time_ms, const Container& container, std::int64_t now_ms) {
    return time_ms > container.started_ms ||
           (time_ms != 0 && time_ms <= now_ms && now_ms < container.started_ms);
}

}  // namespace

void EngineWatch::Known::forget_events_if(const std::function<bool(std::int64_t)>& is_outdated) {
    std::erase_if(signals, [&](const auto& one) { return is_outdated(one.second); });
    if (is_outdated(died_ms)) died_ms = 0;
}

// No earlier process has given out this token.
EngineWatch::EngineWatch(boost::asio::io_context& io,
                         std::string socket,
                         std::function<std::int64_t()> clock_ms)
    : io_(io),
      socket_(std::move(socket)),
      clock_ms_(std::move(clock_ms)),
      pause_(io),
      token_(Clock::now().time_since_epoch() / std::chrono::microseconds(1)),
      news_bell_(io) {}

// ---- news

coord::Task<ContainerNews> EngineWatch::read_news(std::int64_t token) {
    const auto self = shared_from_this();
    asked_at_ = Clock::now();
    if (!std::exchange(is_running_, true)) coord::spawn(io_, "container engine", run(self));
    if (!is_listed_ || (token == token_ && changed_.empty())) {
        if (news_bell_.expiry() <= asked_at_) news_bell_.expires_after(news_wait_max);
        co_await news_bell_.async_wait(coord::use_tuple);
    }
    ContainerNews news{.fault = fault_};
    if (!is_listed_) co_return news;
    if (!refused_.empty()) news.refusal = refused_.begin()->second;
    news.is_whole = token != token_;
    if (news.is_whole) {
        for (const auto& [id, known] : known_)
            if (known.container) news.changed.push_back(*known.container);
    }
    for (const auto& id : std::exchange(changed_, {})) {
        const auto found = known_.find(id);
        if (found == known_.end() || !found->second.container)
            news.gone.push_back(id);
        else if (!news.is_whole)
            news.changed.push_back(*found->second.container);
    }
    if (news.is_whole || !news.changed.empty() || !news.gone.empty()) ++token_;
    news.token = token_;
    co_return news;
}

void EngineWatch::set_fault(const std::string& fault) {
    const auto text = fault.empty() ? fault : socket_ + ": " + fault;
    if (std::exchange(fault_, text) == text) return;
    if (fault.empty()) ++token_;  // The reader gets everything, and can remove what is missing.
    news_bell_.cancel();
}

bool EngineWatch::is_wanted() const { return Clock::now() - asked_at_ < wanted_for; }

// ---- the connection

net::HttpRequest EngineWatch::request_for(const std::string& path) const {
    net::HttpRequest request;
    request.url = "unix:" + socket_ + ":" + path;
    request.timeout = engine_patience;
    request.body_bytes_max = container_bytes_max;
    return request;
}

coord::Task<void> EngineWatch::run(std::shared_ptr<EngineWatch> /*self*/) {
    coord::Backoff backoff(std::chrono::milliseconds(50), std::chrono::seconds(1));
    while (is_wanted()) {
        const auto events = std::make_shared<Events>();
        const auto followed = co_await follow(events);
        // A stream that ends after a while is not a fault, if the next one begins.
        if (events->has_lasted)
            backoff.reset();
        else
            set_fault(followed.why());
        events->is_given_up = true;
        if (events->cancel) events->cancel();
        co_await sources::pause_for(io_, backoff.next());
    }
    is_running_ = is_listed_ = false;
    fault_.clear();
}

// Fails when the connection is lost. It speaks the engine's own version: Docker drops old ones.
coord::Task<coord::Fallible> EngineWatch::follow(std::shared_ptr<Events> events) {
    const auto ping = co_await sources::call_api(io_, request_for("/_ping"));
    if (ping.outcome.failed()) co_return ping.outcome;
    const auto version = ping.http.find("Api-Version");
    if (!is_api_version(version))
        co_return coord::failure("it does not answer like Docker or Podman");
    version_ = fmt::format("/v{}", version);
    is_podman_ = !ping.http.find("Libpod-Api-Version").empty();
    coord::spawn(io_, "container events", read_events(shared_from_this(), events));
    if (is_podman_)
        coord::spawn(io_, "container database", watch_database(shared_from_this(), events));

    auto all_due = Clock::time_point::min();
    for (bool is_first = true; is_wanted() && !events->has_lasted; is_first = false) {
        const auto began = Clock::now();
        const bool reads_all = began >= all_due;
        // An engine without events can still be asked. They are tried again now and then.
        if (reads_all && !is_first && events->end) break;
        if (reads_all) all_due = began + read_all_every;
        if (is_podman_) listed_stamp_ = database_stamp(podman_root_);
        if (auto listed = co_await list(events, reads_all); listed.failed()) co_return listed;
        // The time that a list has taken says little: it may have waited for a container's lock.
        rests_until_ = Clock::now() +
                       std::max(podman_rest_min, podman_rest_per_container * std::ssize(known_));
        if (is_first) {
            awaited_ = waiting_;
            awaited_.insert(reading_.begin(), reading_.end());
        }
        if (events->has_lasted) break;
        if (events->end) all_due = std::min(all_due, began + list_every);
        if (awaited_.empty()) finish_round(*events);
        pause_.expires_after(list_every);
        co_await pause_.async_wait(coord::use_tuple);
    }
    if (!events->end) co_return coord::Fallible();
    co_return coord::failure(*events->end);
}

void EngineWatch::finish_round(const Events& events) {
    if (!std::exchange(is_listed_, true)) news_bell_.cancel();
    set_fault(events.end.value_or(unanswered_.empty() ? "" : unanswered_.begin()->second));
}

// Docker's past events close the gap before the list, and tell a new process who is stopping. If it
// is asked for those, Podman does not follow its log of events across a rotation.
coord::Task<void> EngineWatch::read_events(std::shared_ptr<EngineWatch> /*self*/,
                                           std::shared_ptr<Events> events) {
    const auto began = Clock::now();
    const auto since = is_podman_ ? "" : fmt::format("&since={}", clock_ms_() / 1000 - 300);
    const auto filters = coord::percent_encode(R"({"type":["container","network"]})");
    auto request = request_for(version_ + "/events?filters=" + filters + since);
    request.timeout = std::chrono::hours(24);
    request.take_cancel = [events](auto cancel) { events->cancel = std::move(cancel); };
    const auto take = [this](std::string_view line) { return take_event(line); };
    const auto reply = co_await sources::stream_lines(io_, std::move(request), take);
    events->end =
        "its events: " + (reply.outcome.failed() ? reply.outcome.why() : "there are none");
    events->has_lasted = Clock::now() - began > std::chrono::seconds(2);
    pause_.cancel();
}

// Podman has no event for the beginning of a stop, and logs each request. But it saves the new state
// before it sends the signal, so a change of its database is the reason to ask.
coord::Task<void> EngineWatch::watch_database(std::shared_ptr<EngineWatch> /*self*/,
                                              std::shared_ptr<Events> events) {
    if (podman_root_.empty()) {
        const auto info = co_await sources::call_api(io_, request_for(version_ + "/info"));
        const auto read = [](const JsonReader& in) { return in.text("DockerRootDir"); };
        podman_root_ = decode_json<std::string>(info.http.body, read).value.value_or("");
    }
    while (!events->is_given_up) {
        if (Clock::now() >= rests_until_ && database_stamp(podman_root_) != listed_stamp_)
            pause_.cancel();
        co_await sources::pause_for(io_, podman_look_every);
    }
}

coord::Fallible EngineWatch::take_event(std::string_view line) {
    const auto event = parse_event(line);
    if (!event.value) return coord::failure(event.error);
    const auto& [id, action, time_ms, signal, exit_code] = *event.value;
    if (id.empty() || action.starts_with("exec")) return {};  // Each health check is an exec.
    if (known_.size() >= containers_max && !known_.contains(id)) return {};  // The list says so.
    auto& known = known_[id];
    if (known.declares_nothing) return {};
    known.listed.clear();
    // After a step back of the clock, only the order of events tells which are of an earlier run.
    if (action == "start")
        known.forget_events_if(
            [&](auto at_ms) { return std::max(at_ms, event.value->time_ms) > clock_ms_(); });
    if (action == "die") {
        known.exit_code = exit_code;
        known.died_ms = time_ms;
    }
    if (action == "kill") known.signals[signal] = time_ms;
    if (action == "kill" && known.container) store(id, known, *known.container);
    read_soon(id);
    return {};
}

coord::Task<coord::Fallible> EngineWatch::list(std::shared_ptr<Events> events, bool reads_all) {
    auto request = request_for(version_ + "/containers/json?all=1");
    request.body_bytes_max = list_bytes_max;
    const auto began_ms = clock_ms_();
    const auto reply = co_await sources::call_api(io_, std::move(request));
    if (reply.outcome.failed()) co_return reply.outcome;
    const auto listed = parse_container_list(reply.http.body);
    if (!listed.value) co_return coord::failure("its list of containers: " + listed.error);
    if (listed.value->size() > containers_max)
        co_return coord::failure(fmt::format("it has more than {} containers", containers_max));
    std::erase_if(known_, [&](const auto& one) {
        return one.second.declares_nothing && !listed.value->contains(one.first);
    });
    // No event has told of their end. The reader gets a whole list, and decides whether to believe it.
    const bool may_lack_events = reads_all || events->end.has_value();
    const auto is_missing = [&, now_ms = clock_ms_()](const auto& one) {
        const auto& last = one.second.container;
        return may_lack_events && last && last->status == "running" &&
               is_after_start(began_ms, *last, now_ms) &&
               !is_after_start(one.second.died_ms, *last, now_ms) &&
               !listed.value->contains(one.first);
    };
    if (std::ranges::count_if(known_, is_missing) > 1) {
        std::erase_if(known_, is_missing);
        ++token_;
    }
    // A container that the list lacks may be newer than it.
    for (auto& [id, known] : known_) {
        if (listed.value->contains(id)) continue;
        known.listed.clear();
        read_soon(id);
    }
    for (const auto& [id, state] : *listed.value) {
        auto& known = known_[id];
        const bool is_changed = std::exchange(known.listed, state) != state;
        if (is_changed && state == "stopping") known.signals[SIGTERM] = began_ms;
        const bool has_failed = unanswered_.contains(id) || refused_.contains(id);
        if (!known.declares_nothing && (is_changed || reads_all || has_failed)) read_soon(id);
    }
    co_return coord::Fallible();
}

// ---- single containers

void EngineWatch::read_soon(const std::string& id) {
    waiting_.insert(id);
    if (readers_ == engine_readers_max) return;
    ++readers_;
    coord::spawn(io_, "read container", read_waiting(shared_from_this()));
}

// One request at a time for each container, so the last reply is the newest.
coord::Task<void> EngineWatch::read_waiting(std::shared_ptr<EngineWatch> /*self*/) {
    const auto is_free = [this](const std::string& id) { return !reading_.contains(id); };
    for (auto next = std::ranges::find_if(waiting_, is_free); next != waiting_.end();
         next = std::ranges::find_if(waiting_, is_free)) {
        const auto id = std::move(waiting_.extract(next).value());
        reading_.insert(id);
        const auto reply = co_await read(id);
        reading_.erase(id);
        note_fault(id, reply);
        if (awaited_.erase(id) > 0 && awaited_.empty()) pause_.cancel();
    }
    --readers_;
}

// An engine may be unable to describe a damaged container, and work for all others.
void EngineWatch::note_fault(const std::string& id, const sources::ApiReply& reply) {
    unanswered_.erase(id);
    refused_.erase(id);
    if (!reply.outcome.failed()) return;
    const auto fault = fmt::format("container {:.12}: {}", id, reply.outcome.why());
    auto& known = known_[id];
    if (reply.http.status == 0) {
        unanswered_[id] = fault;
    } else if (known.listed.starts_with("running")) {
        refused_[id] = fault;
    } else if (!known.listed.empty() && known.container) {
        known.container.reset();
        changed_.insert(id);
    }
}

// Only the outcome of the reply counts, and whether the engine has replied.
coord::Task<sources::ApiReply> EngineWatch::read(std::string id) {
    const auto path_of = [this](const auto& one) {
        return version_ + "/containers/" + one + "/json";
    };
    auto reply = co_await sources::call_api(io_, request_for(path_of(id)));
    if (reply.http.status == 404) {
        note_removal(id);
        co_return sources::ApiReply();
    }
    auto container = parse_container(reply.http.body);
    if (!reply.outcome.failed() && !container.value)
        reply.outcome = coord::failure(container.error);
    if (reply.outcome.failed()) co_return reply;
    const auto mode = container.value->network_mode;
    const auto owner = mode.starts_with(shared_network) ? mode.substr(shared_network.size()) : "";
    if (!container.value->labels.empty() && is_container_id(owner)) {
        auto of_owner = co_await sources::call_api(io_, request_for(path_of(owner)));
        if (of_owner.outcome.failed() && of_owner.http.status != 404) co_return of_owner;
        auto network = parse_container(of_owner.http.body).value.value_or(Container());
        container.value->network_mode = std::move(network.network_mode);
        container.value->addresses = std::move(network.addresses);
        container.value->gateway = std::move(network.gateway);
        container.value->ports = std::move(network.ports);
    }
    auto& known = known_[id];
    known.declares_nothing = container.value->labels.empty();
    if (!known.declares_nothing) store(id, known, std::move(*container.value));
    co_return reply;
}

// With --rm, a container may be gone before it is read. It ends first, so that a crash is told, and
// goes with the next list.
void EngineWatch::note_removal(const std::string& id) {
    auto& known = known_[id];
    if (auto last = known.container;
        last && last->status == "running" && is_after_start(known.died_ms, *last, clock_ms_())) {
        last->status = "exited";
        last->exit_code = known.exit_code;
        last->has_restart_policy = false;
        return store(id, known, std::move(*last));
    }
    if (known.container) changed_.insert(id);
    known_.erase(id);
    if (is_listed_ && !changed_.empty()) news_bell_.cancel();
}

void EngineWatch::store(const std::string& id, Known& known, Container container) {
    container.id = id;
    if (container.status == "stopping") known.signals[SIGTERM] = container.started_ms + 1;
    // After --publish-all, Docker forgets even that the ports were published.
    if (container.status != "running" && known.container && known.container->started_ms != 0)
        container.ports = known.container->ports;
    known.forget_events_if(
        [&](auto at_ms) { return !is_after_start(at_ms, container, clock_ms_()); });
    for (const auto& [signal, sent_ms] : known.signals) {
        const bool stops =
            signal == SIGTERM || signal == SIGKILL || signal == container.stop_signal;
        if (stops) container.told_to_stop_ms = std::max(container.told_to_stop_ms, sent_ms);
    }
    // The engine forgets why the last run ended when the next one begins.
    if (container.status == "running" && container.restart_count > 0) {
        container.exit_code = known.exit_code;
        container.is_oom_killed = known.container && known.container->is_oom_killed;
    }
    if (known.container == container) return;
    known.container = std::move(container);
    changed_.insert(id);
    if (is_listed_) news_bell_.cancel();
}

}  // namespace agent::containers
