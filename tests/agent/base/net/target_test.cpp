#include "agent/base/net/target.hpp"

#include <gtest/gtest.h>

#include <string>

namespace {

std::string dialled_for(std::string_view text) {
    const auto target = agent::net::parse_target(text);
    return target ? format(*target) : "refused";
}

TEST(Target, without_a_host_is_this_host) {
    EXPECT_EQ(dialled_for(":9001"), "127.0.0.1:9001");
    EXPECT_EQ(dialled_for(" db.example:5432 "), "db.example:5432");
    EXPECT_EQ(dialled_for("[::1]:80"), "[::1]:80");
}

TEST(Target, with_accents_is_asked_for_in_punycode) {
    EXPECT_EQ(dialled_for("münchen.example:80"), "xn--mnchen-3ya.example:80");
    EXPECT_EQ(dialled_for("www.bÜcher.example.:80"), "www.xn--bcher-kva.example.:80");
    EXPECT_EQ(dialled_for("пример.испытание:80"), "xn--e1afmkfd.xn--80akhbyknj4f:80");
    EXPECT_EQ(dialled_for("例え.テスト:80"), "xn--r8jz45g.xn--zckzah:80");
}

TEST(Target, needs_a_port_and_a_name) {
    for (const auto* text : {"",
                             ":",
                             ":0",
                             "9001",
                             "::9001",
                             "a b:80",
                             "m\xfc:80",
                             "a\u00a0:80",
                             "a\u2013b:80",
                             "ü/:1"})
        EXPECT_EQ(dialled_for(text), "refused") << text;
}

}  // namespace
