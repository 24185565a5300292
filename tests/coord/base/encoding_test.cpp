#include "coord/base/encoding.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

TEST(Printable, escapes_what_steers_a_terminal_or_begins_a_line) {
    EXPECT_EQ(coord::printable(std::string("\0\t\r\n\x1b\x7f", 6)), R"(\u0000\t\r\n\u001b\u007f)");
    EXPECT_EQ(coord::printable("\xc2\x85\xc2\x9b\xe2\x80\xa8"), R"(\u0085\u009b\u2028)");
    EXPECT_EQ(coord::printable("\xe2\x80\xae\xe2\x80\xac\xef\xbb\xbf"), R"(\u202e\u202c\ufeff)");
    EXPECT_EQ(coord::printable("\x9b\xc0\x9b\xe2\x80"), R"(\x9b\xc0\x9b\xe2\x80)");
}

TEST(Printable, leaves_text_its_own_escapes_and_kept_bytes) {
    for (const auto* text : {"", "Grüße 東京 🙂", R"(C:\data\u001b)"})
        EXPECT_EQ(coord::printable(text), text);
    EXPECT_EQ(coord::printable("a\n\r", "\n"), "a\n\\r");
}

TEST(Utf8, characters_have_a_code_point) {
    EXPECT_EQ(first_character("a€").point, U'a');
    EXPECT_EQ(first_character("ü").point, U'ü');
    EXPECT_EQ(first_character("€uro").point, U'€');
    EXPECT_EQ(first_character("\U0001F600").point, U'\U0001F600');
    EXPECT_EQ(first_character("\U0001F600").bytes, 4U);
}

TEST(Utf8, invalid_bytes_are_grouped_as_unicode_replaces_them) {
    struct Case {
        std::string_view text;
        std::size_t bytes;
    };
    for (const auto& [text, bytes] : {Case{"\x80", 1},
                                      Case{"\xC0\xAF", 1},          // overlong
                                      Case{"\xE0\x9F\xBF", 1},      // overlong
                                      Case{"\xED\xA0\x80", 1},      // a surrogate
                                      Case{"\xF4\x90\x80\x80", 1},  // beyond Unicode
                                      Case{"\xE2\x82", 2},          // cut short
                                      Case{"\xF0\x9F\x98z", 3}}) {
        const auto character = first_character(text);
        EXPECT_FALSE(character.point) << to_hex(text);
        EXPECT_EQ(character.bytes, bytes) << to_hex(text);
    }
}

TEST(Hex, has_two_lower_case_digits_for_each_byte) { EXPECT_EQ(to_hex("\x01\xAB"), "01ab"); }

TEST(Base64, is_padded_as_rfc_4648_has_it) {
    EXPECT_EQ(to_base64(""), "");
    EXPECT_EQ(to_base64("f"), "Zg==");
    EXPECT_EQ(to_base64("fo"), "Zm8=");
    EXPECT_EQ(to_base64("foo"), "Zm9v");
    EXPECT_EQ(to_base64("\xff\xfe\xfd"), "//79");
    for (const std::string text : {"", "f", "fo", "foo", "\xff\xfe\xfd"})
        EXPECT_EQ(from_base64(to_base64(text)), text);
    for (const auto* wrong :
         {"Z", "Zg=", "Zg", "Z===", "====", "Zg==Zg==", " Zg=", "Zm9\n", "Zm9-"})
        EXPECT_EQ(from_base64(wrong), std::nullopt) << wrong;
}

TEST(PercentEncoding, decodes_what_it_has_encoded) {
    EXPECT_EQ(percent_encode("web 1/a%"), "web%201%2Fa%25");
    EXPECT_EQ(percent_decode("web%201%2fa%25"), "web 1/a%");
    EXPECT_EQ(percent_encode("a@b", [](char c) { return c != '@'; }), "a%40b");
}

TEST(PercentEncoding, requires_two_hexadecimal_digits) {
    for (const auto* wrong : {"100%", "%4", "%zz", "%4g", "%+1", "%-1"}) {
        EXPECT_FALSE(percent_decode(wrong)) << wrong;
    }
}

}  // namespace
}  // namespace coord
