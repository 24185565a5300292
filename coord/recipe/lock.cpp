#include "coord/recipe/lock.hpp"

#include "coord/base/log.hpp"
#include "coord/proto/path.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace coord {
namespace {

// Beyond this number, no contender may enter the queue: after 2^31 the numbers turn negative, and a
// negative one would come first.
constexpr std::int64_t sequence_max = (std::int64_t{1} << 31U) - (std::int64_t{1} << 20U);

constexpr std::chrono::milliseconds retry_release_after{500};

std::int64_t sequence_in(std::string_view name) {
    const auto contender = parse_contender(name);
    return contender ? contender->number : 0;
}

}  // namespace

Lock::Lock(Client& client, LockRequest request)
    : client_(client),
      request_(std::move(request)),
      changes_(client, request_.path),
      lease_(client) {}

Task<Result<Zxid>> Lock::acquire() {
    while (!is_cancelled_) {
        const auto seen = changes_.count();
        const auto fence = co_await advance();
        if (is_cancelled_) break;
        if (fence && *fence != Zxid{}) co_return *fence;
        if (!fence && (!is_temporary(fence.error()) || client_.state() == SessionState::closed))
            co_return fence.error();
        const bool is_closing = !fence && fence.error() == Errc::session_expired;
        has_waited_ = has_waited_ || !ahead_.empty();
        if (is_closing || !ahead_.empty()) co_await changes_.since(seen);
    }
    co_return Errc::operation_timeout;
}

// Returns Zxid{} if another contender is ahead of us, or if we have to read the queue again.
Task<Result<Zxid>> Lock::advance() {
    ahead_.clear();
    const auto names = co_await contenders();
    if (!names) co_return names.error();
    const auto place = find_place(*names, own_id(), request_.kind);
    if (place.own.empty()) {
        const auto entered = co_await enter();
        if (!entered) co_return entered.error();
        co_return Zxid{};
    }
    if (!place.ahead.empty()) {
        // getData, unlike exists, leaves no watch behind if the znode is already gone.
        const auto found = co_await client_.get_data(child(place.ahead), true);
        if (!found && found.error() != Errc::no_node) co_return found.error();
        if (found) ahead_ = place.ahead;
        if (found) lease_.prepare();
        if (found && request_.waits) request_.waits();
        co_return Zxid{};
    }
    const auto alone = co_await exclude_semaphore(*names);
    if (!alone) co_return alone.error();
    const auto own = child(place.own);
    // An owner that had to wait writes its data again, so that the mtime says since when it owns
    // the lock.
    auto looked = has_waited_ ? client_.set_data(own, request_.data) : client_.exists(own);
    const auto stat = co_await std::move(looked);
    if (!stat && stat.error() == Errc::no_node) co_return Zxid{};
    if (!stat) co_return stat.error();
    if (stat->ephemeral_owner != client_.session().id) co_return Errc::runtime_inconsistency;
    const bool is_proven = co_await lease_.begin(own);
    co_return is_proven ? stat->czxid : Zxid{};
}

Task<Result<void>> Lock::exclude_semaphore(const std::vector<std::string>& names) {
    if (std::find(names.begin(), names.end(), "leases") == names.end()) co_return Result<void>();
    const auto leases = co_await client_.get_children(child("leases"));
    if (!leases && leases.error() != Errc::no_node) co_return leases.error();
    if (leases && !leases->names.empty()) co_return Errc::bad_arguments;
    co_return Result<void>();
}

// If the reply to a create was lost, the znode may exist nevertheless, and the server that we are
// connected to now may lag behind. So synchronize first.
Task<Result<std::vector<std::string>>> Lock::contenders() {
    if (is_unsure_) {
        const auto synced = co_await client_.sync(request_.path);
        if (!synced) co_return synced.error();
    }
    is_unsure_ = false;
    auto children = co_await client_.get_children(request_.path);
    if (children) co_return std::move(children->names);
    if (children.error() == Errc::no_node) co_return std::vector<std::string>();
    co_return children.error();
}

Task<Result<void>> Lock::enter() {
    std::vector<Op> ops;
    for (const auto& name : contender_names(own_id(), request_.kind))
        ops.emplace_back(CreateOp{child(name), request_.data, CreateMode::ephemeral_sequential});
    const auto made = co_await client_.multi(std::move(ops));
    is_unsure_ = !made;
    if (!made) co_return made.error();
    const auto refused = made->first_error();
    if (refused == Errc::no_node) co_return co_await client_.ensure_path(request_.path);
    if (refused != Errc::ok) co_return refused;
    const auto number = sequence_in(node_name(made->paths.back()));
    if (number >= 0 && number <= sequence_max) co_return Result<void>();
    logger("coord.lock").error("no numbers left path={}", request_.path);
    co_await release();
    co_return Errc::quota_exceeded;
}

Task<void> Lock::release() {
    lease_.end();
    for (;;) {
        const auto left = co_await leave();
        // If we have lost the permission to remove the znodes, they go when the session ends.
        const bool is_over = left || left.error() == Errc::session_expired;
        if (is_over || left.error() == Errc::no_auth) co_return;
        if (is_temporary(left.error())) continue;
        // A server whose disk is full refuses writes for a while. No other client gets the lock
        // until then.
        boost::asio::steady_timer pause(client_.io(), retry_release_after);
        co_await pause.async_wait(use_tuple);
    }
}

Task<Result<void>> Lock::leave() {
    const auto names = co_await contenders();
    if (!names) co_return names.error();
    std::vector<Op> ops;
    std::int64_t number = 0;
    for (const auto& name : *names) {
        const auto contender = parse_contender(name);
        if (!contender || contender->id != own_id()) continue;
        ops.emplace_back(RemoveOp{child(name)});
        number = std::max(number, contender->number);
    }
    if (ops.empty()) co_return Result<void>();
    const auto removed = co_await client_.multi(std::move(ops));
    if (!removed) co_return removed.error();
    if (number < request_.renew_at) co_return Result<void>();
    std::vector<Op> renewal{RemoveOp{request_.path}, CreateOp{request_.path, {}}};
    (void)co_await client_.multi(std::move(renewal));  // Fails if the queue is not empty.
    co_return Result<void>();
}

void Lock::cancel() {
    is_cancelled_ = true;
    lease_.end();
    changes_.add();
}

}  // namespace coord
