#pragma once
// /v1/roster/journal: what has changed, who did it and why.
//
// Fed by:  Router.
// Thread:  http. The journal belongs to the agent's thread.
// Holds:   callers see the entries of what they may read. With ?index, a request waits for new
//          entries, as Consul's blocking queries do.

#include "agent/status/journal/entry.hpp"
#include "http/roster/parts.hpp"
#include "http/server/gate.hpp"

namespace http {

// Whether the caller must not see what the entry is about.
bool is_hidden(const Principal& who, const agent::journal::Entry& entry);

coord::Task<Response> get_journal(StatusApi& api, const Request& request);

}  // namespace http
