// Opens, resumes, moves and expires sessions.
#include "coord/base/log.hpp"
#include "coord/server/request_processor.hpp"
#include "coord/server/session_admission.hpp"

#include <algorithm>
#include <cassert>
#include <openssl/rand.h>
#include <utility>

namespace coord {
namespace {

std::uint64_t digits_of(SessionId id) { return static_cast<std::uint64_t>(id); }

Password random_password() {
    std::array<unsigned char, std::tuple_size_v<Password>> bytes{};
    const auto ok = RAND_bytes(bytes.data(), static_cast<int>(bytes.size()));
    assert(ok == 1);
    Password password{};
    std::copy(bytes.begin(), bytes.end(), password.begin());
    return password;
}

}  // namespace

void RequestProcessor::greet(Conversation& from, std::string_view frame) {
    if (service_ == Service::starting || (service_ == Service::bridging && may_join())) {
        from.phase = Phase::joining;
        from.greeting = frame;
        waiting_.push_back(from.shared_from_this());
        return;
    }
    const auto request = ConnectRequest::decode(frame);
    if (!request) {
        counters_.dropped_malformed.add();
        end(from);
        return;
    }
    from.read_only = request.value().read_only;
    from.has_feeds = request.value().asks_for_feeds && may_have_feeds(from);
    report_returning_client(request.value());
    if (service_ != Service::full) {
        greet_read_only(from, request.value());
        return;
    }
    // The client would wait in vain until its session has expired. Instead it tries another server,
    // or comes back soon and is reported again.
    if (disk_space_ == DiskSpace::none && !is_leading() && request.value().session != SessionId{}) {
        end(from);
        return;
    }
    const auto admission = admit(request.value(),
                                 state_,
                                 tracker_,
                                 {options_.session_timeout_min, options_.session_timeout_max});
    from.timeout = admission.timeout;
    from.password = admission.password;
    if (from.timeout.count() != request.value().timeout_ms) counters_.timeouts_clamped.add();
    switch (admission.verdict) {
        case Admission::Verdict::refuse:
            counters_.refused_zxid.add();
            end(from);
            break;
        case Admission::Verdict::expired: turn_away(from); break;
        case Admission::Verdict::unknown:
            // This server may not know the session yet, because it lags behind the one that created
            // it. Also, a session that is being closed may survive if that command is void. So let
            // the log decide. A single server is always up to date.
            if (is_alone()) {
                turn_away(from);
            } else {
                propose_attach(from, request.value().session);
            }
            break;
        case Admission::Verdict::create: create_session(from); break;
        case Admission::Verdict::attach: attach(from, request.value()); break;
    }
}

// A follower whose disk is full cannot apply the command that resumes its client's session. So
// report the client to the leader at once, to keep the session and its registrations alive.
void RequestProcessor::report_returning_client(const ConnectRequest& request) {
    const bool follows = standing_.leader != MemberId{0} && !is_leading();
    if (!follows || !is_client_of_open_session(request, state_)) return;
    surroundings_.touch({number(standing_.term), {request.session}});
}

// As ZooKeeper 3.8's ReadOnlyZooKeeperServer: a new client gets an id that no other server knows.
void RequestProcessor::greet_read_only(Conversation& from, const ConnectRequest& request) {
    const bool asked = request.read_only.value_or(false);
    if (service_ != Service::read_only || !asked || request.last_zxid_seen > state_.last_zxid()) {
        counters_.refused_leaderless.add();
        end(from);
        return;
    }
    from.timeout = std::clamp(std::chrono::milliseconds(request.timeout_ms),
                              options_.session_timeout_min,
                              options_.session_timeout_max);
    if (request.session == SessionId{}) {
        from.has_no_session = true;
        from.command.session = next_session_id();
        from.password = random_password();
        welcome(from);
        return;
    }
    const auto admission = admit(request, state_, tracker_, {from.timeout, from.timeout});
    if (admission.verdict != Admission::Verdict::attach) {
        turn_away(from);
        return;
    }
    from.password = admission.password;
    attach_here(from, request.session);
}

void RequestProcessor::create_session(Conversation& from) {
    from.phase = Phase::joining;
    Command command;
    command.op = OpCode::create_session;
    command.session = next_session_id();
    command.time_ms = options_.wall_clock_ms();
    command.timeout_ms = static_cast<std::int32_t>(from.timeout.count());
    from.password = random_password();
    command.password_hash = stored_form(from.password, format_);
    writes_.push(command, from.shared_from_this());
    wake_once();
}

// The move goes through the log, in order with the session's writes. So the leader knows that the
// client is alive before the client gets the response. Owners of locks rely on that, as with
// ZooKeeper.
void RequestProcessor::attach(Conversation& from, const ConnectRequest& request) {
    const auto session = state_.find_session(request.session);
    if (is_alone() && session && session->owner == number(self_)) {
        tracker_.set_timeout(request.session, from.timeout, now_);
        attach_here(from, request.session);
        return;
    }
    // A write from the abandoned connection would follow the move in the log. If that is delayed, it
    // would take effect after writes that the client has sent to another server since.
    const auto abandoned = attached_.find(request.session);
    if (abandoned != attached_.end()) end(*abandoned->second);
    if (is_leading()) resuming_.insert(request.session);
    propose_attach(from, request.session);
}

void RequestProcessor::attach_here(Conversation& from, SessionId session) {
    const auto other = attached_.find(session);
    if (other != attached_.end()) end(*other->second);  // The client has abandoned that connection.
    counters_.sessions_attached.add();
    from.command.session = session;
    welcome(from);
}

void RequestProcessor::propose_attach(Conversation& from, SessionId session) {
    from.phase = Phase::joining;
    Command command;
    command.op = OpCode::attach_session;
    command.session = session;
    command.time_ms = options_.wall_clock_ms();
    command.timeout_ms = static_cast<std::int32_t>(from.timeout.count());
    command.password_hash = proof_of(from.password, session);
    writes_.push(command, from.shared_from_this());
    wake_once();
}

// Returns the password as the log has it, because earlier releases compare the stored octets. If
// this server does not know the session yet, it uses the form for new sessions, and retries if that
// was wrong; see complete_joining().
PasswordHash RequestProcessor::proof_of(const Password& password, SessionId id) const {
    const auto session = state_.find_session(id);
    const bool is_known = session && matches(password, session->password_hash);
    return is_known ? session->password_hash : stored_form(password, format_);
}

// The session now belongs to the server that proposed this, so close any older connection of the
// session here.
void RequestProcessor::attached(const Command& command, const Ticket* ticket) {
    tracker_.open(command.session, std::chrono::milliseconds(command.timeout_ms), now_);
    const auto other = attached_.find(command.session);
    if (other == attached_.end()) return;
    if (ticket == nullptr) counters_.sessions_moved.add();
    end(*other->second);
}

void RequestProcessor::complete_joining(Conversation& to,
                                        const Command& command,
                                        const Outcome& outcome) {
    if (command.op == OpCode::attach_session) {
        const auto session = state_.find_session(command.session);
        if (outcome.error == Errc::ok) {
            attach_here(to, command.session);
        } else if (session && matches(to.password, session->password_hash)) {
            propose_attach(to, command.session);  // Retry with the stored form; see proof_of().
        } else {
            turn_away(to);
        }
        return;
    }
    assert(command.op == OpCode::create_session);
    if (outcome.error != Errc::ok) {
        create_session(to);  // The id was taken: try a new one.
        return;
    }
    counters_.sessions_opened.add();
    to.command.session = command.session;
    welcome(to);
}

// Answers writes like ZooKeeper's ReadOnlyRequestProcessor. A close ends a session only if no other
// server knows it.
void RequestProcessor::turn_read_only(Conversation& from, std::int32_t xid, OpCode op) {
    const bool ends = op == OpCode::close_session && from.has_no_session;
    reply(from,
          {xid, op, false, {}, {}, now_},
          state_.last_zxid(),
          ends ? Errc::ok : Errc::not_read_only);
    if (ends) end(from);
}

void RequestProcessor::welcome(Conversation& to) {
    to.phase = Phase::open;
    attached_[to.command.session] = &to;
    auto& bytes = out_of(to);
    const auto frame = begin_frame(bytes);
    Encoder out(bytes);
    ConnectResponse{static_cast<std::int32_t>(to.timeout.count()),
                    to.command.session,
                    to.password,
                    to.read_only ? std::optional(is_read_only()) : std::nullopt,
                    to.has_feeds}
        .encode(out);
    end_frame(bytes, frame);
    ++to.figures.sent;
    counters_.replies.add();
}

// Tells the client that its session has expired. Timeout, id and password are all zero, because
// each client library checks another one of them.
void RequestProcessor::turn_away(Conversation& from) {
    counters_.sessions_refused.add();
    auto& bytes = out_of(from);
    const auto frame = begin_frame(bytes);
    Encoder out(bytes);
    ConnectResponse{0, SessionId{}, {}, from.read_only ? std::optional(false) : std::nullopt}
        .encode(out);
    end_frame(bytes, frame);
    counters_.replies.add();
    end(from);
}

// In ZooKeeper's layout: the server's number, 40 bits of milliseconds, a 16-bit counter. The clock
// makes ids unique across restarts, the counter within one run. If two servers have the same
// number, the log decides who gets the id.
SessionId RequestProcessor::next_session_id() {
    const std::uint64_t server = 1 + number(self_) % 127;
    const auto ms = static_cast<std::uint64_t>(options_.wall_clock_ms());
    const auto first = (server << 56U) | ((ms & 0xFF'FFFF'FFFFU) << 16U);
    last_session_id_ = std::max(last_session_id_ + 1, static_cast<std::int64_t>(first));
    while (state_.find_session(SessionId{last_session_id_})) ++last_session_id_;
    return SessionId{last_session_id_};
}

void RequestProcessor::expire_sessions(Time now) {
    now_ = now;
    if (service_ != Service::full || !is_leading()) return;
    // Their clients can send no pings. If the log stalls, as with full disks, that is not their fault.
    for (const auto id : resuming_) tracker_.touch(id, now);
    const auto owner_of = [this](SessionId id) { return state_.find_session(id).value().owner; };
    for (const auto id : tracker_.expire(now, owner_of)) {
        logger("coord.server")
            .info("session expired session=0x{:x} timeout_ms={}",
                  digits_of(id),
                  tracker_.timeout(id).count());
        counters_.sessions_expired.add();
        Command command;
        command.op = OpCode::expire_session;
        command.session = id;
        command.owner = owner_of(id);
        command.term = number(standing_.term);
        command.time_ms = options_.wall_clock_ms();
        writes_.push(command, nullptr);
        wake_once();
    }
}

void RequestProcessor::publish_members(const std::string& lines, Time now) {
    now_ = now;
    if (service_ != Service::full || !is_leading()) return;
    const bool is_known = lines == state_.members() && format_ <= written_format_;
    if (is_known || lines == published_members_) return;
    published_members_ = lines;
    Command command;
    command.op = OpCode::publish_members;
    command.time_ms = options_.wall_clock_ms();
    command.body = lines;
    writes_.push(command, nullptr);
    wake_once();
}

void RequestProcessor::reap() {
    if (service_ != Service::full || !is_leading()) return;
    const auto time_ms = options_.wall_clock_ms();
    for (const auto& path : state_.due_for_removal(time_ms, options_.reaped_per_interval_max)) {
        std::string body;
        Encoder out(body);
        out.ustring(path);
        Command command;
        command.op = OpCode::delete_container;
        command.time_ms = time_ms;
        command.body = body;
        writes_.push(command, nullptr);
        counters_.znodes_reaped.add();
        wake_once();
    }
}

}  // namespace coord
