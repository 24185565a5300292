#pragma once
// Tells to which peers the TCP connections of this network namespace have failed to open.
//
// Fed by:  the kernel's reports of closed sockets (sock_diag), which need no privilege.
// Read by: SilenceWatch.
// Thread:  one at a time. It does not wait.
// Holds:   the kernel reports every socket while somebody listens. So it listens only for a minute
//          after the kernel has counted a failure, and it misses that first one. It leaves out the
//          test connections of agents.
// Source:  net/core/sock_diag.c, inet_diag_handler_get_info() and tcp_disconnect() of Linux.

#include "agent/base/host/interface.hpp"
#include "agent/base/host/sockets.hpp"
#include "coord/base/result.hpp"

#include <memory>
#include <set>

namespace agent::host {

class FailedConnects : public Interface {
public:
    // Returns the peers since the last call. The port is 0 if a blocking connect() has failed: the
    // kernel then forgets it. `expects_some`: listen also before the first failure.
    virtual coord::Result<std::set<Endpoint>> take(bool expects_some) = 0;
};

std::unique_ptr<FailedConnects> make_linux_failed_connects();

}  // namespace agent::host
