#pragma once
// Listening sockets that survive a restart of this process, so that no query is lost and no client
// refused.
//
// Fed by:  main, with the sockets that systemd kept from the previous process, and where to keep ours.
// Read by: dns and http, when they bind.
// Thread:  agent.
// Holds:   an inherited socket is only used for the address that it is bound to. Several sockets of
//          one address keep their order.
// Fails:   never: a socket that no listener wants is closed, and logged.

#include <boost/asio/ip/address.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace agent::net {

// Keeps sockets while no process has them.
struct SocketStore {
    std::function<void(const std::string& name, int descriptor)> keep;
    std::function<void(const std::string& name)> remove;  // all of that name
};

class KeptSockets {
public:
    struct Inherited {
        std::string name;  // in the store
        int descriptor = -1;
    };

    KeptSockets(const std::vector<Inherited>& inherited, SocketStore store);
    ~KeptSockets();
    KeptSockets(const KeptSockets&) = delete;
    KeptSockets& operator=(const KeptSockets&) = delete;

    // Returns an inherited socket of this type (SOCK_DGRAM, SOCK_STREAM) that is bound there; -1 if
    // there is none. The caller owns it.
    int take(int type, const boost::asio::ip::address& address, std::uint16_t port);
    // The same for the Unix socket with this path.
    int take(const std::string& path);
    // Registers a bound socket for the next process. It must stay open until settle().
    void keep(int descriptor) { ours_.push_back(descriptor); }
    // Call it once all listeners are bound.
    void settle();

private:
    void give_way(const boost::asio::ip::address& address, std::uint16_t port);

    std::multimap<std::string, Inherited> inherited_;  // by where they are bound
    std::vector<int> ours_;
    SocketStore store_;
};

}  // namespace agent::net
