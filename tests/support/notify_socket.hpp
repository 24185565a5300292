#pragma once
// Stands in for systemd: the socket that services notify, and no system bus.
//
// Fed by:  ServiceManager, in tests of agent/base/host.
// Thread:  the test's.

#include "tests/support/temporary_directory.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/local/datagram_protocol.hpp>

#include <array>
#include <cstdlib>
#include <string>
#include <vector>

namespace tests {

// For tests of what asks the system bus: there is none.
class WithoutSystemBus {
public:
    WithoutSystemBus() {
        const auto nowhere = "unix:path=" + (directory_ / "none").string();
        ::setenv("DBUS_SYSTEM_BUS_ADDRESS", nowhere.c_str(), 1);
    }
    ~WithoutSystemBus() { ::unsetenv("DBUS_SYSTEM_BUS_ADDRESS"); }
    WithoutSystemBus(const WithoutSystemBus&) = delete;
    WithoutSystemBus& operator=(const WithoutSystemBus&) = delete;

private:
    const coord::TemporaryDirectory directory_;
};

// Listens where systemd does for a service of type "notify".
class NotifySocket {
public:
    NotifySocket() { ::setenv("NOTIFY_SOCKET", path_.c_str(), 1); }
    ~NotifySocket() { ::unsetenv("NOTIFY_SOCKET"); }
    NotifySocket(const NotifySocket&) = delete;
    NotifySocket& operator=(const NotifySocket&) = delete;

    // Returns the messages so far. A datagram arrives as soon as it is sent.
    std::vector<std::string> received() {
        std::vector<std::string> messages;
        std::array<char, 1000> buffer{};
        while (socket_.available() > 0) {
            const auto size = socket_.receive(boost::asio::buffer(buffer));
            messages.emplace_back(buffer.data(), size);
        }
        return messages;
    }
    int descriptor() { return socket_.native_handle(); }

private:
    const coord::TemporaryDirectory directory_;
    const std::string path_ = directory_ / "notify";
    const WithoutSystemBus no_bus_;
    boost::asio::io_context io_;
    boost::asio::local::datagram_protocol::socket socket_{
        io_, boost::asio::local::datagram_protocol::endpoint(path_)};
};

}  // namespace tests
