#pragma once
// Makes test connections: for held instances, this host's own ports, silent instances, witnesses,
// other sites and containers.
//
// Thread:  the one that runs `io`.
// Holds:   it sends no data. A test that the budget delays gets its whole timeout afterwards.
// Fails:   PortAnswer::untried.

#include "agent/base/host/interface.hpp"
#include "agent/base/net/connect.hpp"
#include "agent/base/net/endpoint.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>

namespace agent::host {

enum class Approach : std::uint8_t {
    connect,  // and close at once
    stay,     // connect, and wait for `timeout` again whether the peer speaks or closes
    // These two need an IP address. They reset the handshake before its last step, so no program sees them.
    knock,
    knock_next_door,  // It sends nothing to a router. IPv4 only.
};

struct PortTest {
    net::HostPort to;
    std::chrono::milliseconds timeout{};
    Approach approach = Approach::connect;
    net::Reach reach = net::Reach::outsiders;
};

enum class PortAnswer : std::uint8_t {
    untried,  // such as a name that does not resolve, or an address that is out of reach
    no_route,
    silent,  // until the timeout, or until ARP gave up
    refused,
    open,
};

struct PortResult {
    PortAnswer answer = PortAnswer::untried;
    std::chrono::microseconds took{};  // until the answer
    // Only with Approach::stay.
    bool has_greeted = false;
    bool was_closed = false;
};

class Prober : public Interface {
public:
    virtual coord::Task<PortResult> test(PortTest test) = 0;
};

inline constexpr std::size_t port_tests_max = 2048;  // at a time, of one prober

// Tests that have begun may outlive the prober.
std::unique_ptr<Prober> make_linux_prober(boost::asio::io_context& io,
                                          std::size_t tests_max = port_tests_max);

}  // namespace agent::host
