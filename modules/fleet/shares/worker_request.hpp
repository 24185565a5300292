#pragma once
// One request of a worker that has no ZooKeeper client: resumes the worker's session, takes and
// gives up parts, and disconnects.
//
// Fed by:  routes/shares.
// Thread:  the one that runs `io`.
// Holds:   the agent keeps nothing: the worker's own requests keep its session alive, so the agent
//          may restart, and any agent may be asked. A request with an older ticket releases no part,
//          because it may be a late copy.
// Fails:   no_node if the worker's session has ended; operation_timeout; like Membership.

#include "modules/fleet/shares/membership.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace agent::shares {

struct Ticket {
    coord::SessionIdentity session;
    std::int32_t version = 0;  // of the worker's znode
};

std::string format(const Ticket& ticket);
std::optional<Ticket> parse_ticket(std::string_view text);

struct WorkerRequest {
    JoinRequest join_request;           // with a ticket, only the name of the share
    std::optional<Ticket> ticket = {};  // none: it joins
    Work work = {};
    bool leaves = false;
};

struct WorkerReply {
    Ticket ticket;
    Assignment assignment = {};
    // From when the worker sent its request. It must have stopped its parts then, unless it has a
    // later result.
    std::chrono::milliseconds valid_for{};
};

coord::Task<coord::Result<WorkerReply>>
serve_worker(boost::asio::io_context& io, coord::ClientOptions core, WorkerRequest asked);

}  // namespace agent::shares
