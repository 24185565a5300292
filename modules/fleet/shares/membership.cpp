#include "modules/fleet/shares/membership.hpp"

#include "coord/proto/path.hpp"
#include "coord/recipe/update_znode.hpp"
#include "modules/fleet/shares/share_store.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace agent::shares {
namespace {

using coord::Errc;

constexpr int join_attempts_max = 20;
constexpr int listings_max = 10;  // in one step, while others take the same parts

std::string worker_name_prefix(coord::SessionId session) {
    return fmt::format("{:016x}-", static_cast<std::uint64_t>(session));
}

}  // namespace

Membership::Membership(coord::Client& client, JoinRequest join_request, bool watches)
    : client_(client),
      join_request_(std::move(join_request)),
      paths_(join_request_.share),
      watches_(watches),
      record_{join_request_.process} {}

// ---- joining

coord::Task<coord::Error> Membership::join() {
    for (int attempt = 0; attempt < join_attempts_max; ++attempt) {
        const auto workers = co_await find_own();
        if (!workers) co_return workers.error();
        if (!path_.empty()) co_return co_await read_own();
        if (session_ == client_.session().id) co_return Errc::no_node;  // Somebody has removed it.
        if (*workers >= workers_max) co_return Errc::quota_exceeded;
        const auto refused = co_await enter();
        if (refused && refused != Errc::no_node) co_return refused;
    }
    co_return Errc::operation_timeout;
}

coord::Task<coord::Error> Membership::resume() {
    const auto workers = co_await find_own();
    if (!workers) co_return workers.error();
    if (path_.empty()) co_return Errc::no_node;
    const auto unread = co_await read_own();
    if (unread) co_return unread;
    co_return co_await change(record_.parts, std::vector<coord::Op>());
}

// Sets `path_`, and returns the number of workers.
coord::Task<coord::Result<std::size_t>> Membership::find_own() {
    const auto synced = co_await client_.sync("/");
    if (!synced) co_return synced.error();
    const auto children = co_await client_.get_children(paths_.workers);
    if (!children && children.error() != Errc::no_node) co_return children.error();
    path_.clear();
    if (!children) co_return std::size_t(0);
    const auto prefix = worker_name_prefix(client_.session().id);
    for (const auto& name : children->names)
        if (name.starts_with(prefix)) path_ = paths_.workers + "/" + name;
    co_return children->names.size();
}

coord::Task<coord::Error> Membership::enter() {
    const auto refused =
        co_await open_share(client_, join_request_.share, join_request_.parts, join_request_.anew);
    if (refused) co_return refused;
    join_request_.anew = false;
    // Without a connection, the request could wait for another session than the name has.
    if (client_.state() != coord::SessionState::connected) co_return Errc::connection_loss;
    record_.parts.clear();
    const auto name =
        worker_name_prefix(client_.session().id) + std::to_string(join_request_.capacity);
    const auto made = co_await client_.create(paths_.workers + "/" + name + "-",
                                              encode(record_),
                                              coord::CreateMode::ephemeral_sequential);
    co_return made ? coord::Error() : made.error();
}

// The number of parts cannot change while we are a worker, but it may have just before.
coord::Task<coord::Error> Membership::read_own() {
    std::vector<std::string> wanted{paths_.root, path_};
    const auto found = co_await client_.get_data_of(std::move(wanted));
    if (!found) co_return found.error();
    const auto& root = found->front();
    const auto& own = found->back();
    if (!root || !own) co_return Errc::no_node;
    const auto parts = decode_size(root->data);
    if (join_request_.parts == 0) join_request_.parts = parts.value_or(0);
    auto record = decode_worker(own->data);
    if (!record || parts != join_request_.parts) co_return Errc::bad_arguments;
    session_ = own->stat.ephemeral_owner;
    version_ = own->stat.version;
    record_ = std::move(*record);
    fences_.clear();
    is_unsure_ = false;
    co_return coord::Error();
}

// ---- working

coord::Task<coord::Result<Assignment>> Membership::step(Work work) {
    const auto place = co_await find_place();
    if (!place) co_return place.error();
    const auto moves = decide(record_.parts, work, place->quota);
    const auto refused = co_await give_up(moves);
    if (refused) co_return refused;
    const auto lacking = co_await take(moves.wanted, *place);
    if (!lacking) co_return lacking.error();
    auto assignment = co_await assign(moves.stop);
    if (assignment) assignment->is_short = *lacking > 0;
    co_return assignment;
}

