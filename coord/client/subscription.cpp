#include "coord/client/subscription.hpp"

#include "coord/client/client_session.hpp"

#include <boost/asio/post.hpp>

#include <utility>

namespace coord {
namespace {

constexpr std::size_t children_request_bytes = std::size_t{64} << 10U;
constexpr std::int32_t any_watcher = 3;  // ZooKeeper 3.8 has no type for recursive watches

template <class Record, class... More>
std::string encoded(const Record& record, More... more) {
    std::string body;
    Encoder out(body);
    record.encode(out, more...);
    return body;
}

// Returns at least one part.
std::vector<std::vector<std::string_view>> split_for_requests(const std::vector<std::string>& all) {
    std::vector<std::vector<std::string_view>> parts(1);
    std::size_t bytes = 0;
    for (const auto& one : all) {
        if (bytes >= children_request_bytes) {
            parts.emplace_back();
            bytes = 0;
        }
        parts.back().push_back(one);
        bytes += sizeof(std::int32_t) + one.size();
    }
    return parts;
}

Task<Result<void>> do_nothing() { co_return Result<void>(); }

}  // namespace

Subscription::Subscription(
    Client& client, std::string root, std::size_t depth, FeedScope scope, bool has_prefixes)
    : client_(client),
      session_(client.session_),
      root_(std::move(root)),
      full_root_(session_->full_path(root_)),
      depth_(depth),
      scope_(scope),
      has_prefixes_(has_prefixes) {}

void Subscription::start(Receive receive) { feed_ = session_->add_feed(std::move(receive)); }

// Posted, because it may be called from `receive`, or from a destructor.
void Subscription::close() {
    if (!feed_) return;
    boost::asio::post(session_->io(), [weak = std::weak_ptr(session_), feed = *feed_] {
        const auto session = weak.lock();
        if (!session) return;
        session->remove_feed(feed);
        if (!session->has_feeds()) return;
        session->tell(OpCode::follow, encoded(FollowRequest{FollowRequest::Verb::close, feed}));
    });
    feed_.reset();
}

bool Subscription::is_fed() const {
    return feed_ && session_->has_feeds() && depth_ > 0 && depth_ <= feed_depth_max;
}

FeedScope Subscription::scope() const {
    return has_prefixes_ && (is_refused_ || !is_fed()) ? FeedScope::everything : scope_;
}

Task<Result<void>> Subscription::open(const std::vector<std::string>& children) {
    is_refused_ = false;
    if (is_fed()) return choose(children, FollowRequest::Verb::open);
    if (scope() != FeedScope::everything) return add(children);
    const WatchRequest watch{full_root_,
                             static_cast<std::int32_t>(WatchMode::persistent_recursive)};
    return send_all(OpCode::add_watch, {encoded(watch)});
}

Task<Result<void>> Subscription::add(const std::vector<std::string>& children) {
    if (scope() == FeedScope::everything) return do_nothing();
    if (!is_fed()) return send_all(OpCode::set_watches2, watch_requests(children));
    return choose(children, FollowRequest::Verb::add);
}

// The server may be too old for prefixes, or have too many watches.
Task<Result<void>> Subscription::choose(const std::vector<std::string>& children,
                                        FollowRequest::Verb first) {
    const auto chosen = co_await send_all(OpCode::follow, feed_requests(children, first));
    if (chosen || !has_prefixes_ || !is_fed() ||
        (chosen.error() != Errc::bad_arguments && chosen.error() != Errc::throttled_op))
        co_return chosen;
    is_refused_ = true;
    auto requests = feed_requests({}, FollowRequest::Verb::open);
    co_return co_await send_all(OpCode::follow, std::move(requests));
}

void Subscription::drop(std::string_view child) {
    if (scope() == FeedScope::everything) return;
    if (!is_fed()) return remove_watches(path_of(child));
    FollowRequest request{FollowRequest::Verb::drop, *feed_};
    request.children = {child};
    session_->tell(OpCode::follow, encoded(request));
}

Task<Result<std::optional<MissedChanges>>> Subscription::missed(Zxid seen) {
    using Missed = std::optional<MissedChanges>;
    const auto session = session_;
    if (is_fed()) {
        FollowRequest request{FollowRequest::Verb::resume, *feed_};
        request.seen = seen;
        auto decode = [session](const ReplyView& reply) -> Result<Missed> {
            if (reply.error) return reply.error;
            auto missed = session->decode_missed(reply.body);
            if (missed && *missed) session->report_events(missed.value()->changes);
            return missed;
        };
        auto body = encoded(request);
        co_return co_await session->request<Missed>(
            OpCode::follow, std::move(body), std::move(decode));
    }
    auto missed = co_await client_.resume_watch(root_, seen);
    if (scope() == FeedScope::everything) co_return missed;
    // One pass over the server's log was all that this watch was for.
    remove_watches(full_root_);
    if (scope_ == FeedScope::chosen_and_names) {
        SetWatchesRequest names;
        names.relative_zxid = seen;
        names.child.emplace_back(full_root_);
        session->tell(OpCode::set_watches, encoded(names, OpCode::set_watches));
    }
    co_return missed;
}

Task<Result<PageOfNames>> Subscription::list(std::string prefix, std::string after) {
    if (!lists_by_prefix()) {
        auto all = co_await client_.get_children(root_);
        if (!all) co_return all.error();
        std::erase_if(all->names, [&](const auto& name) { return !name.starts_with(prefix); });
        co_return PageOfNames{std::move(all->names)};
    }
    const auto session = session_;
    auto body = encoded(FollowRequest{
        .verb = FollowRequest::Verb::list, .root = full_root_, .prefix = prefix, .after = after});
    auto decode = [](const ReplyView& reply) -> Result<PageOfNames> {
        if (reply.error) return reply.error;
        Decoder in(reply.body);
        auto page = PageOfNames::decode(in);
        if (in.failed()) return Errc::marshalling_error;
        return page;
    };
    co_return co_await session->request<PageOfNames>(
        OpCode::follow, std::move(body), std::move(decode));
}

std::string Subscription::path_of(std::string_view child) const {
    return (full_root_ == "/" ? "" : full_root_) + "/" + std::string(child);
}

std::vector<std::string> Subscription::feed_requests(const std::vector<std::string>& children,
                                                     FollowRequest::Verb first) const {
    std::vector<std::string> bodies;
    for (auto& part : split_for_requests(children)) {
        const auto verb = bodies.empty() ? first : FollowRequest::Verb::add;
        bodies.push_back(
            encoded(FollowRequest{verb, *feed_, full_root_, depth_, scope(), std::move(part)}));
    }
    return bodies;
}

// setWatches2 sets thousands of watches where addWatch sets one.
std::vector<std::string>
Subscription::watch_requests(const std::vector<std::string>& children) const {
    std::vector<std::string> paths;
    paths.reserve(children.size());
    for (const auto& child : children) paths.push_back(path_of(child));
    std::vector<std::string> bodies;
    for (auto& part : split_for_requests(paths)) {
        SetWatchesRequest request;
        request.persistent_recursive = std::move(part);
        bodies.push_back(encoded(request, OpCode::set_watches2));
    }
    return bodies;
}

Task<Result<void>> Subscription::send_all(OpCode op, std::vector<std::string> bodies) {
    const auto session = session_;
    const auto first_error = std::make_shared<Error>();
    auto note = [first_error](const ReplyView& reply) -> Result<void> {
        if (!*first_error) *first_error = reply.error;
        if (*first_error) return *first_error;
        return {};
    };
    auto last = std::move(bodies.back());
    bodies.pop_back();
    for (auto& body : bodies) session->enqueue(op, std::move(body), note);
    co_return co_await session->request<void>(op, std::move(last), std::move(note));
}

void Subscription::remove_watches(std::string_view full_path) {
    session_->tell(OpCode::remove_watches, encoded(WatchRequest{full_path, any_watcher}));
}

}  // namespace coord
