// Answers requests from the local replica, without the log.
#include "coord/proto/error.hpp"
#include "coord/server/credentials.hpp"
#include "coord/server/request_processor.hpp"

#include <cassert>

namespace coord {
namespace {

// The watcher types of checkWatches and removeWatches. Other numbers are malformed.
bool is_watcher_type(std::int32_t type) {
    return type >= static_cast<std::int32_t>(WatcherType::children) &&
           type <= static_cast<std::int32_t>(WatcherType::persistent_recursive);
}

constexpr std::size_t missed_page_bytes = std::size_t{256} << 10U;

bool is_watch_mode(std::int32_t mode) {
    return mode == static_cast<std::int32_t>(WatchMode::persistent) ||
           mode == static_cast<std::int32_t>(WatchMode::persistent_recursive);
}

WatchTable::Load load_of(const CatchUp& found) {
    WatchTable::Load load;
    const auto add = [&](std::string_view path) {
        ++load.paths;
        load.bytes += path.size();
    };
    for (const auto& watch : found.watches) add(watch.path);
    for (const auto& path : found.persistent) add(path);
    for (const auto& path : found.persistent_recursive) add(path);
    return load;
}

}  // namespace

void RequestProcessor::answer(Conversation& to, const Request& request, std::string_view body) {
    const auto zxid = state_.last_zxid();
    switch (request.op) {
        case OpCode::ping: answer_ping(to, request); break;
        case OpCode::sync: {
            Decoder in(body);
            in.nullable_ustring();
            // The reply repeats the path of the request, which need not exist.
            body.remove_suffix(in.rest().size());
            reply(to, request, zxid, in.failed() ? Errc::marshalling_error : Errc::ok, body);
            break;
        }
        case OpCode::auth: reply(to, request, Zxid{0}, request.verdict); break;
        // Java's client reads this null token before it looks at the error.
        case OpCode::sasl:
            reply(to, request, Zxid{0}, request.verdict, std::string_view("\xff\xff\xff\xff", 4));
            break;
        case OpCode::set_watches:
        case OpCode::set_watches2: answer_set_watches(to, request, body); break;
        case OpCode::add_watch: answer_add_watch(to, request, body); break;
        case OpCode::check_watches:
        case OpCode::remove_watches: answer_watch_query(to, request, body); break;
        case OpCode::who_am_i: answer_who_am_i(to, request); break;
        default:
            if (request.verdict == Errc::unimplemented) {
                reply(to, request, Zxid{-1}, request.verdict);
            } else if (request.verdict != Errc::ok) {
                reply(to, request, zxid, request.verdict);
            } else if (request.op == OpCode::follow) {
                answer_follow(to, request, body);
            } else {
                answer_read(to, request, body);
            }
    }
    if (to.input_closed && to.requests.empty()) end(to);
}

void RequestProcessor::answer_read(Conversation& to,
                                   const Request& request,
                                   std::string_view body) {
    const auto& who = to.command;
    const ReadLimits limits{options_.reply_children_max, options_.reply_bytes_max};
    auto outcome = state_.read(request.op, body, who.session, who.ids, limits);
    if (outcome.watch) {
        if (may_watch_more(to, {1, outcome.watch->path.size()})) {
            watches_.watch(&to, outcome.watch->path, outcome.watch->table);
        } else {
            outcome.error = Errc::throttled_op;
        }
    }
    if (outcome.error == Errc::throttled_op && !outcome.watch) counters_.reads_refused.add();
    reply(to, request, state_.last_zxid(), outcome.error, outcome.body);
}

// The request is then refused with ThrottledOp, the code for a temporary refusal. ZooKeeper has no
// such limits.
bool RequestProcessor::may_watch_more(Conversation& conversation, WatchTable::Load more) {
    const auto watched = watches_.load_of(&conversation);
    const auto followed = feeds_.load_of(conversation);
    const WatchTable::Load has{watched.paths + followed.paths, watched.bytes + followed.bytes};
    if (has.paths + more.paths > options_.watches_per_connection_max) {
        counters_.watches_refused_connection.add();
    } else if (has.bytes + more.bytes > options_.watch_bytes_per_connection_max) {
        counters_.watches_refused_bytes.add();
    } else if (watch_count() + more.paths > options_.watches_max) {
        counters_.watches_refused_total.add();
    } else {
        return true;
    }
    return false;
}

void RequestProcessor::answer_set_watches(Conversation& to,
                                          const Request& request,
                                          std::string_view body) {
    Decoder in(body);
    auto wanted = SetWatchesRequest::decode(in, request.op);
    const auto is_hidden = [&](std::string_view path) { return !may_receive(to, path); };
    for (auto* const paths : {&wanted.data, &wanted.exist, &wanted.child})
        std::erase_if(*paths, is_hidden);
    const auto zxid = state_.last_zxid();
    if (in.failed()) {
        reply(to, request, zxid, Errc::marshalling_error);
        return;
    }
    const auto found = state_.catch_up(wanted);
    if (!may_watch_more(to, load_of(found))) {
        reply(to, request, zxid, Errc::throttled_op);
        return;
    }
    for (const auto& [path, table] : found.watches) watches_.watch(&to, path, table);
    for (const auto& path : found.persistent) watches_.watch(&to, path, WatchMode::persistent);
    for (const auto& path : found.persistent_recursive) {
        watches_.watch(&to, path, WatchMode::persistent_recursive);
    }
    for (const auto& event : found.events) {
        auto& bytes = out_of(to);
        const auto frame = begin_frame(bytes);
        Encoder out(bytes);
        encode(out, ReplyHeader{notification_xid, Zxid{-1}, 0});
        encode(out, event);
        end_frame(bytes, frame);
        ++to.figures.sent;
        counters_.notifications.add();
    }
    reply(to, request, zxid, Errc::ok);
}

void RequestProcessor::answer_add_watch(Conversation& to,
                                        const Request& request,
                                        std::string_view body) {
    Decoder in(body);
    const auto [path, mode, seen] = WatchRequest::decode(in);
    const auto zxid = state_.last_zxid();
    if (in.failed() || !is_watch_mode(mode)) {
        reply(to, request, zxid, Errc::marshalling_error);
        return;
    }
    if (!may_watch_more(to, {1, path.size()})) {
        reply(to, request, zxid, Errc::throttled_op);
        return;
    }
    watches_.watch(&to, path, static_cast<WatchMode>(mode));
    std::string response(4, '\0');  // ErrorResponse{0}.
    if (seen) append_missed(to, {path}, *seen, response);
    reply(to, request, zxid, Errc::ok, response);
}

void RequestProcessor::append_missed(const Conversation& to,
                                     const ChangeLog::Selection& selection,
                                     Zxid seen,
                                     std::string& response) {
    auto missed = seen > state_.last_zxid()
                      ? std::nullopt
                      : changes_.after(seen, selection, to.command.ids, missed_page_bytes);
    (missed ? counters_.resumed : counters_.resumed_late).add();
    if (!missed) return;
    std::erase_if(missed->changes,
                  [&](const WatcherEvent& change) { return !may_receive(to, change.path); });
    Encoder out(response);
    missed->encode(out);
}

void RequestProcessor::answer_watch_query(Conversation& to,
                                          const Request& request,
                                          std::string_view body) {
    Decoder in(body);
    const auto [path, type, seen] = WatchRequest::decode(in);
    const auto zxid = state_.last_zxid();
    if (in.failed() || !is_watcher_type(type)) {
        reply(to, request, zxid, Errc::marshalling_error);
        return;
    }
    const auto watcher_type = static_cast<WatcherType>(type);
    const bool found = request.op == OpCode::remove_watches
                           ? watches_.remove(&to, path, watcher_type)
                           : watches_.has(&to, path, watcher_type);
    reply(to, request, zxid, found ? Errc::ok : Errc::no_watcher);
}

void RequestProcessor::answer_who_am_i(Conversation& to, const Request& request) {
    std::string body;
    Encoder out(body);
    encode_who_am_i(out, to.command.ids);
    reply(to, request, state_.last_zxid(), Errc::ok, body);
}

}  // namespace coord
