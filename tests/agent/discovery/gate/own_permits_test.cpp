#include "agent/discovery/gate/own_permits.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <gtest/gtest.h>

namespace agent::gate {
namespace {

class OwnPermitsTest : public testing::Test {
protected:
    OwnPermitsTest() { client.start(); }
    ~OwnPermitsTest() override { own->stop(); }

    HostPermits read() {
        EXPECT_FALSE(coord::run_task(io, own->flush()));
        const auto znode = coord::run_task(io, client.get_data(permits_path("host1"))).value();
        return decode_permits("host1", znode.data).value.value();
    }

    coord::RunningCore core;
    boost::asio::io_context io;
    coord::Client client{io, {.connect = "127.0.0.1:" + std::to_string(core.port()), .resume = {}}};
    host::BootTime now;
    std::shared_ptr<OwnPermits> own = std::make_shared<OwnPermits>(
        client, "host1", [] { return 0; }, [this] { return now; });
};

TEST_F(OwnPermitsTest, the_earlier_release_sees_repairs_but_never_beyond_the_session) {
    own->add(
        {.holder = "a", .work = Work::repair, .instances = {{"Web", "1"}}, .deadline = {600'000}});
    EXPECT_EQ(read().repairing, std::vector<std::string>{"web"});

    own->add({.holder = "b", .reboots = true, .deadline = {600'000}});
    EXPECT_TRUE(read().repairing.empty());
}

TEST_F(OwnPermitsTest, each_write_says_how_long_they_still_last) {
    own->add({.holder = "a", .deadline = {600'000}});
    now += std::chrono::minutes(4);
    own->add({.holder = "b", .deadline = {600'000}});
    EXPECT_EQ(read().permits.at(0).deadline, Deadline{360'000});

    now += std::chrono::minutes(6);
    EXPECT_TRUE(coord::run_until(io, [this] { return own->held().permits.size() == 1; }));
    EXPECT_EQ(read().permits.at(0).holder, "b");
}

TEST_F(OwnPermitsTest, their_number_is_limited) {
    for (std::size_t i = 0; i <= permits_max; ++i)
        own->add({.holder = std::to_string(i), .deadline = {600'000}});

    EXPECT_EQ(read().permits.size(), permits_max);
}

}  // namespace
}  // namespace agent::gate
