#include "http/server/body.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

TEST(Body, cuts_a_long_text_into_pieces_and_loses_nothing) {
    std::string text;
    for (int number = 0; number < 30'000; ++number) text += std::to_string(number);
    const Body body(text);

    EXPECT_GT(body.pieces().size(), 1U);
    EXPECT_EQ(body.size(), text.size());
    EXPECT_EQ(body.join(), text);
    EXPECT_NE(body.hash(), Body(text + "!").hash());
    EXPECT_EQ(Body("").join(), "");
}

TEST(Body, shares_the_memory_of_its_pieces) {
    const auto piece = make_piece("shared");
    const Body body({make_piece("["), piece}, 0);

    EXPECT_EQ(body.join(), "[shared");
    EXPECT_EQ(static_cast<const void*>(body.texts()[1].data()), piece->text.data());
}

}  // namespace
}  // namespace http
