#include "agent/base/config/tsig_keys.hpp"

#include <gtest/gtest.h>

#include <string>

namespace {

using agent::config::read_tsig_keys;

// With the characters that mean something else between words.
const std::string secret = "a//b+c0123456789abcdefg=";

void expect_key(const std::string& text, const std::string& name, const std::string& algorithm) {
    const auto keys = read_tsig_keys(text);
    ASSERT_EQ(keys.size(), 1U) << text;
    EXPECT_EQ(keys[0].name, name) << text;
    EXPECT_EQ(keys[0].algorithm, algorithm) << text;
    EXPECT_EQ(keys[0].secret, secret) << text;
}

TEST(TsigKeys, are_read_as_their_tools_write_them) {
    expect_key(secret, "", "");
    expect_key("  " + secret.substr(0, 9) + "\r\n" + secret.substr(9) + "\n", "", "");
    expect_key("key \"ddns\" {\n\talgorithm hmac-sha512;\n\tsecret \"" + secret + "\";\n};\n",
               "ddns",
               "hmac-sha512");
    expect_key("// a key\n# of ours\n/* key x */ key ddns{secret " + secret +
                   ";algorithm HMAC-SHA256;};",
               "ddns",
               "hmac-sha256");
    expect_key("# hmac-sha256:k:" + secret + "\nkey:\n  - id: k\n    algorithm: hmac-sha256\n" +
                   "    secret: " + secret + "\n",
               "k",
               "hmac-sha256");
    expect_key("Private-key-format: v1.3\nAlgorithm: 163 (HMAC_SHA256)\nKey: " + secret +
                   "\nBits: AAA=\n",
               "",
               "hmac-sha256");
    expect_key("hmac-sha256:k:" + secret + "\n", "k", "hmac-sha256");
}

TEST(TsigKeys, may_be_several_or_none) {
    const auto keys = read_tsig_keys("key a { secret \"MQ==\"; };\nkey b { secret \"Mg==\"; };");
    ASSERT_EQ(keys.size(), 2U);
    EXPECT_EQ(keys[0].name, "a");
    EXPECT_EQ(keys[1].secret, "Mg==");

    for (const auto* text : {"", " \n", "no key!", "key;", "key \"a", "secret:", "/* key a"})
        EXPECT_TRUE(read_tsig_keys(text).empty()) << text;
}

}  // namespace
