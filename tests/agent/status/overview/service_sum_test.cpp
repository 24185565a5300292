#include "agent/status/overview/service_sum.hpp"

#include "tests/support/publications.hpp"
#include "tests/support/random_service.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

using catalog::Hold;
using support::Instance;

const auto sum_host = support::make_node("host1", "10.0.0.1");
const Instance good{.node = sum_host};
const Instance failing{.node = sum_host, .health = Health::critical};
const Instance warning{.node = sum_host, .health = Health::warning};
const Instance drained{.node = sum_host, .draining = true};
const Instance held{.node = sum_host, .hold = Hold::last};

ServiceSum sum_of(const std::vector<Instance>& instances) {
    return sum_up(*support::make_service("web", instances), {});
}

TEST(ServiceSum, has_the_level_of_its_state) {
    EXPECT_EQ(sum_of({good, good}).level, Level::well);
    EXPECT_EQ(sum_of({}).level, Level::well);
    EXPECT_EQ(sum_of({good, drained}).level, Level::off);
    EXPECT_EQ(sum_of({good, warning}).level, Level::trouble);
    EXPECT_EQ(sum_of({held}).level, Level::trouble);
    EXPECT_EQ(sum_of({good, failing}).level, Level::trouble);
    EXPECT_EQ(sum_of({good, failing, failing}).level, Level::few);
    EXPECT_EQ(sum_of({good, drained, drained, drained}).level, Level::off) << "on purpose";
    EXPECT_EQ(sum_of({failing, failing}).level, Level::down);
    EXPECT_EQ(sum_of({drained}).level, Level::down) << "drains have emptied it";
}

TEST(ServiceSum, counts_what_is_in_an_answer) {
    const auto sum = sum_of({good, warning, failing, drained, held});

    EXPECT_EQ(sum.serving, 3U);
    EXPECT_EQ(sum.all, 5U);
}

TEST(ServiceSum, failed_instances_do_not_serve_though_they_stay_in_the_answers) {
    Instance open = failing;
    open.meta = {{"dns-none-healthy", "all"}};

    const auto sum = sum_of({open, failing});

    EXPECT_EQ(sum.serving, 0U);
    EXPECT_EQ(sum.level, Level::down);
    const auto strict =
        sum_up(*support::make_service("web", {open, warning}), {.worst = Health::passing});
    EXPECT_EQ(strict.serving, 1U) << "one that only warns is answered, and works";
}

TEST(ServiceSum, names_the_worst_instance_that_failed_first) {
    auto service = *support::make_service("web", {warning, failing, failing});
    support::edit(service)->at(0).since_ms = 1;
    support::edit(service)->at(1).since_ms = 9;
    support::edit(service)->at(2).since_ms = 5;

    const auto worst = sum_up(service, {}).worst;

    EXPECT_EQ(worst.instance, "web-3");
    EXPECT_EQ(worst.host, "host1");
    EXPECT_EQ(worst.since_ms, 5);
}

TEST(ServiceSum, counts_as_many_as_select_chooses_after_random_changes) {
    const verdict::Question question{.worst = Health::passing, .minds_meta = true};
    support::RandomService web(8, 70);
    for (int step = 0; step < 1000; ++step) {
        web.change();
        const auto chosen =
            std::ranges::count_if(select(*web.view(), question), [](const auto& one) {
                return is_in(one.rule) && one.instance->health() != Health::critical;
            });
        ASSERT_EQ(sum_up(*web.view(), question).serving, static_cast<std::size_t>(chosen)) << step;
    }
}

}  // namespace
}  // namespace agent::overview
