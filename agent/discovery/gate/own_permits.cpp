#include "agent/discovery/gate/own_permits.hpp"

#include "coord/recipe/update_znode.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>

namespace agent::gate {
namespace {

constexpr std::chrono::seconds rewrite_after{1};
constexpr std::chrono::milliseconds clock_checked_every{1000};

auto find_holder(std::vector<Permit>& permits, const std::string& holder) {
    return std::find_if(permits.begin(), permits.end(), [&holder](const auto& permit) {
        return permit.holder == holder;
    });
}

void list_repairs(HostPermits& held) {
    held.repairing.clear();
    for (const auto& permit : held.permits)
        if (permit.work == Work::repair)
            held.repairing.push_back(
                permit.instances.empty() ? "" : fold_case(permit.instances.front().service));
}

HostPermits with_permit(HostPermits held, Permit permit) {
    if (const auto found = find_holder(held.permits, permit.holder); found != held.permits.end())
        *found = std::move(permit);
    else
        held.permits.push_back(std::move(permit));
    list_repairs(held);
    return held;
}

}  // namespace

OwnPermits::OwnPermits(coord::Client& client,
                       std::string node,
                       std::function<std::int64_t()> clock_ms,
                       std::function<host::BootTime()> boot_time)
    : client_(client),
      path_(permits_path(node)),
      clock_ms_(std::move(clock_ms)),
      boot_time_(std::move(boot_time)),
      held_{std::move(node)},
      mutex_(client.io()),
      retry_(client.io()) {
    expiring_.start_asleep();
}

coord::Task<coord::Error> OwnPermits::add_if(Permit permit, std::int32_t parent_version) {
    const auto lock = co_await mutex_.lock();
    auto error = co_await look();
    state_end(permit, std::chrono::milliseconds(permit.deadline.lasts_ms));
    if (!error) error = co_await write(with_permit(count_down(), permit), parent_version);
    if (!error) {
        hold(std::move(permit));
        await_deadline();
    } else if (!coord::is_conflict(error)) {
        write_soon();  // It may be in the tree all the same.
    }
    co_return error;
}

void OwnPermits::hold(Permit permit) {
    const std::chrono::milliseconds lasts(permit.deadline.lasts_ms);
    ends_[permit.holder] = boot_time_() + lasts;
    state_end(permit, lasts);
    held_ = with_permit(std::move(held_), std::move(permit));
}

void OwnPermits::add(Permit permit) {
    if (!has_room(permit)) return;
    hold(std::move(permit));
    write_soon();
}

bool OwnPermits::renew(const std::string& holder, std::chrono::milliseconds lasts) {
    const auto found = find_holder(held_.permits, holder);
    if (found == held_.permits.end()) return false;
    ends_[holder] = boot_time_() + lasts;
    state_end(*found, lasts);
    write_soon();
    return true;
}

std::chrono::milliseconds OwnPermits::time_left(const std::string& holder) const {
    const auto end = ends_.find(holder);
    return end == ends_.end() ? std::chrono::milliseconds(0) : end->second - boot_time_();
}

void OwnPermits::remove(const std::string& holder) {
    const auto found = find_holder(held_.permits, holder);
    if (found == held_.permits.end()) return;
    ends_.erase(holder);
    held_.permits.erase(found);
    write_soon();
}

void OwnPermits::set_unmended(std::vector<std::string> services) {
    services.resize(std::min(services.size(), permits_max));
    if (services == held_.unmended) return;
    held_.unmended = std::move(services);
    write_soon();
}

coord::Task<coord::Error> OwnPermits::flush() {
    const auto lock = co_await mutex_.lock();
    auto error = co_await look();
    if (error || !std::exchange(is_dirty_, false)) co_return error;
    error = co_await write(count_down(), std::nullopt);
    if (error) write_soon();
    co_return error;
}

void OwnPermits::refresh() {
    knows_owner_ = false;
    write_soon();
    retry_.cancel();
}

void OwnPermits::stop() {
    is_stopped_ = true;
    retry_.cancel();
    expiring_.stop();
}

// Half of the znode is left for what is unmended.
bool OwnPermits::has_room(const Permit& permit) const {
    const auto next = with_permit(held_, permit);
    return next.permits.size() <= permits_max && encode(next).size() <= permits_bytes_max / 2;
}

void OwnPermits::write_soon() {
    list_repairs(held_);
    is_dirty_ = true;
    if (is_stopped_) return;
    await_deadline();
    if (!std::exchange(is_writing_, true))
        coord::spawn(client_.io(), "permits", keep_written(shared_from_this()));
}

coord::Task<void> OwnPermits::keep_written(std::shared_ptr<OwnPermits> self) {
    while (!self->is_stopped_ && self->is_dirty_) {
        const auto error = co_await self->flush();
        if (self->is_stopped_ || self->client_.state() == coord::SessionState::closed) break;
        if (!error) continue;
        self->retry_.expires_after(rewrite_after);
        co_await self->retry_.async_wait(coord::use_tuple);
    }
    self->is_writing_ = false;
}

// An earlier session of this agent may still own the znode.
coord::Task<coord::Error> OwnPermits::look() {
    if (knows_owner_) co_return coord::Error();
    const auto found = co_await client_.get_data(path_);
    if (!found && found.error() != coord::Errc::no_node) co_return found.error();
    owner_.reset();
    if (found) owner_ = found->stat.ephemeral_owner;
    if (!std::exchange(has_inherited_, true) && found) inherit(found->data);
    knows_owner_ = true;
    co_return coord::Error();
}

// Jobs and clients outlive a process of the agent. Repairs do not.
void OwnPermits::inherit(std::string_view znode) {
    auto earlier = decode_permits(held_.host, znode).value.value_or(HostPermits());
    for (auto& permit : earlier.permits) {
        const auto lasts = permit.deadline.length(permit.until_ms, clock_ms_());
        permit.deadline = {std::min<std::chrono::milliseconds>(lasts, inherited_lasts).count()};
        const bool is_new = find_holder(held_.permits, permit.holder) == held_.permits.end();
        if (permit.work != Work::repair && is_new) add(std::move(permit));
    }
}

coord::Task<coord::Error> OwnPermits::write(HostPermits next,
                                            std::optional<std::int32_t> parent_version) {
    const bool outlasts = std::any_of(
        next.permits.begin(), next.permits.end(), [](const auto& one) { return one.reboots; });
    // These have no deadline, so they must end with the session.
    if (outlasts) next.repairing = next.unmended = {};
    std::optional<coord::SessionId> owner;
    if (!next.permits.empty() || !next.unmended.empty())
        owner = outlasts ? coord::SessionId() : client_.session().id;
    if (!owner && !owner_) co_return coord::Error();
    // The znode may belong to another host of this name.
    if (!client_.claim().is_held()) co_return coord::Errc::connection_loss;
    std::vector<coord::Op> ops;
    if (owner && !parent_version && !owner_) {
        const auto made = co_await client_.ensure_path(std::string(permits_root));
        if (!made) co_return made.error();
    }
    if (!next.permits.empty())
        ops.emplace_back(
            coord::SetDataOp{std::string(permits_root), {}, parent_version.value_or(-1)});
    if (owner == owner_) ops.emplace_back(coord::SetDataOp{path_, encode(next)});
    if (owner != owner_ && owner_) ops.emplace_back(coord::RemoveOp{path_});
    if (owner != owner_ && owner)
        ops.emplace_back(coord::CreateOp{path_,
                                         encode(next),
                                         outlasts ? coord::CreateMode::persistent
                                                  : coord::CreateMode::ephemeral});
    const auto error = coord::error_of(co_await client_.multi(std::move(ops)));
    if (!error) owner_ = owner;
    if (error && error != coord::Errc::bad_version) knows_owner_ = false;
    co_return error;
}

void OwnPermits::state_end(Permit& permit, std::chrono::milliseconds left) const {
    permit.deadline = {std::max<std::int64_t>(left.count(), 1)};
    permit.until_ms = clock_ms_() + left.count();
}

const HostPermits& OwnPermits::count_down() {
    for (auto& permit : held_.permits) state_end(permit, time_left(permit.holder));
    return held_;
}

void OwnPermits::await_deadline() {
    for (const auto& permit : held_.permits)
        expiring_.wake_after(std::min(time_left(permit.holder), clock_checked_every));
}

void OwnPermits::expire() {
    const auto permits = held_.permits;
    for (const auto& permit : permits) {
        const auto left = time_left(permit.holder);
        const std::chrono::milliseconds shown(permit.until_ms - clock_ms_());
        if (left.count() <= 0)
            remove(permit.holder);
        else if (std::chrono::abs(shown - left) >= until_error_max)
            write_soon();
    }
    await_deadline();
}

}  // namespace agent::gate
