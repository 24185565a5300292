#include "agent/base/host/service_manager.hpp"

#include "tests/support/notify_socket.hpp"

#include <gtest/gtest.h>

#include <array>
#include <cstdlib>
#include <sys/socket.h>

namespace agent::host {
namespace {

using Messages = std::vector<std::string>;

struct ServiceManagerTest : testing::Test {
    ~ServiceManagerTest() override { ::unsetenv("WATCHDOG_USEC"); }

    tests::NotifySocket systemd;
    ServiceManager manager;
};

TEST_F(ServiceManagerTest, systemd_hears_of_each_change_once) {
    manager.ready();
    manager.status("serving");
    manager.status("serving");
    manager.status("leaving");
    manager.stopping();

    EXPECT_EQ(systemd.received(),
              (Messages{"READY=1", "STATUS=serving", "STATUS=leaving", "STOPPING=1"}));
}

TEST_F(ServiceManagerTest, a_kept_socket_is_sent_with_its_name) {
    const auto store = ServiceManager::socket_store();

    store.keep("dns-udp", 0);

    std::array<char, 1000> text{};
    ::iovec part{text.data(), text.size()};
    alignas(::cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
    ::msghdr message{};
    message.msg_iov = &part;
    message.msg_iovlen = 1;
    message.msg_control = control.data();
    message.msg_controllen = control.size();
    ASSERT_GT(::recvmsg(systemd.descriptor(), &message, MSG_DONTWAIT), 0);
    EXPECT_NE(std::string(text.data()).find("FDNAME=dns-udp"), std::string::npos);
    const auto* descriptor = CMSG_FIRSTHDR(&message);
    ASSERT_NE(descriptor, nullptr);
    EXPECT_EQ(descriptor->cmsg_type, SCM_RIGHTS);
}

TEST_F(ServiceManagerTest, the_watchdog_is_fed_only_if_systemd_asks_for_it) {
    EXPECT_FALSE(ServiceManager::watchdog_period());

    ::setenv("WATCHDOG_USEC", "3000000", 1);

    EXPECT_EQ(ServiceManager::watchdog_period(), std::chrono::seconds(3));
}

TEST_F(ServiceManagerTest, without_a_bus_a_stop_is_no_restart) {
    EXPECT_FALSE(ServiceManager::is_restart());
}

TEST_F(ServiceManagerTest, without_a_bus_a_stop_may_be_a_shutdown) {
    EXPECT_FALSE(ServiceManager::host_stays_up());
}

}  // namespace
}  // namespace agent::host
