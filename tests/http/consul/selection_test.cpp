#include "http/consul/selection.hpp"

#include "tests/http/face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

std::vector<std::string> ids(const Selection& selection, const agent::catalog::ServiceView& view) {
    std::vector<std::string> out;
    for (const auto& instance : view.instances)
        if (selection.asks_for(instance)) out.emplace_back(instance.record.id());
    return out;
}

using Ids = std::vector<std::string>;

TEST(Selection, takes_all_instances_in_the_order_of_the_catalog) {
    const auto view = web_publication(1).services.front().after;

    EXPECT_EQ(ids({}, *view), (Ids{"web-1", "web-2"}));
}

TEST(Selection, wants_every_tag_that_is_named) {
    const auto view = web_publication(1).services.front().after;
    Selection selection;
    selection.question.tags = {"v1"};
    EXPECT_EQ(ids(selection, *view), (Ids{"web-1", "web-2"}));

    selection.question.tags = {"v1", "primary"};
    EXPECT_EQ(ids(selection, *view), (Ids{"web-1"}));
}

TEST(Selection, of_the_passing_leaves_out_warning_and_critical) {
    Selection selection;
    selection.question.worst = agent::Health::passing;

    EXPECT_EQ(ids(selection, *web_publication(1, agent::Health::warning).services.front().after),
              (Ids{"web-1"}));
    EXPECT_EQ(ids(selection, *web_publication(1, agent::Health::critical).services.front().after),
              (Ids{"web-1"}));
}

TEST(Selection, wants_the_meta_of_the_node) {
    Selection selection;
    selection.read.node_meta = {{"rack", "a"}};

    EXPECT_EQ(ids(selection, *web_publication(1).services.front().after), (Ids{"web-1"}));
}

}  // namespace
}  // namespace http