coord::Task<coord::Result<Membership::Place>> Membership::find_place() {
    if (is_unsure_) {
        const auto synced = co_await client_.sync("/");
        if (!synced) co_return synced.error();
        const auto unread = co_await read_own();
        if (unread) co_return unread;
    }
    const auto children = co_await client_.get_children(paths_.workers, watches_);
    if (!children) co_return children.error();
    const auto workers = read_worker_names(children->names);
    const auto own = std::find_if(workers.begin(), workers.end(), [this](const WorkerName& worker) {
        return worker.name == coord::node_name(path_);
    });
    if (own == workers.end()) co_return Errc::no_node;
    const auto rank = static_cast<std::size_t>(own - workers.begin());
    co_return Place{rank, workers.size(), compute_quotas(join_request_.parts, workers).at(rank)};
}

coord::Task<coord::Error> Membership::give_up(const Moves& moves) {
    auto held = record_.parts;
    std::vector<coord::Op> ops;
    for (const auto part : moves.release) {
        held.erase(part);
        ops.emplace_back(coord::RemoveOp{paths_.part(part)});
    }
    for (const auto part : moves.finish) {
        held.erase(part);
        ops.emplace_back(coord::RemoveOp{paths_.part(part)});
        ops.emplace_back(coord::CreateOp{paths_.part(part), "done"});
        ops.emplace_back(coord::SetDataOp{paths_.done, {}});
    }
    if (ops.empty()) co_return coord::Error();
    co_return co_await change(std::move(held), std::move(ops));
}

// Returns how many parts it still lacks. The parts are listed only when the last list is used up or
// wrong, so a long job does not list them once for each.
coord::Task<coord::Result<std::size_t>> Membership::take(std::size_t wanted, Place place) {
    for (int listings = 0; wanted > 0;) {
        if (free_.empty()) {
            if (++listings > listings_max) co_return Errc::node_exists;
            const auto taken = co_await client_.get_children(paths_.parts, watches_);
            if (!taken) co_return taken.error();
            free_ = order_free(join_request_.parts, taken->names, place.rank, place.workers);
            if (free_.empty()) break;
        }
        auto held = record_.parts;
        std::vector<coord::Op> ops;
        for (; ops.size() < wanted && !free_.empty(); free_.pop_back()) {
            held.insert(free_.back());
            ops.emplace_back(
                coord::CreateOp{paths_.part(free_.back()), {}, coord::CreateMode::ephemeral});
        }
        const auto count = ops.size();
        const auto refused = co_await change(std::move(held), std::move(ops));
        if (refused && refused != Errc::node_exists) co_return refused;
        if (refused)
            free_.clear();
        else
            wanted -= count;
    }
    co_return wanted;
}

coord::Task<coord::Error> Membership::change(Parts held, std::vector<coord::Op> ops) {
    WorkerRecord next{record_.process, std::move(held)};
    ops.insert(ops.begin(), coord::SetDataOp{path_, encode(next), version_});
    const auto refused = co_await coord::commit_all(client_, std::move(ops));
    if (refused) {
        is_unsure_ = refused != Errc::node_exists;
        co_return refused;
    }
    ++version_;
    record_ = std::move(next);
    std::erase_if(fences_, [this](const auto& one) { return !record_.parts.contains(one.first); });
    co_return coord::Error();
}

coord::Task<coord::Result<Assignment>> Membership::assign(Parts stopping) {
    std::vector<Part> unknown;
    std::vector<std::string> locks;
    for (const auto part : record_.parts) {
        if (fences_.contains(part)) continue;
        unknown.push_back(part);
        locks.push_back(paths_.part(part));
    }
    const auto found = co_await client_.get_data_of(std::move(locks));
    if (!found) co_return found.error();
    for (std::size_t i = 0; i < unknown.size(); ++i) {
        const auto& lock = found->at(i);
        if (lock && lock->stat.ephemeral_owner == session_)
            fences_[unknown[i]] = lock->stat.czxid;
        else
            record_.parts.erase(unknown[i]);
    }
    Assignment assignment{fences_};
    for (const auto part : stopping) assignment.fences.erase(part);
    if (!record_.parts.empty()) co_return assignment;
    const auto done = co_await client_.exists(paths_.done, watches_);
    if (!done) co_return done.error();
    assignment.is_finished = std::cmp_greater_equal(done->version, join_request_.parts);
    co_return assignment;
}

coord::Task<coord::Error> Membership::leave(Parts done) {
    const auto place = co_await find_place();
    if (!place) co_return place.error();
    const Work work{.done = std::move(done)};
    const auto moves = decide(record_.parts, work, 0);
    const auto refused = co_await give_up(moves);
    if (refused) co_return refused;
    const auto removed = co_await client_.remove(path_, version_);
    if (!removed) co_return removed.error();
    const auto count = co_await client_.exists(paths_.done);
    if (count &&
        (count->version == 0 || std::cmp_greater_equal(count->version, join_request_.parts)))
        co_await forget_share(client_, join_request_.share);  // Fails unless we were the last.
    co_return coord::Error();
}

}  // namespace agent::shares
