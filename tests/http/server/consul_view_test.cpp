#include "http/server/consul_view.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

using agent::CatalogIndex;

std::shared_ptr<const agent::consul::Session> session(const std::string& id) {
    agent::consul::Session session;
    session.id = id;
    return std::make_shared<const agent::consul::Session>(std::move(session));
}

TEST(ConsulView, follows_publications_and_says_what_they_touched) {
    ConsulView view;
    EXPECT_FALSE(view.synced());

    auto touched =
        view.apply({CatalogIndex{5}, {{nullptr, session("a")}, {nullptr, session("b")}}});
    EXPECT_EQ(touched.keys, std::vector<std::string>{std::string(sessions_key)});
    EXPECT_EQ(view.sessions().size(), 2U);

    touched = view.apply({CatalogIndex{6}, {{session("a"), nullptr}}});
    EXPECT_EQ(view.sessions().begin()->first, "b");
    EXPECT_EQ(view.index(), 6U);
    EXPECT_FALSE(touched.restored);
    EXPECT_TRUE(view.apply({CatalogIndex{3}}).restored);
}

TEST(ConsulView, keeps_the_last_events) {
    ConsulView view;
    for (std::uint64_t i = 1; i <= agent::consul::events_max + 2; ++i) {
        agent::consul::ConsulPublication publication{CatalogIndex{i}};
        agent::consul::UserEvent event;
        event.index = CatalogIndex{i};
        publication.events = {std::make_shared<const agent::consul::UserEvent>(event)};
        view.apply(publication);
    }

    EXPECT_EQ(view.events().size(), agent::consul::events_max);
    EXPECT_EQ(view.events().front()->index, CatalogIndex{3});
}

}  // namespace
}  // namespace http
