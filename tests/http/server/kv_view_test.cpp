#include "http/server/kv_view.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

std::shared_ptr<const agent::keys::KvEntry> kv_entry(const std::string& key, std::uint64_t index) {
    agent::keys::KvEntry made;
    made.key = key;
    made.modify_index = agent::CatalogIndex{index};
    return std::make_shared<const agent::keys::KvEntry>(std::move(made));
}

agent::keys::KvPublication step(std::int64_t zxid,
                                std::vector<coord::Change<agent::keys::KvEntry>> changes) {
    return {coord::Zxid{zxid}, std::move(changes)};
}

TEST(KvView, holds_entries_in_byte_order) {
    KvView view;
    view.apply(step(3, {{{}, kv_entry("b", 1)}, {{}, kv_entry("a/z", 2)}, {{}, kv_entry("a", 3)}}));

    std::vector<std::string> keys;
    for (auto at = view.lower_bound("a"); at != view.end(); ++at) keys.push_back(at->first);

    EXPECT_EQ(keys, (std::vector<std::string>{"a", "a/z", "b"}));
    EXPECT_EQ(view.index(), 3U);
}

TEST(KvView, names_the_keys_that_changed) {
    KvView view;
    view.apply(step(1, {{{}, kv_entry("a", 1)}}));

    const auto change = view.apply(step(2, {{{}, kv_entry("b", 2)}, {kv_entry("a", 1), {}}}));

    EXPECT_EQ(change.keys, (std::vector<std::string>{"b", "a"}));
    EXPECT_EQ(view.find("a"), nullptr);
    EXPECT_NE(view.find("b"), nullptr);
}

TEST(KvView, says_that_the_ensemble_was_restored_when_the_index_goes_back) {
    KvView view;
    view.apply(step(5, {}));

    EXPECT_TRUE(view.apply(step(2, {})).restored);
}

}  // namespace
}  // namespace http
