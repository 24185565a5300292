#include "coord/tree/state_machine.hpp"

#include "coord/proto/error.hpp"
#include "coord/proto/zxid_jump.hpp"
#include "coord/tree/acl.hpp"
#include "coord/tree/data_tree.hpp"
#include "coord/tree/multi.hpp"
#include "coord/tree/quota.hpp"
#include "coord/tree/reads.hpp"
#include "coord/tree/session_table.hpp"
#include "coord/tree/snapshot_reader.hpp"
#include "coord/tree/snapshot_writer.hpp"
#include "coord/tree/transaction.hpp"

#include <cassert>
#include <iterator>
#include <utility>

namespace coord {

struct StateMachine::State {
    SessionTable sessions;
    DataTree tree{sessions};
    Zxid last_zxid{0};
    OriginTable origins;
    // Of the current entry.
    std::uint64_t member = 0;
    std::uint64_t term = 0;
    std::int32_t version = FormatVersions().oldest;
    ListingCache listings;

    [[nodiscard]] Errc admit(const Command& command) const;
    Errc apply_session(const Command& command, Transaction& transaction, Outcome& outcome);
    void close_all(Outcome& outcome);
};

// Checks that the entry's server may execute this command for the session. The operation itself
// checks that the session is open.
Errc StateMachine::State::admit(const Command& command) const {
    const auto* session = sessions.find(command.session);
    switch (command.op) {
        case OpCode::create_session:
        case OpCode::attach_session:
        case OpCode::publish_members:
        case OpCode::reset_sessions:
        case OpCode::delete_container: return Errc::ok;
        case OpCode::expire_session: {
            const bool is_valid =
                session != nullptr && session->owner == command.owner && command.term == term;
            return is_valid ? Errc::ok : Errc::session_moved;
        }
        default:
            return session == nullptr || session->owner == member ? Errc::ok : Errc::session_moved;
    }
}

Errc StateMachine::State::apply_session(const Command& command,
                                        Transaction& transaction,
                                        Outcome& outcome) {
    const std::chrono::milliseconds timeout{command.timeout_ms};
    if (command.op == OpCode::create_session) {
        const bool is_free = sessions.find(command.session) == nullptr;
        const bool opened =
            is_free && sessions.open(command.session, timeout, command.password_hash, member);
        return opened ? Errc::ok : Errc::bad_arguments;
    }
    if (command.op == OpCode::attach_session) {
        const bool attached =
            sessions.attach(command.session, timeout, command.password_hash, member);
        if (attached && version >= sealing_format) sessions.seal_password(command.session);
        return attached ? Errc::ok : Errc::session_expired;
    }
    const auto error = transaction.remove_ephemerals();
    if (error == Errc::ok) outcome.closed_sessions.push_back(command.session);
    return error;
}

// After a restore from a snapshot, clients may rely on znodes that are gone, and the tree may
// contain znodes that they had removed, such as a released lock. So all sessions end, and their
// clients start again.
void StateMachine::State::close_all(Outcome& outcome) {
    for (const auto& [id, session] : sessions.all()) {
        Command close;
        close.op = OpCode::close_session;
        close.session = id;
        Transaction transaction(tree, sessions, close, outcome.zxid);
        const auto error = apply_session(close, transaction, outcome);
        assert(error == Errc::ok);
        tree.commit();
        auto& events = transaction.events();
        std::move(events.begin(), events.end(), std::back_inserter(outcome.events));
    }
    for (const auto id : outcome.closed_sessions) sessions.close(id);
}

StateMachine::StateMachine() : state_(std::make_unique<State>()) {
    state_->tree.create_system_znodes();
}

StateMachine::~StateMachine() = default;
StateMachine::StateMachine(StateMachine&&) noexcept = default;
StateMachine& StateMachine::operator=(StateMachine&&) noexcept = default;

bool StateMachine::begin(const Origin& origin, std::uint64_t term, std::int32_t version) {
    if (!state_->origins.accept(origin)) return false;
    state_->version = version;
    state_->member = origin.member;
    state_->term = term;
    return true;
}

Outcome StateMachine::apply(const Command& command) {
    auto& sessions = state_->sessions;
    auto& tree = state_->tree;
    auto& last_zxid = state_->last_zxid;
    const auto step = command.op == OpCode::reset_sessions ? zxid_jump : 1;
    last_zxid = Zxid{static_cast<std::int64_t>(last_zxid) + step};
    Outcome outcome;
    outcome.zxid = last_zxid;
    outcome.error = state_->admit(command);
    if (outcome.error != Errc::ok) return outcome;
    if (command.op == OpCode::reset_sessions) {
        state_->close_all(outcome);
        return outcome;
    }
    Transaction transaction(tree, sessions, command, last_zxid);
    switch (command.op) {
        case OpCode::create_session:
        case OpCode::attach_session:
        case OpCode::expire_session:
        case OpCode::close_session:
            outcome.error = state_->apply_session(command, transaction, outcome);
            break;
        case OpCode::multi:
            outcome.error = apply_multi(tree, transaction, command.body, outcome.body);
            break;
        default: {
            Encoder reply(outcome.body);
            outcome.error = transaction.apply(command.op, command.body, reply);
        }
    }
    tree.commit();
    for (const auto id : outcome.closed_sessions) sessions.close(id);
    outcome.events = std::move(transaction.events());
    outcome.quota_excesses = std::move(transaction.quota_excesses());
    return outcome;
}

ReadOutcome StateMachine::read(OpCode op,
                               std::string_view body,
                               SessionId session,
                               const std::vector<Id>& ids,
                               const ReadLimits& limits) const {
    return Reads({state_->tree, state_->sessions, state_->listings}, session, ids, limits)
        .read(op, body);
}

CatchUp StateMachine::catch_up(const SetWatchesRequest& request) const {
    return coord::catch_up(state_->tree, request);
}

bool StateMachine::may_receive(const Event& event, const std::vector<Id>& ids) {
    return event.acl == nullptr || permits(*event.acl, perm::read, ids);
}

std::uint64_t StateMachine::last_run_of(std::uint64_t member) const {
    return state_->origins.last_run_of(member);
}

Zxid StateMachine::last_zxid() const { return state_->last_zxid; }

std::string_view StateMachine::members() const {
    const auto& znodes = state_->tree.znodes();
    return znodes[znodes.find(members_path)].data().value_or("");
}

std::optional<ZnodeView> StateMachine::find_znode(std::string_view path) const {
    const auto& tree = state_->tree;
    const auto id = tree.znodes().find(path);
    if (id == NodeId::none) return std::nullopt;
    return ZnodeView{tree.znodes()[id].data().value_or(""), tree.stat(id)};
}

std::optional<SessionView> StateMachine::find_session(SessionId id) const {
    const auto* session = state_->sessions.find(id);
    if (session == nullptr) return std::nullopt;
    return SessionView{id, session->timeout, session->password_hash, session->owner};
}

std::vector<SessionView> StateMachine::sessions() const {
    std::vector<SessionView> views;
    views.reserve(state_->sessions.all().size());
    for (const auto& [id, session] : state_->sessions.all()) {
        views.push_back({id, session.timeout, session.password_hash, session.owner});
    }
    return views;
}

std::map<std::uint64_t, std::size_t> StateMachine::count_sessions(std::string_view below) const {
    const auto prefix = std::string(below) + "/";
    std::map<std::uint64_t, std::size_t> counts;
    for (const auto& [id, session] : state_->sessions.all()) {
        const auto first = session.ephemerals.lower_bound(prefix);
        if (first != session.ephemerals.end() && first->starts_with(prefix))
            ++counts[session.owner];
    }
    return counts;
}

std::vector<std::string> StateMachine::due_for_removal(std::int64_t now_ms,
                                                       std::size_t limit) const {
    std::vector<std::string> paths;
    const auto& tree = state_->tree;
    for (const auto id : tree.expiring()) {
        if (paths.size() >= limit) break;
        if (is_due(tree.znodes(), id, now_ms)) paths.push_back(tree.znodes().path_of(id));
    }
    return paths;
}

std::size_t StateMachine::znode_count() const { return state_->tree.znodes().size(); }
std::size_t StateMachine::ephemeral_count() const { return state_->sessions.ephemeral_count(); }
std::size_t StateMachine::data_bytes() const { return state_->tree.data_bytes(); }

std::size_t StateMachine::bytes_of(std::string_view path) const {
    const auto& znodes = state_->tree.znodes();
    const auto id = znodes.find(path);
    return id == NodeId::none ? 0 : state_->tree.bytes_of(id);
}

std::vector<QuotaView> StateMachine::quotas(std::size_t max) const {
    return Quota::all(state_->tree, max);
}

std::vector<std::pair<SessionId, std::vector<std::string>>> StateMachine::ephemerals() const {
    std::vector<std::pair<SessionId, std::vector<std::string>>> all;
    for (const auto& [id, session] : state_->sessions.all()) {
        if (session.ephemerals.empty()) continue;
        all.emplace_back(id, std::vector(session.ephemerals.begin(), session.ephemerals.end()));
    }
    return all;
}

std::map<std::string, StateMachine::Extent> StateMachine::extents() const {
    std::map<std::string, Extent> found;
    const auto& znodes = state_->tree.znodes();
    Extent* extent = nullptr;
    auto id = znodes.next_below(ZnodeStore::root, ZnodeStore::root);
    for (; id != NodeId::none; id = znodes.next_below(ZnodeStore::root, id)) {
        if (znodes[id].parent == ZnodeStore::root) extent = &found[znodes.path_of(id)];
        ++extent->znodes;
        extent->bytes +=
            znodes.path_size(id) + static_cast<std::uint64_t>(std::max(znodes[id].data_size, 0));
    }
    return found;
}

std::function<bool(std::string& out, std::size_t znodes)> StateMachine::cut_snapshot() {
    auto& [sessions, tree, last_zxid, origins, member, term, version, listings] = *state_;
    const auto count = tree.znodes().size();
    auto writer =
        std::make_shared<SnapshotWriter>(tree.cut(last_zxid), sessions, origins, last_zxid, count);
    return [writer](std::string& out, std::size_t znodes) { return writer->write(out, znodes); };
}

Result<StateMachine> StateMachine::restore(const std::function<bool(std::string& chunk)>& next,
                                           FormatVersions versions) {
    StateMachine restored;
    restored.state_ = std::make_unique<State>();
    auto& [sessions, tree, last_zxid, origins, member, term, version, listings] = *restored.state_;
    const auto last = SnapshotReader(tree, sessions, origins, versions).read(next);
    if (!last) return last.error();
    last_zxid = last.value();
    return restored;
}

}  // namespace coord
