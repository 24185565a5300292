#include "coord/recipe/semaphore.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/test_ensemble.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <list>

namespace coord {
namespace {

class SemaphoreTest : public EnsembleTest {
protected:
    struct Party {
        Party(boost::asio::io_context& io,
              const std::string& address,
              const std::string& path,
              std::size_t owners_max)
            : client(io, options(address)), semaphore(client, {path}, owners_max) {
            client.start();
            spawn(
                io, "acquire", [this]() -> Task<void> { outcome = co_await semaphore.acquire(); });
        }
        static ClientOptions options(const std::string& address) {
            ClientOptions options;
            options.connect = address;
            return options;
        }
        [[nodiscard]] bool owns() const { return outcome && outcome->has_value(); }

        Client client;
        Semaphore semaphore;
        std::optional<Result<Zxid>> outcome;
    };

    Party& join(std::size_t owners_max = 2) {
        return parties.emplace_back(io, ensemble->address(), path_of_test(), owners_max);
    }
    template <class Condition>
    void await(Condition condition) {
        ASSERT_TRUE(run_until(io, condition));
    }
    std::size_t queue_length() {
        const auto path = path_of_test() + "/locks";
        return run_task(io, parties.front().client.get_children(path)).value().names.size() / 3;
    }

    boost::asio::io_context io;
    std::list<Party> parties;
};

INSTANTIATE_TEST_SUITE_P(Apache, SemaphoreTest, testing::Values(Oracle::apache));
INSTANTIATE_TEST_SUITE_P(Core, SemaphoreTest, testing::Values(Oracle::core));

TEST_P(SemaphoreTest, two_own_it_and_the_third_waits_until_one_leaves) {
    auto& first = join();
    auto& second = join();
    await([&] { return first.owns() && second.owns(); });
    auto& third = join();
    auto& fourth = join();
    await([&] { return queue_length() == 2; });
    EXPECT_FALSE(third.outcome || fourth.outcome);

    run_task(io, second.client.close(std::chrono::seconds(1)));

    await([&] { return third.owns() || fourth.owns(); });
    EXPECT_EQ(queue_length(), 1U);
}

TEST_P(SemaphoreTest, refuses_another_limit_while_it_has_owners) {
    auto& first = join();
    await([&] { return first.owns(); });

    auto& other = join(5);
    await([&] { return other.outcome.has_value(); });
    EXPECT_EQ(other.outcome->error(), Errc::bad_arguments);

    run_task(io, other.client.close(std::chrono::seconds(1)));
    run_task(io, first.client.close(std::chrono::seconds(1)));
    auto& later = join(5);
    await([&] { return later.owns(); });
}

TEST_P(SemaphoreTest, a_lock_and_a_semaphore_on_the_same_path_exclude_each_other) {
    auto& owner = join();
    await([&] { return owner.owns(); });
    Client client(io, Party::options(ensemble->address()));
    client.start();
    Lock lock(client, {path_of_test()});
    EXPECT_EQ(run_task(io, lock.acquire()).error(), Errc::bad_arguments);

    run_task(io, owner.client.close(std::chrono::seconds(1)));
    EXPECT_TRUE(run_task(io, lock.acquire()));
    auto& late = join();

    await([&] { return late.outcome.has_value(); });
    EXPECT_EQ(late.outcome->error(), Errc::not_empty);
}

TEST_P(SemaphoreTest, acquire_returns_when_cancelled) {
    auto& first = join();
    auto& second = join();
    await([&] { return first.owns() && second.owns(); });
    auto& third = join();
    await([&] { return queue_length() == 1; });

    third.semaphore.cancel();

    await([&] { return third.outcome.has_value(); });
    EXPECT_EQ(third.outcome->error(), Errc::operation_timeout);
}

}  // namespace
}  // namespace coord
