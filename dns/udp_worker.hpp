#pragma once
// One UDP socket and the loop that answers its queries in batches.
//
// Fed by:  DNS clients; Forwarder, with replies to forwarded queries.
// Read by: DNS clients; Forwarder; Server (counters).
// Thread:  run() has its own thread. request_stop() can be called on any thread; forwarded replies
//          are sent on the forward thread.
// Holds:   each reply is written into the buffer of its query. Answering a query neither allocates
//          nor logs. A batch takes two system calls.
// Fails:   the constructor throws std::system_error if it cannot bind the address. A reply that the
//          kernel refuses is counted; the rest of the batch is still sent.

#include "agent/base/net/kept_sockets.hpp"
#include "dns/answering/counters.hpp"
#include "dns/answering/forwarded_query.hpp"
#include "dns/answering/rate_limiter.hpp"
#include "dns/answering/responder.hpp"
#include "dns/update/updater.hpp"

#include <boost/asio/ip/address.hpp>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>

namespace dns {

struct UdpOptions {
    boost::asio::ip::address address;
    std::uint16_t port = 0;
    std::size_t udp_bytes_max = 1232;
    std::uint64_t seed = 0;
    RateLimit limit = {};                              // this worker's share of the limit
    std::function<std::uint32_t()> unix_seconds = {};  // empty: the time is always 0
    ForwardQueue* forward = nullptr;                   // for queries outside our zones
    TakeUpdate take_update = {};                       // empty: updates get NOTIMP
    agent::net::KeptSockets* sockets = nullptr;        // used by the constructor only
    const std::atomic<bool>* answers = nullptr;        // Queries wait while this is false.
    Addresses addresses = Addresses::as_configured;
    ForwardQueue* gaps = nullptr;  // for names that the agent does not follow
};

class UdpWorker {
public:
    UdpWorker(UdpOptions options, const Responder& responder);
    ~UdpWorker();
    UdpWorker(const UdpWorker&) = delete;
    UdpWorker& operator=(const UdpWorker&) = delete;

    // Returns after request_stop(): at once, or within 0.1 s for a kept socket.
    void run();
    void request_stop();
    [[nodiscard]] const Counters& counters() const;

private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace dns
