#include "coord/server/request_processor.hpp"

#include "coord/base/log.hpp"
#include "coord/proto/error.hpp"
#include "coord/raft/fatal.hpp"
#include "coord/server/credentials.hpp"
#include "coord/server/request_authorization.hpp"
#include "coord/server/write_need.hpp"
#include "coord/tree/entry_content.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>
#include <utility>

namespace coord {
namespace {

constexpr std::int32_t access_control_format = 3;  // the first in which commands have these flags
constexpr std::size_t short_queue_bytes = std::size_t{1} << 20U;
constexpr std::size_t spare_buffers_max = 64;
constexpr std::size_t spare_buffer_bytes_max = std::size_t{256} << 10U;
// Connections with less unread output are not closed.
constexpr std::size_t unread_bytes_min = std::size_t{16} << 10U;

enum class RequestKind { write, close, sync, local, auth, sasl, unsupported };

RequestKind kind_of(OpCode op) {
    switch (op) {
        case OpCode::create:
        case OpCode::create2:
        case OpCode::create_container:
        case OpCode::create_ttl:
        case OpCode::remove:
        case OpCode::set_data:
        case OpCode::set_acl:
        case OpCode::multi:
        case OpCode::reconfig: return RequestKind::write;
        case OpCode::close_session: return RequestKind::close;
        case OpCode::sync: return RequestKind::sync;
        case OpCode::auth: return RequestKind::auth;
        case OpCode::sasl: return RequestKind::sasl;
        case OpCode::exists:
        case OpCode::get_data:
        case OpCode::get_acl:
        case OpCode::get_children:
        case OpCode::get_children2:
        case OpCode::ping:
        case OpCode::multi_read:
        case OpCode::get_ephemerals:
        case OpCode::get_all_children_number:
        case OpCode::check_watches:
        case OpCode::remove_watches:
        case OpCode::set_watches:
        case OpCode::set_watches2:
        case OpCode::add_watch:
        case OpCode::follow:
        case OpCode::who_am_i: return RequestKind::local;
        // Our own opcodes, and those that are valid only inside a multi. Clients must not send
        // them.
        case OpCode::delete_container:
        case OpCode::create_session:
        case OpCode::attach_session:
        case OpCode::expire_session:
        case OpCode::publish_members:
        case OpCode::reset_sessions:
        case OpCode::check:
        case OpCode::notification:
        case OpCode::error: return RequestKind::unsupported;
    }
    return RequestKind::unsupported;
}

std::size_t bytes_of(const std::vector<Id>& ids) {
    std::size_t bytes = 0;
    for (const auto& id : ids) bytes += id.scheme.size() + id.id.size();
    return bytes;
}

std::int64_t milliseconds_between(RequestProcessor::Time from, RequestProcessor::Time to) {
    return std::max<std::int64_t>(
        0, std::chrono::duration_cast<std::chrono::milliseconds>(to - from).count());
}

}  // namespace

RequestProcessor::RequestProcessor(const ServerOptions& options,
                                   ServerCounters& counters,
                                   Surroundings surroundings)
    : options_(options),
      counters_(counters),
      surroundings_(std::move(surroundings)),
      feeds_(surroundings_.lanes),
      tracker_(options.tick),
      writes_(surroundings_.send),
      format_(options.formats.oldest) {
    set_format(format_);
}

// Never goes below the newest version in the log, which every server must support anyway.
void RequestProcessor::set_format(std::int32_t version) {
    const auto before = std::exchange(format_, std::max(version, written_format_));
    if (format_ > before) {
        logger("coord.server").info("format version in use version={}", format_);
        published_members_
            .reset();  // Publish them again: the entry shows the new version to all servers.
    }
    writes_.set_format(format_);
    counters_.format.set(format_);
}

// Ignores versions that this server does not support, in case the file with the version is damaged.
void RequestProcessor::found_format(std::int32_t version) {
    if (version <= written_format_ || version > options_.formats.newest) return;
    written_format_ = version;
    if (format_ < version) set_format(version);
}

void RequestProcessor::heard(Conversation& from, Time now) {
    now_ = now;
    if (from.phase != Phase::open) return;
    from.touched = true;
    tracker_.touch(from.command.session, now);
}

// Our own client takes a response to a ping at any time.
void RequestProcessor::keep_waiting(Conversation& client, Time now) {
    heard(client, now);
    if (client.phase != Phase::open || !client.has_feeds) return;
    if (now - client.figures.last_response < client.timeout / 3) return;
    answer_ping(client, {ping_xid, OpCode::ping, false, {}, {}, now});
}

std::chrono::microseconds RequestProcessor::pause_for_readers() const {
    constexpr std::size_t longest_us = 20'000;
    const auto half = options_.output_bytes_total_max / 2;
    if (unread_bytes_ <= half) return {};
    return std::chrono::microseconds(longest_us * std::min(unread_bytes_ - half, half) / half);
}

bool RequestProcessor::is_overloaded() const {
    return outstanding_ >= options_.outstanding_max ||
           writes_.queued_bytes() >= options_.queued_bytes_max;
}

bool RequestProcessor::listens_to(const Conversation& conversation) const {
    if (conversation.phase == Phase::greeting) return true;
    if (conversation.phase != Phase::open || conversation.input_closed) return false;
    if (conversation.is_slowed) return false;
    const auto waiting = conversation.requests.size();
    if (conversation.unsent_bytes() >= options_.output_pause_bytes) return false;
    // If many clients have large responses, slow them down instead of closing connections.
    const bool is_full = unread_bytes_ >= options_.output_bytes_total_max / 2;
    if (is_full && conversation.unsent_bytes() > 0) return false;
    if (waiting == 0) return true;
    // Every write waits for those before it, so a flood must wait in its own socket. Agents have
    // health among their requests, and limit the others themselves.
    if (!conversation.has_feeds && writes_.queued_bytes() >= short_queue_bytes) return false;
    return waiting < options_.outstanding_per_connection_max && !is_overloaded();
}

void RequestProcessor::take(Conversation& from, std::string_view frame) {
    assert(listens_to(from));
    counters_.requests.add();
    ++from.figures.received;
    if (from.phase == Phase::greeting) {
        greet(from, frame);
        return;
    }

    Decoder in(frame);
    const auto [xid, op] = decode_request_header(in);
    if (in.failed()) {
        counters_.dropped_malformed.add();
        end(from);
        return;
    }
    if (service_ == Service::read_only) {
        const auto kind = kind_of(op);
        if (kind == RequestKind::write || kind == RequestKind::sync || kind == RequestKind::close) {
            turn_read_only(from, xid, op);
            return;
        }
    }
    if (!from.has_feeds && op != OpCode::ping) pace(from, op, frame.size());
    const auto ruling = authorize(from.rights, op, in.rest());
    if (!ruling.is_allowed) {
        take_local(from, {xid, op, false, Errc::no_auth, {}, now_}, {});
        return;
    }
    const bool is_known = op != OpCode::follow || from.has_feeds;
    switch (is_known ? kind_of(op) : RequestKind::unsupported) {
        case RequestKind::write: propose(from, xid, op, in.rest(), ruling); break;
        case RequestKind::close:
            from.input_closed = true;  // Requests after it must not be executed.
            tracker_.begin_closing(from.command.session);
            propose(from, xid, op, {});
            break;
        case RequestKind::sync: take_sync(from, xid, in.rest()); break;
        case RequestKind::auth: take_auth(from, xid, in.rest()); break;
        // No SASL mechanism is configured. ZooKeeper's response is the same when the exchange
        // fails.
        case RequestKind::sasl: take_last(from, xid, op, Errc::auth_failed); break;
        case RequestKind::unsupported: take_last(from, xid, op, Errc::unimplemented); break;
        case RequestKind::local: take_local(from, {xid, op, false, {}, {}, now_}, in.rest()); break;
    }
}

// A connection is never left unread for so long that its session could expire.
void RequestProcessor::pace(Conversation& from, OpCode op, std::size_t bytes) {
    if (!from.rate) from.rate = rates_.find(from.account);
    const auto until = from.rate->count(kind_of(op) == RequestKind::write, bytes, now_);
    if (!until) return;
    heard(from, now_);
    from.is_slowed = true;
    slowed_.emplace(std::min<Time>(*until, now_ + from.timeout / 4), from.weak_from_this());
}

void RequestProcessor::resume_slowed() {
    rates_.tick(now_);
    while (!slowed_.empty() && slowed_.begin()->first <= now_) {
        const auto client = slowed_.extract(slowed_.begin()).mapped().lock();
        if (!client || client->phase == Phase::gone) continue;
        client->is_slowed = false;
        // Its ping may wait behind many requests.
        if (client->phase == Phase::open)
            answer_ping(*client, {ping_xid, OpCode::ping, false, {}, {}, now_});
        mark_dirty(*client);
    }
}

void RequestProcessor::propose(
    Conversation& from, std::int32_t xid, OpCode op, std::string_view body, const Ruling& ruling) {
    if (const auto shortage = find_shortage(op, body); shortage != Errc::ok) {
        counters_.writes_refused.add();
        take_local(from, {xid, op, false, shortage, {}, now_}, {});
        return;
    }
    auto& command = from.command;
    command.op = op;
    command.time_ms = options_.wall_clock_ms();
    command.enforces_quota = options_.enforce_quota;
    const bool has_flags = format_ >= access_control_format;
    command.guards_removal = has_flags && ruling.guards_removal;
    command.spares_ephemerals = has_flags && ruling.spares_ephemerals;
    command.body = body;
    writes_.push(command, from.shared_from_this());
    command.body = {};  // It points into the frame, which is about to be freed.
    from.requests.push({xid, op, true, {}, {}, now_});
    ++outstanding_;
    wake_once();
}

Errc RequestProcessor::find_shortage(OpCode op, std::string_view body) {
    // Closing a session needs little space and frees more.
    if (op == OpCode::close_session) return Errc::ok;
    const auto bytes = state_.data_bytes() + writes_.queued_bytes();
    const auto bytes_max = options_.data_bytes_max;
    if (disk_space_ == DiskSpace::plenty && bytes < bytes_max) return Errc::ok;
    if (disk_space_ == DiskSpace::none) return Errc::system_error;
    const auto need = need_of(op, body, [this](auto path) { return state_.bytes_of(path); });
    if (disk_space_ == DiskSpace::low && need.purpose == Purpose::data) return Errc::system_error;
    if (need.growth <= 0 || bytes < bytes_max_for(need.purpose, bytes_max)) return Errc::ok;
    if (!std::exchange(is_full_, true))
        full_.raise(
            fmt::format("memory for znodes full, refusing new data bytes={} data_bytes_max={}",
                        bytes,
                        bytes_max));
    return Errc::quota_exceeded;
}

// Logs that there is space again only when a sixteenth is free, so that the two messages do not
// alternate with every write.
void RequestProcessor::log_free_memory() {
    const auto bytes = state_.data_bytes();
    if (!is_full_ || bytes > options_.data_bytes_max / 16 * 15) return;
    is_full_ = false;
    full_.clear();
    logger("coord.server").info("memory for znodes available again bytes={}", bytes);
}

void RequestProcessor::take_local(Conversation& from, Request request, std::string_view body) {
    if (from.requests.empty()) {
        answer(from, request, body);
        count_output(from);
        return;
    }
    request.body = body;
    from.requests.push(std::move(request));
    ++outstanding_;
}

// A sync is answered once every write that was in flight before it has been applied here.
void RequestProcessor::take_sync(Conversation& from, std::int32_t xid, std::string_view body) {
    // On a single server, wait for the writes in flight. In an ensemble, another server's write may
    // have been committed after them, so wait for a new entry.
    if (!is_alone()) {
        writes_.wait_for_new_entry(from.shared_from_this());
    } else if (!writes_.wait_for_writes_in_flight(from.shared_from_this())) {
        take_local(from, {xid, OpCode::sync, false, {}, {}, now_}, body);
        return;
    }
    from.requests.push({xid, OpCode::sync, true, {}, std::string(body), now_});
    ++outstanding_;
    wake_once();
}

// The ids take effect at once: later writes carry them into the log. The reply stays in order,
// because kazoo fails if it overtakes others, as it can with ZooKeeper. The size of the ids is
// limited so that every write fits into a log entry.
void RequestProcessor::take_auth(Conversation& from, std::int32_t xid, std::string_view body) {
    Decoder in(body);
    const auto request = AuthRequest::decode(in);
    // The scheme ip takes no data: the address is the proof.
    const bool is_whole = !in.failed() && (request.auth || request.scheme == "ip");
    const auto proven = is_whole ? authenticate(request.scheme,
                                                request.auth.value_or(std::string_view()),
                                                options_.super_digest,
                                                from.command.ids)
                                 : std::nullopt;
    auto& ids = from.command.ids;
    if (!proven || bytes_of(ids) + bytes_of(*proven) > options_.auth_bytes_max) {
        counters_.auth_failures.add();
        take_last(from, xid, OpCode::auth, Errc::auth_failed);
        return;
    }
    for (const auto& id : *proven) {
        if (std::find(ids.begin(), ids.end(), id) == ids.end()) ids.push_back(id);
    }
    if (from.is_follower()) feeds_.identify(from);
    take_local(from, {xid, OpCode::auth, false, {}, {}, now_}, {});
}

void RequestProcessor::take_last(Conversation& from, std::int32_t xid, OpCode op, Errc verdict) {
    from.input_closed = true;
    take_local(from, {xid, op, false, verdict, {}, now_}, {});
}

void RequestProcessor::forget(Conversation& gone) {
    leave(gone);
    gone.phase = Phase::gone;
    gone.out = {};
    count_output(gone);
    if (!gone.is_follower()) return;
    feeds_.dismiss(gone);
    wake_once();
}

void RequestProcessor::end(Conversation& conversation) {
    if (conversation.phase == Phase::gone) return;
    leave(conversation);
    conversation.phase = Phase::ending;
    if (conversation.is_follower()) feeds_.pass_output(conversation);
    mark_dirty(conversation);
}

void RequestProcessor::cut(Conversation& conversation, Counter& reason) {
    reason.add();
    conversation.is_cut = true;
    conversation.out = {};
    count_output(conversation);
    end(conversation);
}

void RequestProcessor::count_output(Conversation& of) {
    const auto unsent = of.is_cut || of.phase == Phase::gone ? 0 : of.unsent_bytes();
    unread_bytes_ += unsent;
    unread_bytes_ -= std::exchange(of.unread_bytes, unsent);
    if (of.unread_bytes >= unread_bytes_min) {
        unread_.insert(&of);
    } else if (!unread_.empty()) {
        unread_.erase(&of);
    }
    while (unread_bytes_ > options_.output_bytes_total_max && !unread_.empty()) {
        const auto most = std::max_element(
            unread_.begin(), unread_.end(), [](const auto* one, const auto* other) {
                return one->unread_bytes < other->unread_bytes;
            });
        cut(**most, counters_.dropped_output_total);
    }
}

void RequestProcessor::leave(Conversation& conversation) {
    watches_.forget(&conversation);
    feeds_.close_all(conversation);
    const auto at = attached_.find(conversation.command.session);
    if (at != attached_.end() && at->second == &conversation) attached_.erase(at);
    outstanding_ -= conversation.requests.size();
    conversation.requests.clear();
    conversation.input_closed = true;
    if (conversation.phase == Phase::joining) {
        std::erase_if(waiting_,
                      [&](const auto& waiting) { return waiting.get() == &conversation; });
    }
}

void RequestProcessor::apply(Term term, std::string_view entry, Time now) {
    now_ = now;
    wake_once();  // This sends the next entry and updates the gauges.
    auto [form, origin, commands] = read_entry(entry, options_.formats, std::move(spare_commands_));
    if (form == EntryForm::newer) {
        end_process("the log has entries in a newer format: upgrade this server. No data is lost");
    }
    if (form == EntryForm::older) {
        end_process(
            "the log has entries in a format that this server no longer supports: first run the "
            "previous release on all servers. No data is lost");
    }
    if (form == EntryForm::malformed) {
        counters_.entries_malformed.add();
        logger("coord.server")
            .error("skipped malformed log entry term={} bytes={}", number(term), entry.size());
        return;
    }
    const bool is_own = writes_.is_own(origin);
    if (!state_.begin(origin, number(term), format_version_of(entry))) {
        counters_.entries_repeated.add();
        return;
    }
    counters_.entries.add();
    found_format(format_version_of(entry));
    std::vector<Ticket> tickets;
    if (is_own) {
        applied_own_ = now;
        // Another server uses this server's origin. Our entries in flight will be skipped as
        // duplicates, so abandon them.
        if (!writes_.awaits(entry)) abandon_writes();
        if (writes_.is_own(origin)) tickets = writes_.take(origin);
    }
    apply_commands(commands, tickets);
    spare_commands_ = std::move(commands);
}

void RequestProcessor::apply_commands(const std::vector<Command>& commands,
                                      const std::vector<Ticket>& tickets) {
    auto ticket = tickets.begin();
    const auto pass_barriers = [&] {
        for (; ticket != tickets.end() && ticket->is_barrier; ++ticket) {
            if (ticket->from) complete_sync(*ticket->from);
        }
    };

    pass_barriers();
    for (const auto& command : commands) {
        const auto outcome = state_.apply(command);
        counters_.commands.add();
        if (command.op == OpCode::reset_sessions) changes_.clear(outcome.zxid);
        // It may be a late one of an earlier leader, which must be corrected.
        if (command.op == OpCode::publish_members) published_members_.reset();
        for (const auto& event : outcome.events) {
            changes_.add(event, outcome.zxid);
            fire(event);
        }
        feeds_.publish(outcome, state_);
        const auto* claim = ticket == tickets.end() ? nullptr : &*ticket;
        settle_sessions(command, outcome, claim);
        if (claim != nullptr && claim->from) {
            // Only the client's own server counts this, and not again in a replay of the log.
            for (const auto& excess : outcome.quota_excesses) {
                const bool is_refused = excess.is_hard && command.enforces_quota;
                counters_.quotas.add(excess, is_refused, now_);
            }
            complete(*claim->from, command, outcome);
        }
        end_closed_sessions(outcome);
        if (claim != nullptr) ++ticket;
        pass_barriers();
    }
    assert(ticket == tickets.end());
}

void RequestProcessor::end_closed_sessions(const Outcome& outcome) {
    for (const auto id : outcome.closed_sessions) {
        const auto open = attached_.find(id);
        if (open != attached_.end()) end(*open->second);
    }
}

void RequestProcessor::settle_sessions(const Command& command,
                                       const Outcome& outcome,
                                       const Ticket* ticket) {
    for (const auto id : outcome.closed_sessions) {
        counters_.sessions_closed.add();
        tracker_.close(id);
    }
    if (command.op == OpCode::attach_session) resuming_.erase(command.session);
    if (outcome.error != Errc::ok) return;
    if (command.op == OpCode::create_session) {
        tracker_.open(command.session, std::chrono::milliseconds(command.timeout_ms), now_);
    } else if (command.op == OpCode::attach_session) {
        attached(command, ticket);
    }
}

void RequestProcessor::complete(Conversation& to, const Command& command, const Outcome& outcome) {
    if (to.phase == Phase::gone || to.phase == Phase::ending) return;
    if (to.phase == Phase::joining) {
        complete_joining(to, command, outcome);
        return;
    }

    assert(!to.requests.empty() && to.requests.front().proposed);
    auto& request = to.requests.front();
    assert(request.op == command.op);
    reply(to, request, outcome.zxid, outcome.error, outcome.body);
    to.requests.pop();
    --outstanding_;
    answer_waiting(to);
    if (command.op == OpCode::close_session) end(to);
}

void RequestProcessor::complete_sync(Conversation& to) {
    if (to.phase == Phase::gone || to.phase == Phase::ending) return;
    assert(!to.requests.empty() && to.requests.front().proposed);
    auto& request = to.requests.front();
    const auto body = std::move(request.body);
    answer(to, request, body);
    to.requests.pop();
    --outstanding_;
    answer_waiting(to);
}

void RequestProcessor::answer_waiting(Conversation& to) {
    while (!to.requests.empty() && !to.requests.front().proposed) {
        // Small requests can have large replies. Do not buffer all of them for a client that does
        // not read.
        if (to.unsent_bytes() > options_.output_bytes_max) return cut(to, counters_.dropped_output);
        auto request = std::move(to.requests.front());
        to.requests.pop();
        --outstanding_;
        const auto body = std::move(request.body);
        answer(to, request, body);
        count_output(to);
        if (to.phase == Phase::ending) return;
    }
}

void RequestProcessor::reply(
    Conversation& to, const Request& request, Zxid zxid, Errc error, std::string_view body) {
    auto& bytes = out_of(to);
    const auto frame = begin_frame(bytes);
    Encoder out(bytes);
    encode(out, ReplyHeader{request.xid, zxid, static_cast<std::int32_t>(error)});
    if (error == Errc::ok || request.op == OpCode::sasl) bytes.append(body);
    end_frame(bytes, frame);
    note_size(bytes.size() - frame);
    note_reply(to, request, zxid);
}

void RequestProcessor::note_size(std::size_t bytes) {
    auto& [last, min, max] = response_sizes_;
    last = static_cast<std::int64_t>(bytes);
    min = min < 0 ? last : std::min(min, last);
    max = std::max(max, last);
}

void RequestProcessor::note_reply(Conversation& to, const Request& request, Zxid zxid) {
    counters_.replies.add();
    const auto latency = milliseconds_between(request.since, now_);
    const bool first = latency_.count++ == 0;
    latency_.min_ms = first ? latency : std::min(latency_.min_ms, latency);
    latency_.max_ms = std::max(latency_.max_ms, latency);
    latency_.sum_ms += latency;
    if (request.proposed) {
        counters_.update_latency.add(latency);
    } else if (request.op != OpCode::ping) {
        counters_.read_latency.add(latency);
    }

    auto& figures = to.figures;
    figures.latency_min_ms =
        figures.replies == 0 ? latency : std::min(figures.latency_min_ms, latency);
    figures.latency_max_ms = std::max(figures.latency_max_ms, latency);
    figures.latency_sum_ms += latency;
    figures.latency_last_ms = latency;
    ++figures.replies;
    ++figures.sent;
    figures.last_op = request.op;
    figures.last_xid = request.xid;
    figures.last_zxid = zxid;
    figures.last_response = now_;
}

Latency RequestProcessor::latency() const {
    const auto count = static_cast<double>(std::max<std::uint64_t>(latency_.count, 1));
    return {latency_.min_ms, latency_.max_ms, static_cast<double>(latency_.sum_ms) / count};
}

// Events go into the same stream as the replies, so no reply overtakes them.
void RequestProcessor::fire(const Event& event) {
    const auto& watchers = watches_.fire(event);
    if (watchers.empty()) return;

    scratch_.clear();
    const auto frame = begin_frame(scratch_);
    Encoder out(scratch_);
    encode(out, ReplyHeader{notification_xid, Zxid{-1}, 0});  // -1, as ZooKeeper before 3.9
    encode(out, WatcherEvent{event.type, KeeperState::sync_connected, event.path});
    end_frame(scratch_, frame);
    const bool anyone_may_receive = StateMachine::may_receive(event, {});
    for (auto* const watcher : watchers) {
        if ((anyone_may_receive || StateMachine::may_receive(event, watcher->command.ids)) &&
            may_receive(*watcher, event.path)) {
            notify(*watcher, scratch_);
        } else {
            counters_.events_withheld.add();
        }
    }
}

bool RequestProcessor::may_receive(const Conversation& who, std::string_view path) {
    return !who.rights || who.rights({ZnodeUse::Kind::read, path}).is_allowed;
}

void RequestProcessor::notify(Conversation& to, std::string_view frame) {
    out_of(to).append(frame);
    ++to.figures.sent;
    counters_.notifications.add();
}

std::string& RequestProcessor::out_of(Conversation& to) {
    mark_dirty(to);
    if (to.is_follower()) {
        if (to.out.empty()) feeds_.expect_output(to);
    } else if (to.out.empty() && to.out.capacity() < 64 && !spare_buffers_.empty()) {
        to.out = std::move(spare_buffers_.back());
        spare_buffers_.pop_back();
    }
    return to.out;
}

void RequestProcessor::give_back(std::string buffer) {
    if (spare_buffers_.size() >= spare_buffers_max) return;
    if (buffer.capacity() > spare_buffer_bytes_max) return;
    buffer.clear();
    spare_buffers_.push_back(std::move(buffer));
}

void RequestProcessor::mark_dirty(Conversation& conversation) {
    if (conversation.dirty) return;
    conversation.dirty = true;
    dirty_.push_back(conversation.shared_from_this());
    wake_once();
}

void RequestProcessor::wake_once() {
    if (std::exchange(woken_, true)) return;
    surroundings_.wake();
}

std::vector<std::shared_ptr<Conversation>> RequestProcessor::end_turn() {
    woken_ = false;
    writes_.pump();
    feeds_.end_turn();
    log_free_memory();
    counters_.serving.set(is_serving());
    counters_.read_only.set(is_read_only());
    counters_.sessions.set(tracker_.size());
    counters_.outstanding.set(outstanding_);
    counters_.znodes.set(state_.znode_count());
    counters_.ephemerals.set(state_.ephemeral_count());
    counters_.data_bytes.set(state_.data_bytes());
    counters_.watches.set(watch_count());
    counters_.followers.set(feeds_.follower_count());
    counters_.last_zxid.set(state_.last_zxid());
    return std::exchange(dirty_, {});
}

std::function<bool(std::string& out, std::size_t items)> RequestProcessor::cut_snapshot() {
    return state_.cut_snapshot();
}

void RequestProcessor::swap_state(StateMachine& state, Time now) {
    abandon_writes();
    end_all();
    std::swap(state_, state);
    changes_.clear(state_.last_zxid());
    tracker_.clear();
    resuming_.clear();
    for (const auto& session : state_.sessions()) tracker_.open(session.id, session.timeout, now);
}

}  // namespace coord
