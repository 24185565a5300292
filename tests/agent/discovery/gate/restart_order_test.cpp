#include "agent/discovery/gate/restart_order.hpp"

#include "tests/support/now_at.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::gate {
namespace {

// web-1@h1 has restarted, and has had its health since the time 0. web-2@h2 wants to restart.
struct RestartOrder : testing::Test {
    using Names = std::vector<std::string>;
    static constexpr std::int64_t later_ms = 60'000;

    [[nodiscard]] Names find(Health health, std::int64_t now_ms, bool is_held) const {
        const auto web = support::make_service(
            "web", {{.node = support::make_node("h1", "10.0.0.1"), .health = health}});
        AllPermits held;
        if (is_held) held.push_back(std::make_shared<HostPermits>(HostPermits{"h1", {permit}}));
        return find_earlier_restarts(
            restart, held, web.get(), now_ms, support::now_at(now_ms).steady);
    }

    const Names first{"web-1@h1"};
    Restart restart{"web", "web-2@h2", "key change 7"};
    Permit permit{.work = Work::restart,
                  .why = "key change 7",
                  .instances = {{"web", "web-1"}},
                  .until_ms = later_ms + 1};
};

TEST_F(RestartOrder, waits_for_a_holder_even_while_it_still_serves) {
    EXPECT_EQ(find(Health::passing, later_ms, true), first);
    EXPECT_EQ(find(Health::passing, later_ms + 1, true), Names()) << "the permit has run out";
}

TEST_F(RestartOrder, remembers_an_instance_until_it_has_served_for_a_while) {
    restart.earlier = first;

    EXPECT_EQ(find_earlier_restarts(restart, {}, nullptr, later_ms, {}), first) << "it is gone";
    EXPECT_EQ(find(Health::critical, later_ms, false), first);
    EXPECT_EQ(find(Health::passing, 100, false), first);
    EXPECT_EQ(find(Health::passing, later_ms, false), Names());
}

TEST_F(RestartOrder, ignores_another_change_a_recovery_and_itself) {
    restart.change = "key change 8";
    EXPECT_EQ(find(Health::critical, later_ms, true), Names());

    restart.change = permit.why;
    permit.instances.front().served = false;
    EXPECT_EQ(find(Health::critical, later_ms, true), Names());

    permit.instances.front().served = true;
    restart.instance = first.front();
    EXPECT_EQ(find(Health::critical, later_ms, true), Names());
}

}  // namespace
}  // namespace agent::gate
