#include "agent/discovery/connections/slots.hpp"

#include <gtest/gtest.h>

#include <map>

namespace agent::connections {
namespace {

TEST(Slots, draw_each_target_by_its_weight) {
    for (const std::vector<std::uint16_t>& weights :
         {std::vector<std::uint16_t>{1}, {1, 1, 2}, {1, 1000}, {65535, 1, 65535, 7, 300}}) {
        Targets targets;
        double sum = 0;
        for (const auto weight : weights) {
            targets.push_back({static_cast<net::Ipv4>(targets.size()), 80, weight});
            sum += weight;
        }

        const auto slots = make_slots(targets);

        ASSERT_EQ(slots.size(), targets.size());
        std::map<net::Ipv4, double> shares;
        for (const auto& slot : slots) {
            const double first = slot.threshold / 4294967296.0;
            shares[slot.first.address] += first / static_cast<double>(slots.size());
            shares[slot.second.address] += (1 - first) / static_cast<double>(slots.size());
        }
        for (const auto& target : targets)
            EXPECT_NEAR(shares[target.address], target.weight / sum, 1e-8);
    }
}

TEST(Slots, redirections_are_read_as_they_were_written) {
    const std::vector<Redirection> all{
        {1},
        {2, {{{0x0A000001, 80, 3}}, {{0x7F000001, 0, 1}, {0x0A000001, 80, 3}}}},
        {3, {}, {{81, {}}, {82, {{{0x0A000001, 82, 1}}}}}, {0x0A000001, 0x0A000002}},
        {4, {}, {}, {0x0A000001}}};

    EXPECT_EQ(parse_redirections(encode(all)), all);
    EXPECT_EQ(parse_redirections(""), std::vector<Redirection>());
}

TEST(Slots, malformed_redirections_are_refused) {
    for (const auto* text : {"1 ",
                             "1 0 0",
                             "x 0 0 ",
                             "1 0 0 :0 0 0 ",
                             "1 0 0 :80 0 0 :80 0 0 ",
                             "1 0 0 :80 1 2130706433 80 1 0 ",
                             "1 0 0 @",
                             "1 0 0 @4294967296 ",
                             "1 4294967295 ",
                             "1 1 5 65536 1 0 ",
                             "1 1 5 80 0 0 ",
                             "1 1 2130706433 80 1 0 "})  // 127.0.0.1 for containers
        EXPECT_FALSE(parse_redirections(text)) << text;
}

}  // namespace
}  // namespace agent::connections
