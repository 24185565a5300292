#include "agent/discovery/connections/address_book.hpp"

#include <gtest/gtest.h>

namespace agent::connections {
namespace {

TEST(AddressBook, of_two_records_with_one_number_the_older_holds_it_until_it_goes) {
    const auto older = std::make_shared<const StoredAddress>(StoredAddress{"web", {5}, 0, 10});
    const auto newer = std::make_shared<const StoredAddress>(StoredAddress{"db", {5}, 0, 20});
    AddressBook book;
    std::set<std::string> affected;

    book.apply({nullptr, newer}, affected);
    affected.clear();
    book.apply({nullptr, older}, affected);

    EXPECT_EQ(affected, (std::set<std::string>{"db", "web"}));
    EXPECT_EQ(book.number_of("web"), 5U);
    EXPECT_EQ(book.number_of("db"), 0U);
    EXPECT_EQ(book.count_taken(5), 1U);
    EXPECT_EQ(book.count_taken(4), 0U);

    affected.clear();
    book.apply({older, nullptr}, affected);

    EXPECT_EQ(affected, (std::set<std::string>{"db", "web"}));
    EXPECT_EQ(book.number_of("db"), 5U);
}

}  // namespace
}  // namespace agent::connections
