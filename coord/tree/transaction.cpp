#include "coord/tree/transaction.hpp"

#include "coord/proto/path.hpp"
#include "coord/tree/acl.hpp"

#include <array>
#include <cassert>
#include <cstdio>
#include <iterator>
#include <optional>
#include <utility>

namespace coord {
namespace {

constexpr std::int64_t container_never_used_ms = 300'000;  // znode.container.maxNeverUsedIntervalMs

bool is_system_path(std::string_view path) {
    return path == "/" || path == "/zookeeper" || path == "/zookeeper/quota" ||
           path == members_path;
}

// ZooKeeper checks this before it looks up the parent.
bool has_parent(std::string_view path) {
    return path.find('/') != std::string_view::npos && path.find('\0') == std::string_view::npos;
}

bool is_ttl(CreateMode mode) {
    return mode == CreateMode::persistent_ttl || mode == CreateMode::persistent_sequential_ttl;
}

// Returns nullopt if the flags are invalid or do not match the operation.
std::optional<CreateMode> mode_of(OpCode op, const CreateRequest& request) {
    if (request.flags < 0 ||
        request.flags > static_cast<std::int32_t>(CreateMode::persistent_sequential_ttl)) {
        return std::nullopt;
    }
    const CreateMode mode{request.flags};
    if (is_ttl(mode) != (op == OpCode::create_ttl)) return std::nullopt;
    const bool has_ttl = request.ttl_ms > 0 && request.ttl_ms <= ttl_ms_max;
    if (is_ttl(mode) && !has_ttl) return std::nullopt;
    return mode;
}

// Only the operation makes a znode a container: a plain create ignores the container flag.
std::int64_t owner_of(OpCode op, CreateMode mode, std::int64_t ttl_ms, SessionId session) {
    if (op == OpCode::create_container) return static_cast<std::int64_t>(container_owner);
    if (is_ttl(mode)) return ttl_owner(ttl_ms);
    return is_ephemeral(mode) ? static_cast<std::int64_t>(session) : 0;
}

std::string with_sequence(std::string_view path, std::int32_t sequence) {
    std::array<char, 16> digits{};
    const auto size = std::snprintf(digits.data(), digits.size(), "%010d", sequence);
    assert(size >= 10);
    return std::string(path).append(digits.data(), static_cast<std::size_t>(size));
}

bool is_version(std::int32_t expected, std::int32_t version) {
    return expected == -1 || expected == version;
}

// Clients cannot change the membership. ZooKeeper's default is the same, and it also counts as a
// write there.
// Source: ZooKeeper 3.8, reconfigEnabled=false.
Errc refuse_reconfig(std::string_view body) {
    Decoder in(body);
    for (int i = 0; i < 3; ++i) in.nullable_ustring();  // joining, leaving, new members
    in.int64();                                         // the configuration version it expects
    return in.failed() ? Errc::marshalling_error : Errc::reconfig_disabled;
}

template <class Request>
std::optional<Request> request_in(std::string_view body) {
    Decoder in(body);
    auto request = Request::decode(in);
    if (in.failed()) return std::nullopt;
    return request;
}

}  // namespace

bool is_due(const ZnodeStore& znodes, NodeId id, std::int64_t now_ms) {
    const auto& node = znodes[id];
    const auto branch = znodes.branch(id);
    const auto kind = owner_kind(node.owner);
    if (branch.num_children > 0) return false;
    // Another server's clock may have set mtime to any value, so avoid overflow.
    const auto age = static_cast<std::int64_t>(static_cast<std::uint64_t>(now_ms) -
                                               static_cast<std::uint64_t>(node.mtime));
    if (kind == OwnerKind::ttl) return age > owner_ttl_ms(node.owner);
    if (kind != OwnerKind::container) return false;
    return branch.creates != 0 || age > container_never_used_ms;
}

Errc Transaction::apply(OpCode op, std::string_view body, Encoder& reply) {
    switch (op) {
        case OpCode::create:
        case OpCode::create2:
        case OpCode::create_container:
        case OpCode::create_ttl: {
            Decoder in(body);
            const auto request = CreateRequest::decode(in, op);
            return in.failed() ? Errc::marshalling_error : create(op, request, reply);
        }
        case OpCode::remove: {
            const auto request = request_in<RemoveRequest>(body);
            return request ? remove(*request) : Errc::marshalling_error;
        }
        case OpCode::set_data: {
            const auto request = request_in<SetDataRequest>(body);
            return request ? set_data(*request, reply) : Errc::marshalling_error;
        }
        case OpCode::set_acl: {
            const auto request = request_in<SetAclRequest>(body);
            return request ? set_acl(*request, reply) : Errc::marshalling_error;
        }
        case OpCode::delete_container: {
            Decoder in(body);
            const auto path = in.ustring();
            return in.failed() ? Errc::marshalling_error : remove_expired(path);
        }
        case OpCode::publish_members: publish_members(body); return Errc::ok;
        case OpCode::reconfig: return refuse_reconfig(body);
        default: return Errc::unimplemented;
    }
}

void Transaction::publish_members(std::string_view lines) {
    const auto id = tree_.znodes().find(members_path);
    assert(id != NodeId::none);  // It cannot be removed, and every snapshot has it.
    tree_.set_data(id, lines, zxid_, command_.time_ms);
    add_event({EventType::node_data_changed, std::string(members_path), true, false}, id);
}

Errc Transaction::create(OpCode op, const CreateRequest& request, Encoder& reply) {
    const auto mode = mode_of(op, request);
    if (!mode) return Errc::bad_arguments;
    if (!has_session()) return Errc::session_expired;
    if (!has_parent(request.path)) return Errc::bad_arguments;
    const bool is_open = request.acl == open_acl_unsafe;  // nearly always
    auto acl = is_open ? Result<AclList>(AclList()) : normalise_acl(request.acl, command_.ids);
    if (!acl) return Errc::invalid_acl;

    const auto& znodes = tree_.znodes();
    const auto parent = znodes.find(parent_path(request.path));
    if (parent == NodeId::none) return Errc::no_node;
    if (!may(perm::create, parent)) return Errc::no_auth;
    std::string sequenced;
    auto path = request.path;
    if (is_sequential(*mode)) {
        path = sequenced = with_sequence(path, znodes.branch(parent).creates);
    }
    if (!is_valid_path(path)) return Errc::bad_arguments;
    if (znodes.find(path) != NodeId::none) return Errc::node_exists;
    if (owner_kind(znodes[parent].owner) == OwnerKind::session) {
        return Errc::no_children_for_ephemerals;
    }
    const auto refused = check_quota(path, {1, size_of(request.data)});
    if (refused != Errc::ok) return refused;

    const auto owner = owner_of(op, *mode, request.ttl_ms, command_.session);
    const auto id =
        tree_.create({parent, path, request.data, owner, is_open ? open_acl_unsafe : acl.value()},
                     zxid_,
                     command_.time_ms);
    reply.ustring(path);
    if (op != OpCode::create) reply.stat(tree_.stat(id));
    quota_.count_created(path, request.data);
    add_event({EventType::node_created, std::string(path), true, false}, id);
    add_event({EventType::node_children_changed, std::string(parent_path(path)), false, true},
              parent);
    return Errc::ok;
}

Errc Transaction::remove(const RemoveRequest& request) {
    if (!has_session()) return Errc::session_expired;
    if (!has_parent(request.path) || is_system_path(request.path)) return Errc::bad_arguments;
    const auto& znodes = tree_.znodes();
    const auto parent = znodes.find(parent_path(request.path));
    if (parent == NodeId::none) return Errc::no_node;
    if (!may(perm::remove, parent)) return Errc::no_auth;
    const auto id = znodes.find(request.path);
    if (id == NodeId::none) return Errc::no_node;
    if (is_protected(id) || (command_.guards_removal && !may(perm::write, id)))
        return Errc::no_auth;
    if (!is_version(request.version, znodes[id].version)) return Errc::bad_version;
    if (znodes.branch(id).num_children > 0) return Errc::not_empty;
    remove(id, request.path);
    return Errc::ok;
}

bool Transaction::is_protected(NodeId id) const {
    const auto owner = tree_.znodes()[id].owner;
    return command_.spares_ephemerals && owner_kind(owner) == OwnerKind::session &&
           SessionId{owner} != command_.session;
}

void Transaction::remove(NodeId id, std::string_view path) {
    const auto above = std::string(parent_path(path));
    add_event({EventType::node_deleted, std::string(path), true, true}, id);
    add_event({EventType::node_children_changed, above, false, true}, tree_.znodes().find(above));
    const auto bytes = size_of(tree_.znodes()[id].data());
    tree_.remove(id, zxid_);
    quota_.count(path, {-1, -bytes});
}

Errc Transaction::check_quota(std::string_view path, Usage change) {
    auto found = quota_.excesses(path, change);
    if (found.empty()) return Errc::ok;
    const bool is_refused = command_.enforces_quota && found.back().is_hard;
    std::move(found.begin(), found.end(), std::back_inserter(excesses_));
    return is_refused ? Errc::quota_exceeded : Errc::ok;
}

void Transaction::add_event(Event event, NodeId id) {
    if (const auto acl = tree_.znodes()[id].acl; acl != AclId::open) {
        auto& copy = event_acls_[acl];
        if (!copy) copy = std::make_shared<const AclList>(tree_.acl(id));
        event.acl = copy;
    }
    events_.push_back(std::move(event));
}

Errc Transaction::set_data(const SetDataRequest& request, Encoder& reply) {
    if (!has_session()) return Errc::session_expired;
    if (!is_valid_path(request.path)) return Errc::bad_arguments;
    const auto id = tree_.znodes().find(request.path);
    if (id == NodeId::none) return Errc::no_node;
    if (!may(perm::write, id) || is_protected(id)) return Errc::no_auth;
    const auto more = size_of(request.data) - size_of(tree_.znodes()[id].data());
    const auto refused = check_quota(request.path, {0, more});
    if (refused != Errc::ok) return refused;
    if (!is_version(request.version, tree_.znodes()[id].version)) return Errc::bad_version;
    tree_.set_data(id, request.data, zxid_, command_.time_ms);
    reply.stat(tree_.stat(id));
    quota_.count(request.path, {0, more});
    add_event({EventType::node_data_changed, std::string(request.path), true, false}, id);
    return Errc::ok;
}

Errc Transaction::set_acl(const SetAclRequest& request, Encoder& reply) {
    if (!has_session()) return Errc::session_expired;
    if (!is_valid_path(request.path)) return Errc::bad_arguments;
    const auto acl = normalise_acl(request.acl, command_.ids);
    if (!acl) return Errc::invalid_acl;
    const auto id = tree_.znodes().find(request.path);
    if (id == NodeId::none) return Errc::no_node;
    if (!may(perm::admin, id) || is_protected(id)) return Errc::no_auth;
    if (!is_version(request.version, tree_.znodes()[id].aversion)) return Errc::bad_version;
    tree_.set_acl(id, acl.value());
    reply.stat(tree_.stat(id));
    return Errc::ok;
}

Errc Transaction::check(const RemoveRequest& request) {
    if (!has_session()) return Errc::session_expired;
    if (!is_valid_path(request.path)) return Errc::bad_arguments;
    const auto id = tree_.znodes().find(request.path);
    if (id == NodeId::none) return Errc::no_node;
    if (!may(perm::read, id)) return Errc::no_auth;
    return is_version(request.version, tree_.znodes()[id].version) ? Errc::ok : Errc::bad_version;
}

Errc Transaction::remove_expired(std::string_view path) {
    if (!has_parent(path) || is_system_path(path)) return Errc::bad_arguments;
    const auto id = tree_.znodes().find(path);
    if (id == NodeId::none) return Errc::no_node;
    if (tree_.znodes().branch(id).num_children > 0) return Errc::not_empty;
    // Since the proposal, the znode may have been written to or replaced.
    if (!is_due(tree_.znodes(), id, command_.time_ms)) return Errc::bad_version;
    remove(id, path);
    return Errc::ok;
}

Errc Transaction::remove_ephemerals() {
    const auto* session = sessions_.find(command_.session);
    if (session == nullptr) return Errc::session_expired;
    for (const auto& path : session->ephemerals) {
        const auto id = tree_.znodes().find(path);
        assert(id != NodeId::none);
        remove(id, path);
    }
    return Errc::ok;
}

}  // namespace coord
