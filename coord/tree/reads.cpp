#include "coord/tree/reads.hpp"

#include "coord/proto/error.hpp"
#include "coord/proto/feed.hpp"
#include "coord/tree/acl.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace coord {
namespace {

constexpr std::size_t stat_bytes = 68;

ReadOutcome failure(Errc error) { return {error, {}, {}}; }

std::optional<WatchToSet> watch_if(bool asked, std::string_view path, WatchTableKind table) {
    if (!asked) return std::nullopt;
    return WatchToSet{std::string(path), table};
}

bool is_blank(std::string_view text) {
    return text.find_first_not_of(" \t\r\n") == std::string_view::npos;
}

// Reads also accept "" as the root.
NodeId find(const ZnodeStore& znodes, std::string_view path) {
    return znodes.find(path.empty() ? "/" : path);
}

}  // namespace

ReadOutcome Reads::read(OpCode op, std::string_view body) const {
    Decoder in(body);
    switch (op) {
        case OpCode::exists:
        case OpCode::get_data:
        case OpCode::get_children:
        case OpCode::get_children2: {
            const auto request = ReadRequest::decode(in);
            if (in.failed()) return failure(Errc::marshalling_error);
            if (op == OpCode::exists) return exists(request);
            if (op == OpCode::get_data) return get_data(request);
            return get_children(request, op == OpCode::get_children2);
        }
        case OpCode::get_acl:
        case OpCode::get_all_children_number: {
            const auto path = in.ustring();
            if (in.failed()) return failure(Errc::marshalling_error);
            return op == OpCode::get_acl ? get_acl(path) : count_descendants(path);
        }
        case OpCode::get_ephemerals: {
            const auto prefix = in.nullable_ustring();
            if (in.failed()) return failure(Errc::marshalling_error);
            return get_ephemerals(prefix.value_or(std::string_view()));
        }
        case OpCode::follow: return list_page(body);
        case OpCode::multi_read: return multi_read(body);
        default: return failure(Errc::unimplemented);
    }
}

Errc Reads::readable(NodeId id, std::int32_t perms) const {
    if (id == NodeId::none) return Errc::no_node;
    return may(perms, id) ? Errc::ok : Errc::no_auth;
}

ReadOutcome Reads::exists(const ReadRequest& request) const {
    if (request.path.find('\0') != std::string_view::npos) return failure(Errc::bad_arguments);
    const auto id = find(tree_.znodes(), request.path);
    ReadOutcome outcome;
    outcome.error = readable(id, perm::read);
    if (outcome.error == Errc::no_auth) return outcome;
    outcome.watch = watch_if(request.watch, request.path, WatchTableKind::data);
    if (outcome.error == Errc::ok) Encoder(outcome.body).stat(tree_.stat(id));
    return outcome;
}

ReadOutcome Reads::get_data(const ReadRequest& request) const {
    const auto id = find(tree_.znodes(), request.path);
    if (const auto error = readable(id, perm::read); error != Errc::ok) return failure(error);
    ReadOutcome outcome;
    const auto data = tree_.znodes()[id].data();
    constexpr std::size_t fixed_bytes = sizeof(std::int32_t) + stat_bytes;
    outcome.body.reserve(fixed_bytes + (data ? data->size() : 0));
    Encoder out(outcome.body);
    out.buffer(data);
    out.stat(tree_.stat(id));
    outcome.watch = watch_if(request.watch, request.path, WatchTableKind::data);
    return outcome;
}

ReadOutcome Reads::get_children(const ReadRequest& request, bool with_stat) const {
    const auto id = find(tree_.znodes(), request.path);
    if (const auto error = readable(id, perm::read); error != Errc::ok) return failure(error);
    const auto& znodes = tree_.znodes();
    const auto branch = znodes.branch(id);
    const auto count = static_cast<std::size_t>(branch.num_children);
    const auto bytes = sizeof(std::int32_t) * (1 + count) + branch.name_bytes;
    if (count > limits_.children_max || bytes > limits_.bytes_max) {
        return failure(Errc::throttled_op);
    }
    ReadOutcome outcome;
    outcome.body.reserve(bytes + stat_bytes);
    listings_.append(outcome.body, znodes, id);
    if (with_stat) Encoder(outcome.body).stat(tree_.stat(id));
    outcome.watch = watch_if(request.watch, request.path, WatchTableKind::child);
    return outcome;
}

// The children are linked in the order of their creation, so each page passes over all of them.
ReadOutcome Reads::list_page(std::string_view body) const {
    Decoder in(body);
    const auto request = FollowRequest::decode(in);
    if (in.failed()) return failure(Errc::marshalling_error);
    const auto id = find(tree_.znodes(), request.root);
    if (const auto error = readable(id, perm::read); error != Errc::ok) return failure(error);
    std::vector<std::string_view> names;
    tree_.znodes().each_child(id, [&](const Znode& child) {
        if (child.name().starts_with(request.prefix) && child.name() > request.after)
            names.push_back(child.name());
    });
    const auto end =
        names.begin() + static_cast<std::ptrdiff_t>(std::min(names.size(), PageOfNames::names_max));
    std::nth_element(names.begin(), end, names.end());
    std::sort(names.begin(), end);
    PageOfNames page;
    std::size_t bytes = 0;
    for (auto name = names.begin(); name != end && bytes < PageOfNames::bytes_max; ++name)
        bytes += page.names.emplace_back(*name).size();
    page.is_last = page.names.size() == names.size();
    ReadOutcome outcome;
    Encoder out(outcome.body);
    page.encode(out);
    return outcome;
}

