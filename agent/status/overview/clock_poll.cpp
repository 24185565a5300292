#include "agent/status/overview/clock_poll.hpp"

#include "agent/base/host/clocks.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/status/overview/server_clock.hpp"
#include "coord/base/async.hpp"
#include "coord/base/loop.hpp"
#include "coord/base/path_component.hpp"
#include "coord/client/client.hpp"
#include "coord/client/client_options.hpp"
#include "coord/proto/records.hpp"
#include "coord/proto/requests.hpp"
#include "coord/recipe/update_znode.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace agent::overview {
namespace {

std::string clock_path(const std::string& node) {
    return "/roster/clock/" + escape_component(node);
}

// Returns 0 for anything but a time.
std::int64_t read_clock_answer(const std::string& text) {
    std::int64_t ms = 0;
    std::from_chars(text.data(), text.data() + text.size(), ms);
    return ms > 0 && ms < std::numeric_limits<std::int64_t>::max() / 2 ? ms : 0;
}

}  // namespace

ClockPoll::ClockPoll(coord::Client& client,
                     const host::Clocks& clocks,
                     std::string node,
                     ServerClock* server,
                     std::chrono::milliseconds patience)
    : client_(client),
      clocks_(clocks),
      node_(std::move(node)),
      server_(server),
      patience_(patience),
      answering_(client.io(),
                 "tell the time",
                 {},
                 [this](const coord::Loop::Run& run) { return answer(run); }),
      watching_(client.io(), "server clock", {.every = patience}, [this] { watch_own_clock(); }),
      polling_(client.io(),
               "ask for the time",
               {.pace = patience},
               [this](const coord::Loop::Run& run) { return poll(run); }) {}

void ClockPoll::start() {
    answering_.start_asleep();
    client_.on_event(
        [this, run = answering_.run(), own = clock_path(node_)](const coord::WatcherEvent& event) {
            if (!run.has_ended() && event.path == own) answering_.wake();
        });
    if (server_ == nullptr) return;
    watching_.start();
    polling_.start_asleep();
}

void ClockPoll::stop() {
    for (auto* loop : {&answering_, &watching_, &polling_}) loop->stop();
}

void ClockPoll::on_session_state(coord::SessionState state) {
    if (state != coord::SessionState::connected) return;
    answering_.wake();
    polling_.wake();
}

coord::Task<void> ClockPoll::answer(coord::Loop::Run run) {
    const auto path = clock_path(node_);
    const auto found = co_await client_.exists(path, true);
    if (run.has_ended() || !found || found->data_length != 0) co_return;
    static_cast<void>(co_await client_.set_data(path, std::to_string(clocks_.wall_ms())));
}

void ClockPoll::publish(const catalog::Publication& publication) {
    if (server_ == nullptr) return;
    for (const auto& [before, after] : publication.nodes) {
        if (before) hosts_.erase({before->record.raft_id.empty(), before->record.name});
        if (!after || after->record.external || after->record.name == node_) continue;
        const auto& record = after->record;
        hosts_.emplace(record.raft_id.empty(), record.name);
        const bool was_wrong = before && before->record.conditions.contains(clock_is_wrong);
        const bool is_new_server = !before && !record.raft_id.empty();
        if (is_new_server || (!was_wrong && record.conditions.contains(clock_is_wrong)))
            polling_.wake();
    }
}

void ClockPoll::watch_own_clock() {
    const auto step_ms = server_->look();
    if (std::abs(step_ms - step_ms_) < ServerClock::step_ms_min) return;
    step_ms_ = step_ms;
    pauses_.reset();
    polling_.wake();
}

coord::Task<void> ClockPoll::poll(coord::Loop::Run run) {
    std::vector<std::string> paths;
    for (auto host = hosts_.begin(); host != hosts_.end() && paths.size() < asked_max; ++host)
        paths.push_back(clock_path(host->second));
    // The questions are ephemeral, but a server's session may outlast thousands of hosts.
    const auto asked_before = std::exchange(asked_, paths);
    for (const auto& path : asked_before) {
        if (std::ranges::count(paths, path) == 0) static_cast<void>(co_await client_.remove(path));
        if (run.has_ended()) co_return;
    }
    std::optional<Differences> ahead_ms = Differences();
    if (!paths.empty()) ahead_ms = co_await ask(paths, run);
    if (run.has_ended()) co_return;
    server_->judge(ahead_ms.value_or(Differences()), paths.size());
    if (!ahead_ms || server_->look() != 0 || !server_->problems().empty())
        polling_.wake_after(pauses_.next());
    else
        pauses_.reset();
}

// Returns nothing if the core has failed, or was so slow that the time of the answers is unknown.
coord::Task<std::optional<ClockPoll::Differences>> ClockPoll::ask(std::vector<std::string> paths,
                                                                  coord::Loop::Run run) {
    const auto known = co_await client_.get_data_of(paths);
    if (run.has_ended() || !known) co_return std::nullopt;
    std::vector<coord::Op> ops;
    for (std::size_t i = 0; i < paths.size(); ++i) {
        if (known->at(i))
            ops.emplace_back(coord::SetDataOp{paths[i], ""});
        else
            ops.emplace_back(coord::CreateOp{paths[i], "", coord::CreateMode::ephemeral});
    }
    const auto begun = clocks_.since_boot();
    const auto error = co_await coord::commit_all(client_, std::move(ops));
    if (run.has_ended() || error) co_return std::nullopt;
    boost::asio::steady_timer pause(client_.io(), patience_);
    co_await pause.async_wait(coord::use_tuple);
    if (run.has_ended()) co_return std::nullopt;
    const auto answers = co_await client_.get_data_of(paths);
    if (run.has_ended() || !answers) co_return std::nullopt;
    const auto taken_ms = (clocks_.since_boot() - begun) / std::chrono::milliseconds(1);
    if (taken_ms > ServerClock::step_ms_min) co_return std::nullopt;
    Differences ahead_ms;
    for (const auto& answer : *answers)
        if (const auto ms = answer ? read_clock_answer(answer->data) : 0; ms != 0)
            ahead_ms.push_back(ms - (clocks_.wall_ms() - taken_ms / 2));
    co_return ahead_ms;
}

Problems ClockPoll::problems() const {
    return server_ == nullptr ? Problems() : server_->problems();
}

}  // namespace agent::overview
