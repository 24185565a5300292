#include "coord/recipe/lock.hpp"

#include "tests/support/faulty_link.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/test_ensemble.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>

namespace coord {
namespace {

using std::chrono::milliseconds;
using testing::IsEmpty;
using testing::SizeIs;

class LockTest : public EnsembleTest {
protected:
    // A client that contends for the lock.
    struct Party {
        Party(boost::asio::io_context& context, const std::string& connect, LockRequest request)
            : io(context), client(io, options(connect)), lock(client, std::move(request)) {
            client.start();
        }
        static ClientOptions options(const std::string& connect) {
            ClientOptions options;
            options.connect = connect;
            options.session_timeout = milliseconds(4000);
            return options;
        }
        void contend() {
            spawn(io, "contend", [this]() -> Task<void> { outcome = co_await lock.acquire(); });
        }
        [[nodiscard]] bool owns() const { return outcome && outcome->has_value(); }
        [[nodiscard]] bool waits() const { return !outcome && !lock.ahead().empty(); }

        boost::asio::io_context& io;
        Client client;
        Lock lock;
        std::optional<Result<Zxid>> outcome;
    };

    Party& join(LockKind kind = LockKind::exclusive, const std::string& connect = {}) {
        const auto& address = connect.empty() ? ensemble->address() : connect;
        LockRequest request{path_of_test(), kind, "somebody"};
        parties.push_back(std::make_unique<Party>(io, address, std::move(request)));
        parties.back()->contend();
        return *parties.back();
    }
    template <class Condition>
    void await(Condition condition) {
        ASSERT_TRUE(run_until(io, condition));
    }
    std::vector<std::string> contenders() {
        return run_task(io, parties.front()->client.get_children(path_of_test())).value().names;
    }

    boost::asio::io_context io;
    std::vector<std::unique_ptr<Party>> parties;
};

INSTANTIATE_TEST_SUITE_P(Apache, LockTest, testing::Values(Oracle::apache));
INSTANTIATE_TEST_SUITE_P(Core, LockTest, testing::Values(Oracle::core));

TEST_P(LockTest, after_a_release_the_next_owner_gets_a_higher_fencing_number) {
    auto& first = join();
    await([&] { return first.owns(); });
    auto& second = join();
    await([&] { return second.waits(); });

    run_task(io, first.lock.release());
    await([&] { return second.owns(); });

    EXPECT_GT(**second.outcome, **first.outcome);
    EXPECT_THAT(contenders(), SizeIs(3));
}

TEST_P(LockTest, release_returns_if_it_has_no_permission) {
    Client maker(io, Party::options(ensemble->address()));
    maker.start();
    const Acl without_removal{perm::all & ~perm::remove, {"world", "anyone"}};
    std::vector<Op> ops{CreateOp{path_of_test(), "", CreateMode::persistent, {without_removal}}};
    ASSERT_EQ(run_task(io, maker.multi(std::move(ops)))->first_error(), Errc::ok);
    auto& owner = join();
    await([&] { return owner.owns(); });

    run_task(io, owner.lock.release());  // Throws if it hangs.

    EXPECT_THAT(contenders(), SizeIs(3)) << "the znodes go when the session ends";
    maker.abandon();
}

TEST_P(LockTest, the_next_contender_gets_the_lock_when_the_session_ends) {
    auto& first = join();
    await([&] { return first.owns(); });
    auto& second = join();
    await([&] { return second.waits(); });

    run_task(io, first.client.close(milliseconds(1000)));

    await([&] { return second.owns(); });
}

TEST_P(LockTest, readers_share_the_lock_while_a_writer_waits) {
    auto& reader = join(LockKind::shared);
    auto& other = join(LockKind::shared);
    await([&] { return reader.owns() && other.owns(); });
    auto& writer = join();
    await([&] { return writer.waits(); });

    run_task(io, reader.lock.release());
    run_task(io, other.lock.release());

    await([&] { return writer.owns(); });
}

TEST_P(LockTest, waits_for_contenders_of_other_clients) {
    Party other(io, ensemble->address(), {path_of_test()});
    const auto path = path_of_test();
    ASSERT_TRUE(run_task(io, other.client.ensure_path(path)));
    const auto mode = CreateMode::ephemeral_sequential;
    const auto kazoo = run_task(io, other.client.create(path + "/8f__lock__", "", mode)).value();
    const auto curator = run_task(io, other.client.create(path + "/_c_8e-lock-", "", mode)).value();

    auto& ours = join();
    await([&] { return ours.waits(); });
    ASSERT_TRUE(run_task(io, other.client.remove(curator.path)));
    await([&] { return ours.waits() && kazoo.path.ends_with(ours.lock.ahead()); });
    ASSERT_TRUE(run_task(io, other.client.remove(kazoo.path)));

    await([&] { return ours.owns(); });
}

TEST_P(LockTest, a_cancelled_contender_leaves_the_queue) {
    auto& first = join();
    await([&] { return first.owns(); });
    auto& second = join();
    await([&] { return second.waits(); });

    second.lock.cancel();
    await([&] { return second.outcome.has_value(); });
    run_task(io, second.lock.release());

    EXPECT_EQ(second.outcome->error(), Errc::operation_timeout);
    EXPECT_THAT(contenders(), SizeIs(3));
}

// Whichever request or reply is lost, the client has exactly one place in the queue, and leaves
// none behind.
TEST_P(LockTest, a_lost_connection_leaves_one_place_in_the_queue) {
    FaultyLink link(io, ensemble->port());
    for (std::size_t bytes = 50; bytes < 700; bytes += 50) {
        link.cut_after(bytes);
        auto& contender = join(LockKind::exclusive, link.address());
        await([&] { return contender.owns(); });

        EXPECT_THAT(contenders(), SizeIs(3)) << bytes;
        run_task(io, contender.lock.release());
        EXPECT_THAT(contenders(), IsEmpty()) << bytes;
    }
}

TEST_P(LockTest, a_resumed_session_finds_its_lock_again) {
    auto& first = join();
    await([&] { return first.owns(); });
    auto resumed = Party::options(ensemble->address());
    resumed.resume = first.client.session();
    first.client.abandon();

    Client client(io, resumed);
    client.start();
    Lock lock(client, {path_of_test()});

    EXPECT_EQ(run_task(io, lock.acquire()).value(), **first.outcome);
}

TEST_P(LockTest, queue_numbers_restart_before_they_run_out) {
    LockRequest request{path_of_test()};
    request.renew_at = 1;
    Party party(io, ensemble->address(), request);

    for (int i = 0; i < 2; ++i) {
        ASSERT_TRUE(run_task(io, party.lock.acquire()));
        const auto names = run_task(io, party.client.get_children(path_of_test())).value().names;
        EXPECT_THAT(names, testing::Contains(testing::EndsWith("__lock__0000000000")));
        run_task(io, party.lock.release());
    }
}

TEST_P(LockTest, returns_the_error_if_it_cannot_be_acquired) {
    Party party(io, ensemble->address(), {"/zookeeper/quota/a//b"});

    EXPECT_EQ(run_task(io, party.lock.acquire()).error(), Errc::bad_arguments);
}

}  // namespace
}  // namespace coord
