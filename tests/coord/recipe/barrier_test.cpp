#include "coord/recipe/barrier.hpp"

#include "tests/support/recipe_test.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

using std::chrono::milliseconds;

class BarrierTest : public RecipeTest {
protected:
    struct Party {
        Party(Client& of, const std::string& path, std::size_t size)
            : client(of), barrier(of, path, size) {}
        Client& client;
        Barrier barrier;
        std::shared_ptr<std::optional<Result<void>>> entered;
    };
    Party& join(std::size_t size = 2) {
        auto& party = parties.emplace_back(connect(), path_of_test(), size);
        party.entered = start(party.barrier.enter());
        return party;
    }
    static bool is_through(const Party& party) { return party.entered->has_value(); }

    std::list<Party> parties;
};

INSTANTIATE_TEST_SUITE_P(Apache, BarrierTest, testing::Values(Oracle::apache));
INSTANTIATE_TEST_SUITE_P(Core, BarrierTest, testing::Values(Oracle::core));

TEST_P(BarrierTest, can_be_used_by_two_groups_in_turn) {
    for (int round = 0; round < 2; ++round) {
        auto& one = join();
        await([&] { return one.barrier.present() == 1; });
        EXPECT_FALSE(is_through(one));

        auto& other = join();

        await([&] { return is_through(one) && is_through(other); });
        run(one.client.close(milliseconds(1000)));
        run(other.client.close(milliseconds(1000)));
    }
}

TEST_P(BarrierTest, the_next_group_waits_until_the_previous_one_has_left) {
    auto& one = join();
    auto& other = join();
    await([&] { return is_through(one) && is_through(other); });
    auto& third = join();
    auto& fourth = join();
    run(one.client.close(milliseconds(1000)));
    await([&] { return third.barrier.present() == 1 && fourth.barrier.present() == 1; });
    EXPECT_FALSE(is_through(third) || is_through(fourth));

    run(other.client.close(milliseconds(1000)));

    await([&] { return is_through(third) && is_through(fourth); });
}

TEST_P(BarrierTest, refuses_a_size_that_differs_from_the_first) {
    auto& one = join();
    await([&] { return one.barrier.present() == 1; });

    auto& other = join(1);
    await([&] { return is_through(other); });
    EXPECT_EQ((*other.entered)->error(), Errc::bad_arguments);
    EXPECT_FALSE(is_through(one));
    run(other.client.close(milliseconds(1000)));

    auto& third = join();
    await([&] { return is_through(one) && is_through(third); });
}

TEST_P(BarrierTest, enter_returns_when_cancelled) {
    auto& one = join();
    await([&] { return one.barrier.present() == 1; });

    one.barrier.cancel();

    await([&] { return is_through(one); });
    EXPECT_EQ((*one.entered)->error(), Errc::operation_timeout);
}

}  // namespace
}  // namespace coord
