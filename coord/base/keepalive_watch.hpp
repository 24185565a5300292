#pragma once
// Notices that the kernel at the other end of a TCP connection has fallen silent. That kernel answers
// keepalive probes even while its program is paused, and without waking it.
//
// Fed by:  TCP_INFO of the sockets, about once a second for each.
// Read by: Server, for its agents and the other servers; ClientSession, for its server.
// Thread:  the one that runs `io`.
// Holds:   it closes no connection. In the first second of a silence, it probes every 100 ms.
// Fails:   a socket that is not TCP is never silent. A proxy answers in place of the host behind it.

#include "coord/base/loop.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>

namespace coord {

struct Keepalive {
    enum class Event : std::uint8_t { fell_silent, stays_silent, answers_again, closed };

    Event event{};
    std::chrono::milliseconds silence{};     // since the last packet, less a round trip
    std::chrono::milliseconds unanswered{};  // It has left packets unanswered for at least so long.
};

class KeepaliveWatch {
public:
    using Socket = std::function<int()>;  // returns -1 once the socket is closed
    // It hears only of silent sockets.
    using Listener = std::function<void(const Keepalive&)>;

    // A silence is noticed up to `delay` late. Looks fall on multiples of `period` if that allows it.
    KeepaliveWatch(boost::asio::io_context& io,
                   std::chrono::milliseconds period,
                   std::chrono::milliseconds delay);

    void add(Socket socket, Listener listener);
    void stop() { looking_.stop(); }

private:
    struct Watched {
        Socket socket;
        Listener listener;
        bool is_silent = false;
    };

    void look();
    void look_at(Watched watched, Loop::Time now);
    void schedule(Watched watched, Loop::Time latest, Loop::Time now);

    const std::chrono::milliseconds period_;
    const std::chrono::milliseconds delay_;
    std::multimap<Loop::Time, Watched> due_;
    Loop looking_;
};

}  // namespace coord
