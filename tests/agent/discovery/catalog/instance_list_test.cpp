#include "agent/discovery/catalog/instance_list.hpp"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace agent::catalog {
namespace {

using std::string_literals::operator""s;

// "10.0.0.1:80 10.0.0.2:0", or "none"
std::string read(std::string_view text) {
    const auto list = parse_instance_list(text);
    if (!list) return "none";
    std::string out;
    for (const auto& place : list->places) out += (out.empty() ? "" : " ") + net::format(place);
    return out;
}

constexpr auto both = "192.168.0.1:8080 192.168.0.2:8080";

TEST(InstanceList, takes_separators_as_people_write_them) {
    for (const auto& text : {
             "192.168.0.1:8080, 192.168.0.2:8080"s,
             "192.168.0.1:8080,192.168.0.2:8080"s,
             "192.168.0.1:8080 192.168.0.2:8080"s,
             "192.168.0.1:8080\t192.168.0.2:8080\n"s,
             "192.168.0.1:8080;192.168.0.2:8080;"s,
             "192.168.0.1:8080\n192.168.0.2:8080\n"s,
             "192.168.0.1:8080\r\n192.168.0.2:8080\r\n"s,
             "192.168.0.1:8080\r192.168.0.2:8080"s,
             "192.168.0.1:8080，192.168.0.2:8080"s,
             "192.168.0.1:8080、192.168.0.2:8080"s,
             "192.168.0.1:8080، 192.168.0.2:8080"s,
             "192.168.0.1:8080；192.168.0.2:8080"s,
             "１９２.168.0.1：8080　192.168.0.2：8080"s,
             "192.168.0.1:8080,\xC2\xA0"
             "192.168.0.2:8080"s,
             "\xEF\xBB\xBF"
             "192.168.0.1:8080, 192.168.0.2:8080"s,
             "192.168.0.1:8080, 192.168.0.2:8080\0"s,
             " , 192.168.0.1:8080,, 192.168.0.2:8080 , "s,
             "192.168.0.1:8080, 192.168.0.2:8080, 192.168.0.1:8080"s,
             R"(["192.168.0.1:8080", "192.168.0.2:8080"])"s,
             "['192.168.0.1:8080', '192.168.0.2:8080']"s,
             "[192.168.0.1:8080, 192.168.0.2:8080]"s,
             "\"192.168.0.1:8080, 192.168.0.2:8080\""s,
         })
        EXPECT_EQ(read(text), both) << text;
}

TEST(InstanceList, takes_addresses_and_names_that_clients_can_use) {
    EXPECT_EQ(read("10.0.0.1:80"), "10.0.0.1:80");
    EXPECT_EQ(read("[fd00::1]:80, [FD00:0::2]:80"), "[fd00::1]:80 [fd00::2]:80");
    EXPECT_EQ(read("[[fd00::1]:80, [fd00::2]]"), "[fd00::1]:80 [fd00::2]:0");
    EXPECT_EQ(read("[::ffff:10.0.0.1]:80, 10.0.0.1:80"), "10.0.0.1:80");
    EXPECT_EQ(read("DB1.example.com:5432, db1.example.com.:5432"), "db1.example.com:5432");
    EXPECT_EQ(read("10.0.0.1, 10.0.0.2"), "10.0.0.1:0 10.0.0.2:0");
    EXPECT_EQ(read("10.0.0.1,"), "10.0.0.1:0") << "the comma makes it a list";
    EXPECT_EQ(read(R"(["10.0.0.1"])"), "10.0.0.1:0");
}

TEST(InstanceList, leaves_other_texts_alone) {
    for (const auto& text : {
             ""s,
             " \n"s,
             ","s,
             "[]"s,
             "10.0.0.1"s,  // Curator's default data
             "10.0.0.1\n"s,
             "fe80:0:0:0:5054:ff:fe12:3456%eth0"s,
             "fd00::1"s,
             "\x0A\x00\x00\x01"s,
             "web"s,
             "retries:3, timeout:30"s,
             "created 2026-12-24 10:30:00"s,
             "see 10.0.0.1:8080"s,
             "moved to 10.0.0.1:8080, ask Ann, or Bob"s,
             R"({"name":"web","address":"10.0.0.1","port":80})"s,
             R"({"address":"10.0.0.1:80"})"s,
             "10.0.0.300:80, 10.0.0.1:70000, 0.0.0.0:80, 224.0.0.1:80, 10.0.0.1:0, 1.2:3"s,
             "<a href=\"http://10.0.0.1:80/\">"s,
             "\xFF\xFE\x31\x00"s,
         })
        EXPECT_EQ(read(text), "none") << text;
}

TEST(InstanceList, keeps_the_good_entries_of_a_list_and_names_the_first_other_one) {
    const auto list = parse_instance_list("10.0.0.1:80, 10.0.0.2:8O, 10.0.0.3:80, 10.0.0.4:-1");
    ASSERT_TRUE(list);
    EXPECT_EQ(list->places.size(), 2U);
    EXPECT_EQ(list->faults, 2U);
    EXPECT_EQ(list->fault, "10.0.0.2:8O");

    EXPECT_EQ(read("10.0.0.1:80, nonsense"), "10.0.0.1:80");
    EXPECT_EQ(read("10.0.0.1:80 10.0.0.2:8O 10.0.0.3:80"), "10.0.0.1:80 10.0.0.3:80");
}

TEST(InstanceList, has_a_limit_above_which_entries_are_left_out) {
    std::string text;
    for (std::size_t i = 0; i < 3 * listed_places_max; ++i)
        text += "10.1." + std::to_string(i / 250) + "." + std::to_string(i % 250) + ":80,";
    const auto list = parse_instance_list(text);
    ASSERT_TRUE(list);
    EXPECT_EQ(list->places.size(), listed_places_max);
    EXPECT_EQ(list->faults, 2 * listed_places_max);

    EXPECT_EQ(read("10.0.0.1:80," + std::string(list_bytes_max, ' ')), "none");
}

}  // namespace
}  // namespace agent::catalog
