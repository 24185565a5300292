#include "agent/fleet/jobs/order.hpp"

#include "tests/agent/fleet/jobs/model_tree.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

TEST(OrderRecords, an_order_is_read_as_it_was_written) {
    auto order = order_for({"a", "b \"c\""}, 2);
    order.params = {{"instance", "ä"}};
    order.steps = {"stage", "activate"};
    order.groups = {{0, 1}};
    order.decision = {{"/x", "{}"}};
    order.step = 1;

    EXPECT_EQ(decode_order(encode(order)).value, order);
}

TEST(OrderRecords, an_order_that_points_outside_its_lists_is_refused) {
    for (const auto* json : {"{}",
                             R"({"steps":["run"],"step":1})",
                             R"({"steps":["run"],"hosts":["a"],"groups":[[1]]})",
                             "[]",
                             ""})
        EXPECT_FALSE(decode_order(json).value) << json;
}

TEST(OrderRecords, a_turn_keeps_the_end_of_any_output_with_its_length) {
    const Turn turn{.exit_code = 0, .output = std::string(10'000, '\1') + "\xFF\xFEü"};

    const auto read = decode_turn(encode(turn)).value.value();

    EXPECT_EQ(read.output.size(), output_bytes_max);
    EXPECT_TRUE(read.output.ends_with("\1??ü"));
    EXPECT_EQ(read.exit_code, 0U);
}

TEST(OrderRecords, each_number_has_one_name) {
    EXPECT_EQ(parse_number("17"), 17U);
    for (const auto* text : {"", "0", "017", "-1", "1x", "4294967296"})
        EXPECT_FALSE(parse_number(text)) << text;
}

TEST(OrderRecords, releases_before_0_3_know_no_orders) {
    for (const auto* version : {"", "0.1.0", "0.2.0"})
        EXPECT_FALSE(knows_orders(version)) << version;
    for (const auto* version : {"0.3.0", "0.10.0", "1.0.0"})
        EXPECT_TRUE(knows_orders(version)) << version;
}

}  // namespace
}  // namespace agent::jobs
