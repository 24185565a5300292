#include "agent/base/host/callers.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <gtest/gtest.h>

#include <array>
#include <fstream>
#include <optional>
#include <sched.h>
#include <string>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

namespace agent::host {
namespace {

using boost::asio::ip::tcp;

TEST(Callers, a_process_behind_loopback_has_its_user_and_its_place) {
    boost::asio::io_context io;
    tcp::acceptor listener(io, {tcp::v6(), 0});
    tcp::socket client(io);
    client.connect({boost::asio::ip::address_v4::loopback(), listener.local_endpoint().port()});
    auto served = listener.accept();

    auto caller = find_caller(served.native_handle());
    CallerPlaces().complete(caller);

    EXPECT_EQ(caller.address, "");
    EXPECT_EQ(caller.user, ::geteuid());
    EXPECT_FALSE(caller.user_name.empty());
    EXPECT_TRUE(caller.place);
}

TEST(Callers, a_process_behind_a_unix_socket_is_known_by_its_credentials) {
    std::array<int, 2> ends{};
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);

    auto caller = find_caller(ends[0]);
    CallerPlaces().complete(caller);
    ::close(ends[0]);
    ::close(ends[1]);

    EXPECT_EQ(caller.user, ::geteuid());
    EXPECT_TRUE(caller.process);
    ASSERT_TRUE(caller.place);
    EXPECT_FALSE(caller.place->is_contained);
}

TEST(Callers, a_client_that_has_closed_has_no_user) {
    boost::asio::io_context io;
    tcp::acceptor listener(io, {boost::asio::ip::address_v4::loopback(), 0});
    tcp::socket client(io);
    client.connect(listener.local_endpoint());
    auto served = listener.accept();
    client.close();

    const auto caller = find_caller(served.native_handle());

    EXPECT_FALSE(caller.user);
    EXPECT_TRUE(caller.is_nobody);
}

// What it has sent can still be read.
TEST(Callers, a_client_that_has_reset_its_connection_is_nobody) {
    boost::asio::io_context io;
    tcp::acceptor listener(io, {boost::asio::ip::address_v4::loopback(), 0});
    tcp::socket client(io);
    client.connect(listener.local_endpoint());
    client.set_option(boost::asio::socket_base::linger(true, 0));
    client.close();
    auto served = listener.accept();

    const auto caller = find_caller(served.native_handle());

    EXPECT_FALSE(caller.user);
    EXPECT_TRUE(caller.is_nobody);
}

TEST(Callers, a_control_group_tells_the_unit_and_whether_it_is_a_containers) {
    const auto unit = [](std::string_view group) { return place_in(group).unit; };
    EXPECT_EQ(unit("/system.slice/web.service"), "web.service");
    EXPECT_EQ(unit("/system.slice/system-web.slice/web@1.service"), "web@1.service");
    EXPECT_EQ(unit("/system.slice/web.service/ci.service"), "web.service") << "a name of its own";
    EXPECT_EQ(unit("/user.slice/user-1000.slice/user@1000.service/app.slice/x.service"), "");

    for (const auto* group : {"/",
                              "/init.scope",
                              "/system.slice/docker.service",
                              "/user.slice/user-0.slice/session-3.scope",
                              "/user.slice/user-0.slice/user@0.service/init.scope",
                              "/system.slice/web.service/.control",
                              "/system.slice/run-r12ab.scope",
                              "/system.slice/run-p1234-i5678.scope"})
        EXPECT_FALSE(place_in(group).is_contained) << group;
    for (const auto* group :
         {"/docker/0123abcd",
          "/system.slice/docker-0123abcd.scope",
          "/machine.slice/libpod-0123abcd.scope/container",
          "/system.slice/web.service/libpod-payload-0123abcd",
          "/kubepods.slice/kubepods-pod1.slice/cri-containerd-01.scope",
          "/lxc.payload.web",
          "/machine.slice/systemd-nspawn@web.service/payload",
          "/machine.slice/machine-web.scope/payload/init.scope",
          "/lxc.payload.web/system.slice/cron.service",
          "/user.slice/user-0.slice/user@0.service/app.slice/app-flatpak-org.x-1.scope",
          "/docker/0123abcd/.control"})
        EXPECT_TRUE(place_in(group, "/", [] { return true; }).is_contained) << group;
}

TEST(Callers, where_a_name_says_nothing_the_processes_tell) {
    const std::string user = "/user.slice/user-0.slice/user@0.service/";
    for (const auto& group :
         {user + "tmux-spawn-a07017d9.scope",
          user + "app.slice/app-tmux.slice/tmux-spawn-a07017d9.scope",
          user + "app.slice/app-org.gnome.Terminal.slice/vte-spawn-8a3864e7.scope",
          user + "app.slice/app-gnome-xterm-1234.scope",
          user + "app.slice/snap.firefox.firefox-1234.scope",
          std::string("/system.slice/backup.scope"),
          std::string("/system.slice/web.service/workers")}) {
        EXPECT_FALSE(place_in(group, "/", [] { return true; }).is_contained) << group;
        EXPECT_TRUE(place_in(group, "/", [] { return false; }).is_contained) << group;
        EXPECT_TRUE(place_in(group).is_contained) << group << ": nobody can tell";
    }
}

// A control group of the test's own.
class OwnGroup {
public:
    explicit OwnGroup(const std::string& name) {
        for (const std::string root : {"/sys/fs/cgroup", "/sys/fs/cgroup/unified"}) {
            if (::access((root + "/cgroup.controllers").c_str(), F_OK) != 0) continue;
            path_ = root + "/" + name;
            exists_ = ::mkdir(path_.c_str(), 0755) == 0;
        }
    }
    ~OwnGroup() {
        if (exists_) ::rmdir(path_.c_str());
    }
    OwnGroup(const OwnGroup&) = delete;
    OwnGroup& operator=(const OwnGroup&) = delete;
    [[nodiscard]] bool exists() const { return exists_; }
    void enter() const { std::ofstream(path_ + "/cgroup.procs") << 0; }

private:
    std::string path_;
    bool exists_ = false;
};

// Where a client in that group is, which has a PID namespace of its own if it is `nested`.
std::optional<CallerPlace> place_of_client(const OwnGroup& group, bool nested) {
    boost::asio::io_context io;
    tcp::acceptor listener(io, {boost::asio::ip::address_v4::loopback(), 0});
    const auto child = ::fork();
    if (child == 0) {
        if (nested) ::unshare(CLONE_NEWPID);  // for its children
        if (const auto inner = nested ? ::fork() : 0; inner != 0) {
            ::waitpid(inner, nullptr, 0);
            ::_exit(0);
        }
        group.enter();
        tcp::socket client(io);
        client.connect(listener.local_endpoint());
        char end = 0;
        static_cast<void>(::read(client.native_handle(), &end, 1));
        ::_exit(0);
    }
    auto served = listener.accept();
    auto caller = find_caller(served.native_handle());
    CallerPlaces().complete(caller);
    served.close();
    ::waitpid(child, nullptr, 0);
    return caller.place;
}

TEST(Callers, a_shell_in_a_scope_of_any_name_is_on_the_host_and_a_container_is_not) {
    const OwnGroup group("tmux-spawn-of-a-test.scope");
    if (!group.exists()) GTEST_SKIP() << (::geteuid() != 0 ? "needs root" : "needs cgroup v2");

    const auto shell = place_of_client(group, false);
    const auto container = place_of_client(group, true);

    ASSERT_TRUE(shell && container);
    EXPECT_FALSE(shell->is_contained);
    EXPECT_TRUE(container->is_contained);
}

TEST(Callers, beside_an_agent_in_a_container_are_on_its_host) {
    const auto* own = "/system.slice/docker-0123.scope";

    EXPECT_FALSE(place_in("/system.slice/docker-0123.scope", own).is_contained);
    EXPECT_TRUE(place_in("/system.slice/docker-4567.scope", own).is_contained);
    EXPECT_TRUE(place_in("/system.slice/docker-0123.scope/docker/89", own).is_contained);
    EXPECT_FALSE(place_in("/init.scope", own).is_contained);
}

}  // namespace
}  // namespace agent::host
