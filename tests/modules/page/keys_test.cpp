#include "modules/page/keys.hpp"

#include "tests/modules/page/lists.hpp"

#include <gtest/gtest.h>

namespace http::page {
namespace {

agent::keys::KvPublication keys_publication(const std::map<std::string, std::string>& values) {
    agent::keys::KvPublication publication;
    for (const auto& [key, value] : values)
        publication.changes.push_back({.after = std::make_shared<const agent::keys::KvEntry>(
                                           agent::keys::KvEntry{key, value})});
    return publication;
}

TEST(PageKeys, lists_folders_first_and_searches_below_them) {
    Face face;
    face.publish(shop_publication());
    face.publish(
        keys_publication({{"a", ""}, {"b/c/d", ""}, {"b/c/e", ""}, {"b/f", ""}, {"b0", ""}}));

    EXPECT_EQ(column_of(read_list(face, "keys"), "Key"), (Names{"b/", "a", "b0"}));
    EXPECT_EQ(column_of(read_list(face, "keys?prefix=b/"), "Key"), (Names{"b/c/", "b/f"}));
    EXPECT_EQ(column_of(read_list(face, "keys?prefix=b/&q=E"), "Key"), Names{"b/c/e"});
}

TEST(PageKeys, shows_the_beginning_of_a_value_as_valid_text) {
    Face face;
    face.publish(shop_publication());
    face.publish(keys_publication({{"..", "\xff" + std::string(100'000, 'x')}}));

    const auto row = read_list(face, "keys?key=..").at("Rows").at(0);

    EXPECT_EQ(row.at("Bytes"), 100'001);
    EXPECT_EQ(row.at("Cut"), true);
    EXPECT_LT(row.at("Value").as_string().size(), 70'000U);
    EXPECT_EQ(read_list(face, "keys?key=none").at("Total"), 0);
}

}  // namespace
}  // namespace http::page
