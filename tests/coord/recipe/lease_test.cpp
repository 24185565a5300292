#include "coord/recipe/lease.hpp"

#include "tests/support/faulty_link.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

using std::chrono::milliseconds;
using Time = SignsOfLife::Time;

Time at(int ms) { return Time(milliseconds(ms)); }

TEST(SignsOfLife, a_sync_proves_requests_sent_a_quarter_of_the_timeout_earlier) {
    SignsOfLife signs;
    const milliseconds timeout(4000);
    signs.heard({at(0)}, timeout);
    signs.heard({at(500)}, timeout);
    signs.confirmed({at(999)}, timeout);
    EXPECT_EQ(signs.last_proof(), std::nullopt);

    signs.confirmed({at(1600)}, timeout);

    EXPECT_EQ(signs.last_proof(), at(500));
}

TEST(SignsOfLife, requests_that_the_network_held_back_together_prove_nothing) {
    SignsOfLife signs;
    const milliseconds timeout(4000);
    signs.confirmed({.sent = at(0), .answered = at(2000)}, timeout);
    signs.confirmed({.sent = at(1500), .answered = at(2001)}, timeout);
    EXPECT_EQ(signs.last_proof(), std::nullopt);

    signs.confirmed({.sent = at(2600), .answered = at(2610)}, timeout);

    EXPECT_EQ(signs.last_proof(), at(1500));
}

TEST(SignsOfLife, opening_a_session_is_a_proof) {
    SignsOfLife signs;
    signs.opened(at(700));
    signs.confirmed({at(800)}, milliseconds(4000));

    EXPECT_EQ(signs.last_proof(), at(700));
}

class LeaseTest : public testing::Test {
protected:
    static ServerOptions quick() {
        ServerOptions options;
        options.tick = milliseconds(50);
        options.session_timeout_min = milliseconds(100);
        return options;
    }
    static ClientOptions through(const FaultyLink& link) {
        ClientOptions options;
        options.connect = link.address();
        options.session_timeout = milliseconds(2000);
        return options;
    }
    void create() { ASSERT_TRUE(run_task(io, client.create("/ours", "", CreateMode::ephemeral))); }

    boost::asio::io_context io;
    RunningCore core{quick()};
    FaultyLink link{io, core.port()};
    Client client{io, through(link)};
};

TEST_F(LeaseTest, begins_in_a_new_session_and_runs_out_without_a_server) {
    Lease lease(client);
    client.start();
    create();
    ASSERT_TRUE(run_task(io, lease.begin("/ours")));

    link.set_silent(true);

    run_task(io, lease.runs_out(90));
}

TEST_F(LeaseTest, continues_if_another_server_can_be_reached) {
    auto options = through(link);
    options.session_timeout = milliseconds(5000);
    Client patient(io, options);
    Lease lease(patient);
    patient.start();
    ASSERT_TRUE(run_task(io, patient.create("/ours", "", CreateMode::ephemeral)));
    ASSERT_TRUE(run_task(io, lease.begin("/ours")));
    bool is_over = false;
    spawn(io, "runs out", [&]() -> Task<void> {
        co_await lease.runs_out(70);
        is_over = true;
    });
    const auto before = patient.attached_after();
    ASSERT_TRUE(patient.set_servers("127.0.0.1:" + std::to_string(core.port())));

    link.set_silent(true);

    ASSERT_TRUE(run_until(io, [&] { return is_over || patient.attached_after() > before; }));
    EXPECT_FALSE(is_over);
    lease.end();
    ASSERT_TRUE(run_until(io, [&] { return is_over; }));
}

TEST_F(LeaseTest, begins_in_an_old_session_once_it_is_proven_alive) {
    client.start();
    create();
    Lease lease(client);

    EXPECT_TRUE(run_task(io, lease.begin("/ours")));
}

TEST_F(LeaseTest, runs_out_when_somebody_deletes_the_znode) {
    Lease lease(client);
    client.start();
    create();
    ASSERT_TRUE(run_task(io, lease.begin("/ours")));

    ASSERT_TRUE(run_task(io, client.remove("/ours")));

    run_task(io, lease.runs_out(90));
    EXPECT_FALSE(run_task(io, lease.begin("/ours")));
}

TEST_F(LeaseTest, runs_out_with_its_session) {
    Lease lease(client);
    client.start();
    create();
    ASSERT_TRUE(run_task(io, lease.begin("/ours")));

    client.abandon();

    run_task(io, lease.runs_out(90));
}

}  // namespace
}  // namespace coord
