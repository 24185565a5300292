#include "coord/proto/feed.hpp"

#include "coord/proto/requests.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

template <class Record>
std::string feed_bytes(const Record& record) {
    std::string bytes;
    Encoder out(bytes);
    record.encode(out);
    return bytes;
}

bool is_follow_request(std::string_view bytes) {
    Decoder in(bytes);
    FollowRequest::decode(in);
    return !in.failed();
}

TEST(Feed, requests_are_read_as_they_were_written_and_not_if_they_are_cut) {
    using Verb = FollowRequest::Verb;
    for (const auto& request :
         {FollowRequest{Verb::open, FeedId{1}, "/s", 2, FeedScope::chosen_and_names, {"a", "b"}},
          FollowRequest{.verb = Verb::drop, .feed = FeedId{2}, .children = {"a"}},
          FollowRequest{.verb = Verb::resume, .feed = FeedId{3}, .seen = Zxid{7}},
          FollowRequest{.verb = Verb::list, .root = "/s", .prefix = "a", .after = "ab"},
          FollowRequest{Verb::close, FeedId{4}}}) {
        const auto bytes = feed_bytes(request);
        Decoder in(bytes);

        EXPECT_EQ(FollowRequest::decode(in), request);
        for (std::size_t size = 0; size < bytes.size(); ++size)
            EXPECT_FALSE(is_follow_request(bytes.substr(0, size))) << size;
    }
}

TEST(Feed, a_request_needs_a_known_verb_scope_and_depth) {
    const auto open = [](std::size_t depth, FeedScope scope) {
        return feed_bytes(FollowRequest{FollowRequest::Verb::open, FeedId{1}, "/", depth, scope});
    };
    EXPECT_TRUE(is_follow_request(open(feed_depth_max, FeedScope::chosen)));
    EXPECT_FALSE(is_follow_request(open(feed_depth_max + 1, FeedScope::chosen)));
    EXPECT_FALSE(is_follow_request(open(0, FeedScope::chosen)));
    EXPECT_FALSE(is_follow_request(open(1, FeedScope{3})));
    EXPECT_FALSE(is_follow_request(feed_bytes(FollowRequest{FollowRequest::Verb{6}})));
}

TEST(Feed, a_page_of_names_is_refused_if_it_is_cut_or_names_nothing_to_go_on_from) {
    const auto read = [](const std::string& bytes) {
        Decoder in(bytes);
        const auto page = PageOfNames::decode(in);
        return in.failed() ? std::nullopt : std::optional(page);
    };
    const PageOfNames page{{"a", "b"}, false};
    const auto bytes = feed_bytes(page);

    EXPECT_EQ(read(bytes), page);
    for (std::size_t size = 0; size < bytes.size(); ++size)
        EXPECT_FALSE(read(bytes.substr(0, size))) << size;
    EXPECT_TRUE(read(feed_bytes(PageOfNames{{}, true})));
    EXPECT_FALSE(read(feed_bytes(PageOfNames{{}, false})));
}

TEST(Feed, a_frame_has_records_up_to_its_end) {
    using Kind = FeedChange::Kind;
    const std::vector<FeedRecord> records{
        {FeedId{1}, {Kind::put, Zxid{5}, "/a", "value", {.mzxid = Zxid{5}}}},
        {FeedId{2}, {Kind::gap}},
        {FeedId{1}, {Kind::unnamed, Zxid{6}, "/b"}}};
    std::string bytes;
    for (const auto& [feed, change] : records) {
        Encoder(bytes).int32(static_cast<std::int32_t>(feed));
        bytes += feed_bytes(change);
    }

    Decoder whole(bytes);
    EXPECT_EQ(decode_feed_records(whole), records);
    EXPECT_FALSE(whole.failed());
    Decoder cut(std::string_view(bytes).substr(0, bytes.size() - 1));
    decode_feed_records(cut);
    EXPECT_TRUE(cut.failed());
}

TEST(Feed, the_handshake_of_earlier_releases_is_the_beginning_of_ours) {
    ConnectRequest request{{}, 4000, {}, "", false};
    const auto plain = feed_bytes(request);
    request.asks_for_feeds = true;
    const auto asking = feed_bytes(request);

    EXPECT_TRUE(asking.starts_with(plain));
    EXPECT_TRUE(ConnectRequest::decode(asking).value().asks_for_feeds);
    EXPECT_FALSE(ConnectRequest::decode(plain).value().asks_for_feeds);
    EXPECT_FALSE(ConnectRequest::decode(plain + "other extension").value().asks_for_feeds);
}

}  // namespace
}  // namespace coord
