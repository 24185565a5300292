#pragma once
// Closes this host's connections to dead and unwanted instances: the verb `close` of the root duty.
//
// Fed by:  Closer, through RootWork.
// Thread:  that of the root duty.
// Holds:   it closes only sockets of `[connections] cgroup`, and none of the agent. A program gets
//          an ordinary reset if its socket can be borrowed, and otherwise ECONNABORTED. Sockets in
//          other network namespaces are closed only if they can be borrowed. A quiet connection
//          is probed first if it can be borrowed, so a request may take 1.2 s.
// Fails:   if `close_dead` and `close_hung` are off, or the kernel refuses.
//
// With `close_dead`, roster-host.service needs these lines in its drop-in:
//
//   CapabilityBoundingSet=CAP_NET_ADMIN CAP_SYS_PTRACE
//   SystemCallFilter=pidfd_getfd
//
// CAP_NET_ADMIN is for SOCK_DESTROY; the other two borrow sockets. The unit must not hide processes
// (ProtectProc=, PrivateUsers=). roster.service needs nothing.

#include "agent/base/config/settings/connections.hpp"
#include "coord/base/parsed.hpp"

#include <filesystem>
#include <string>
#include <string_view>

namespace agent::connections {

inline constexpr const char* close_verb = "close";

// `line` is a CloseRequest. Returns "reset=2 aborted=0", or "none".
coord::Parsed<std::string> close_dead(const config::ConnectionsConfig& config,
                                      const std::filesystem::path& data_dir,
                                      std::string_view line);
inline constexpr const char* nothing_closed = "none";

}  // namespace agent::connections