ReadOutcome Reads::get_acl(std::string_view path) const {
    const auto id = find(tree_.znodes(), path);
    const auto error = readable(id, perm::read | perm::admin);
    if (error != Errc::ok) return failure(error);
    ReadOutcome outcome;
    Encoder out(outcome.body);
    out.acl(may(perm::admin, id) ? tree_.acl(id) : masked_acl(tree_.acl(id)));
    out.stat(tree_.stat(id));
    return outcome;
}

ReadOutcome Reads::count_descendants(std::string_view path) const {
    const auto id = find(tree_.znodes(), path);
    if (const auto error = readable(id, perm::read); error != Errc::ok) return failure(error);
    ReadOutcome outcome;
    Encoder(outcome.body).int32(tree_.znodes().branch(id).descendants);
    return outcome;
}

ReadOutcome Reads::get_ephemerals(std::string_view prefix) const {
    if (is_blank(prefix)) prefix = "/";
    ReadOutcome outcome;
    std::vector<std::string> found;
    std::size_t bytes = 0;
    if (const auto* session = sessions_.find(session_); session != nullptr) {
        const auto& paths = session->ephemerals;
        for (auto path = paths.lower_bound(prefix); path != paths.end(); ++path) {
            if (!path->starts_with(prefix)) break;
            bytes += sizeof(std::int32_t) + path->size();
            const bool is_too_much =
                bytes > limits_.bytes_max || found.size() >= limits_.children_max;
            if (is_too_much) return failure(Errc::throttled_op);
            found.push_back(*path);
        }
    }
    Encoder(outcome.body).strings(found);
    return outcome;
}

ReadOutcome Reads::multi_read(std::string_view body) const {
    Decoder in(body);
    ReadOutcome outcome;
    Encoder out(outcome.body);
    for (;;) {
        const auto header = MultiHeader::decode(in);
        if (in.failed()) return failure(Errc::marshalling_error);
        if (header.done) break;
        const bool is_data = header.op == OpCode::get_data;
        if (!is_data && header.op != OpCode::get_children) {
            return failure(Errc::marshalling_error);
        }
        auto request = ReadRequest::decode(in);
        if (in.failed()) return failure(Errc::marshalling_error);
        request.watch = false;  // multi_read sets no watches
        const auto result = is_data ? get_data(request) : get_children(request, false);
        if (result.error == Errc::throttled_op) return failure(result.error);
        if (result.error == Errc::ok) {
            MultiHeader{header.op, false, 0}.encode(out);
            outcome.body += result.body;
        } else {
            const auto code = static_cast<std::int32_t>(result.error);
            MultiHeader{OpCode::error, false, code}.encode(out);
            out.int32(code);
        }
        // A small request can read many large znodes.
        if (outcome.body.size() > limits_.bytes_max) return failure(Errc::throttled_op);
    }
    MultiHeader{}.encode(out);
    return outcome;
}

CatchUp catch_up(const DataTree& tree, const SetWatchesRequest& request) {
    const auto& znodes = tree.znodes();
    CatchUp caught;
    const auto tell = [&](EventType type, std::string_view path) {
        caught.events.push_back({type, KeeperState::sync_connected, std::string(path)});
    };
    const auto watch = [&](WatchTableKind table, std::string_view path) {
        caught.watches.push_back({std::string(path), table});
    };
    for (const auto path : request.data) {
        const auto id = find(znodes, path);
        if (id == NodeId::none) {
            tell(EventType::node_deleted, path);
        } else if (znodes[id].mzxid > request.relative_zxid) {
            tell(EventType::node_data_changed, path);
        } else {
            watch(WatchTableKind::data, path);
        }
    }
    for (const auto path : request.exist) {
        if (find(znodes, path) != NodeId::none) {
            tell(EventType::node_created, path);
        } else {
            watch(WatchTableKind::data, path);
        }
    }
    for (const auto path : request.child) {
        const auto id = find(znodes, path);
        if (id == NodeId::none) {
            tell(EventType::node_deleted, path);
        } else if (znodes.branch(id).pzxid > request.relative_zxid) {
            tell(EventType::node_children_changed, path);
        } else {
            watch(WatchTableKind::child, path);
        }
    }
    caught.persistent.assign(request.persistent.begin(), request.persistent.end());
    caught.persistent_recursive.assign(request.persistent_recursive.begin(),
                                       request.persistent_recursive.end());
    return caught;
}

}  // namespace coord
