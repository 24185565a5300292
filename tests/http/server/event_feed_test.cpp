#include "http/server/event_feed.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

using Names = std::set<std::string>;

agent::catalog::Publication change_of(std::uint64_t index, const Names& services) {
    auto publication = support::publication(index);
    for (const auto& name : services)
        publication.services.push_back({nullptr, support::make_service(name, {})});
    return publication;
}

TEST(EventFeed, knows_what_changed_after_an_index) {
    EventFeed feed;
    feed.add(change_of(10, {"web", "db"}), 10);
    feed.add(change_of(11, {"web"}), 11);
    feed.add(change_of(12, {"mail"}), 12);

    EXPECT_EQ(feed.changed_since(10), (Names{"mail", "web"}));
    EXPECT_EQ(feed.changed_since(11), Names{"mail"});
    EXPECT_EQ(feed.changed_since(12), Names{});
}

TEST(EventFeed, does_not_know_what_changed_before_its_first_publication) {
    EventFeed feed;
    feed.add(change_of(10, {"web"}), 10);

    EXPECT_EQ(feed.changed_since(9), std::nullopt);
    EXPECT_EQ(feed.changed_since(10), Names{});
}

TEST(EventFeed, forgets_the_oldest_changes_and_says_so) {
    EventFeed feed(3);
    feed.add(change_of(1, {}), 1);
    for (std::uint64_t index = 2; index <= 6; ++index)
        feed.add(change_of(index, {"web" + std::to_string(index)}), index);

    EXPECT_EQ(feed.changed_since(2), std::nullopt);
    EXPECT_EQ(feed.changed_since(3), (Names{"web4", "web5", "web6"}));
}

TEST(EventFeed, begins_anew_when_the_core_was_restored) {
    EventFeed feed;
    feed.add(change_of(10, {"web"}), 10);
    feed.add(change_of(11, {"web"}), 11);
    feed.add(change_of(5, {"db"}), 5);

    EXPECT_EQ(feed.changed_since(4), std::nullopt);
    EXPECT_EQ(feed.changed_since(5), Names{});
}

TEST(EventFeed, writes_the_overview_once_for_callers_who_see_the_same) {
    EventFeed feed;
    int written = 0;
    const auto write = [&] { return std::to_string(++written); };

    EXPECT_EQ(*feed.overview("", write), "1");
    EXPECT_EQ(*feed.overview("", write), "1");
    EXPECT_EQ(*feed.overview("token a", write), "2");
    feed.add(change_of(10, {"web"}), 10);
    EXPECT_EQ(*feed.overview("", write), "3");
}

}  // namespace
}  // namespace http
