// Opens, changes and resumes the clients' feeds.
#include "coord/proto/error.hpp"
#include "coord/proto/path.hpp"
#include "coord/server/request_processor.hpp"

#include <algorithm>

namespace coord {
namespace {

constexpr std::size_t feeds_per_connection_max = 1000;

bool are_choices(const std::vector<std::string_view>& children, std::size_t depth) {
    return std::ranges::all_of(children, [depth](std::string_view child) {
        return (!child.empty() && child.find('/') == std::string_view::npos) ||
               (depth == 1 && prefix_in(child));
    });
}

WatchTable::Load load_of_children(std::string_view root,
                                  const std::vector<std::string_view>& children) {
    WatchTable::Load load{children.size(), children.size() * (root.size() + 1)};
    for (const auto child : children) load.bytes += child.size();
    return load;
}

}  // namespace

// The fan-out threads check ACLs, but cannot ask for a client's rights. So clients with limited
// rights use watches.
bool RequestProcessor::may_have_feeds(const Conversation& who) const {
    if (!feeds_.is_offered()) return false;
    return !who.rights || who.rights({ZnodeUse::Kind::read_all, "/"}).is_allowed;
}

// Such a client comes back, and is offered no feeds.
void RequestProcessor::end_unentitled_followers() {
    for (auto* const follower : feeds_.followers()) {
        if (follower->phase == Phase::open && !may_have_feeds(*follower)) end(*follower);
    }
}

void RequestProcessor::answer_follow(Conversation& to,
                                     const Request& request,
                                     std::string_view body) {
    Decoder in(body);
    const auto wanted = FollowRequest::decode(in);
    std::string response;
    auto error = in.failed() ? Errc::marshalling_error : Errc::ok;
    if (!may_have_feeds(to)) {
        error = Errc::no_auth;
        to.input_closed = true;
    }
    if (error == Errc::ok && wanted.verb == FollowRequest::Verb::list) {
        const auto page = state_.read(OpCode::follow, body, to.command.session, to.command.ids);
        return reply(to, request, state_.last_zxid(), page.error, page.body);
    }
    if (error == Errc::ok) error = follow(to, wanted, response);
    reply(to, request, state_.last_zxid(), error, response);
}

Errc RequestProcessor::follow(Conversation& who,
                              const FollowRequest& request,
                              std::string& response) {
    using Verb = FollowRequest::Verb;
    const auto* const before =
        request.verb == Verb::open ? nullptr : feeds_.find(who, request.feed);
    if (!are_choices(request.children, before == nullptr ? request.depth : before->depth))
        return Errc::bad_arguments;
    if (request.verb == Verb::open || request.verb == Verb::close) feeds_.close(who, request.feed);
    if (request.verb == Verb::close) return Errc::ok;
    if (request.verb == Verb::open) {
        if (const auto error = open_feed(who, request); error != Errc::ok) return error;
    }
    const auto* const feed = feeds_.find(who, request.feed);
    if (feed == nullptr) return Errc::no_watcher;
    if (request.verb == Verb::resume) {
        const auto covers = [&](const Event& event) { return feeds_.covers(*feed, event); };
        append_missed(who, {feed->root, covers}, request.seen, response);
        return Errc::ok;
    }
    if (request.children.empty()) return Errc::ok;
    if (feed->scope == FeedScope::everything) return Errc::bad_arguments;
    if (request.verb == Verb::drop) {
        for (const auto child : request.children) feeds_.drop(who, request.feed, child);
        return Errc::ok;
    }
    if (!may_watch_more(who, load_of_children(feed->root, request.children)))
        return Errc::throttled_op;
    for (const auto child : request.children) feeds_.add(who, request.feed, child);
    return Errc::ok;
}

Errc RequestProcessor::open_feed(Conversation& who, const FollowRequest& request) {
    if (!is_valid_path(request.root)) return Errc::bad_arguments;
    if (feeds_.feed_count(who) >= feeds_per_connection_max) {
        counters_.feeds_refused.add();
        return Errc::throttled_op;
    }
    const std::size_t topics = request.scope == FeedScope::chosen_and_names ? 2 : 1;
    if (!may_watch_more(who, {topics, topics * request.root.size()})) return Errc::throttled_op;
    feeds_.open(who, request);
    return Errc::ok;
}

void RequestProcessor::answer_ping(Conversation& to, const Request& request) {
    const auto zxid = state_.last_zxid();
    if (to.is_follower()) feeds_.pass_output();
    reply(to, {ping_xid, request.op, {}, {}, {}, request.since}, zxid, {});
    if (to.is_follower()) feeds_.pass_output(to, zxid);
}

void RequestProcessor::written(FollowerId id, std::size_t receipt) {
    auto* const follower = feeds_.find(id);
    if (follower == nullptr) return;
    follower->passed.bytes -= receipt;
    --follower->passed.receipts;
    count_output(*follower);
    mark_dirty(*follower);
}

}  // namespace coord
