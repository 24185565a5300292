#include "agent/cluster/sites/greeting.hpp"

#include <gtest/gtest.h>

namespace agent::sites {
namespace {

SiteToken token_of_east() {
    return {"east",
            {.authority = "00112233445566778899aabbccddeeff",
             .secret = "ffeeddccbbaa99887766554433221100",
             .address = "east.example:443,10.0.0.1:2281"}};
}

TEST(Greeting, is_read_as_it_was_written) {
    const Greeting greeting{"west", "east", "secret", "hash", {"bridge"}, {"10.0.0.1"}, "no", true};

    EXPECT_EQ(decode_greeting(encode(greeting)).value, greeting);
    EXPECT_EQ(decode_greeting(R"({"later": 1})").value, Greeting());
}

TEST(Greeting, is_refused_if_it_is_malformed_or_has_too_much) {
    EXPECT_FALSE(decode_greeting("[]").value);
    EXPECT_FALSE(decode_greeting(R"({"from": 1})").value);
    EXPECT_FALSE(decode_greeting(R"({"servers": ["10.0.0.1:22"]})").value);
    EXPECT_FALSE(decode_greeting(encode(Greeting{.bridges = {bridges_max + 1, "b"}})).value);
    EXPECT_FALSE(decode_greeting(encode(Greeting{.servers = {told_servers_max + 1, "s"}})).value);
}

TEST(Greeting, has_a_refusal_that_can_be_shown) {
    const auto read = decode_greeting(encode(Greeting{.refusal = std::string(1000, '\x1b')}));

    EXPECT_LE(read.value->refusal.size(), 250);
    EXPECT_EQ(read.value->refusal.find('\x1b'), std::string::npos);
}

TEST(SiteToken, is_read_as_people_save_it) {
    const auto token = token_of_east();

    EXPECT_EQ(parse_site_token(format(token)).value, token);
    EXPECT_EQ(parse_site_token("\xEF\xBB\xBF " + format(token) + "\r\n").value, token);
}

TEST(SiteToken, is_neither_that_of_a_host_nor_a_part_of_itself) {
    const auto text = format(token_of_east());

    EXPECT_FALSE(authority::parse_token(text));
    for (const auto& wrong : {text.substr(5), text.substr(4), text.substr(0, 40), std::string()})
        EXPECT_FALSE(parse_site_token(wrong).value) << wrong;
}

}  // namespace
}  // namespace agent::sites
