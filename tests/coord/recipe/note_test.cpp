#include "coord/recipe/note.hpp"

#include "coord/recipe/update_znode.hpp"
#include "tests/support/recipe_test.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

class NoteTest : public RecipeTest {
protected:
    Note note(std::string parent) {
        return NoteOp{std::move(parent) + "/host1-", "user deploy", [this] { ++refused_; }};
    }
    static std::vector<Op> create(std::string path) {
        return std::vector<Op>(1, CreateOp{std::move(path), "x"});
    }
    std::size_t notes(Client& client, std::string parent) {
        const auto found = run(client.get_children(std::move(parent)));
        return found ? found->names.size() : 0;
    }

    const std::string place_ = path_of_test();
    const std::string parent_ = place_ + "-notes";
    int refused_ = 0;
};

INSTANTIATE_TEST_SUITE_P(Apache, NoteTest, testing::Values(Oracle::apache));
INSTANTIATE_TEST_SUITE_P(Core, NoteTest, testing::Values(Oracle::core));

TEST_P(NoteTest, is_committed_in_the_transaction_of_the_write) {
    auto& client = connect();

    const auto done = run(commit(client, create(place_), note(parent_)));

    ASSERT_TRUE(done);
    EXPECT_EQ(done->first_error(), Errc::ok);
    EXPECT_EQ(done->errors.size(), 1U) << "the result is that of the write";
    const auto written = run(client.exists(place_));
    const auto found = run(client.get_data(parent_ + "/host1-0000000000"));
    ASSERT_TRUE(found && written);
    EXPECT_EQ(found->data, "user deploy");
    EXPECT_EQ(found->stat.czxid, written->czxid);
    EXPECT_EQ(refused_, 0);
}

TEST_P(NoteTest, is_not_there_if_the_write_fails) {
    auto& client = connect();
    ASSERT_TRUE(run(commit(client, create(place_), note(parent_))));

    const auto again = run(commit(client, create(place_), note(parent_)));

    ASSERT_TRUE(again);
    EXPECT_EQ(again->first_error(), Errc::node_exists);
    EXPECT_EQ(notes(client, parent_), 1U);
    EXPECT_EQ(refused_, 0);
}

TEST_P(NoteTest, does_not_keep_the_write_from_happening) {
    auto& client = connect();
    // Nothing can be created below an ephemeral znode.
    ASSERT_TRUE(run(client.create(parent_, "", CreateMode::ephemeral)));

    const auto done = run(commit(client, create(place_), note(parent_)));

    ASSERT_TRUE(done);
    EXPECT_EQ(done->first_error(), Errc::ok);
    EXPECT_TRUE(run(client.exists(place_)));
    EXPECT_EQ(refused_, 1);
}

TEST_P(NoteTest, joins_an_update_that_changes_something) {
    auto& client = connect();
    const auto path = place_ + "/a";
    const auto update = [&](const ZnodeEdit& edit) {
        return run(update_znode(client, path, edit, CreateMode::persistent, note(parent_)));
    };
    const auto set = [](auto& content, const auto&) { content = "new"; };

    EXPECT_FALSE(update(set));
    EXPECT_FALSE(update(set));
    EXPECT_EQ(notes(client, parent_), 1U) << "the second changes nothing";
    EXPECT_FALSE(update([](auto& content, const auto&) { content.reset(); }));

    EXPECT_EQ(run(client.exists(path)).error(), Errc::no_node);
    EXPECT_EQ(notes(client, parent_), 2U);
}

}  // namespace
}  // namespace coord
