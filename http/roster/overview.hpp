#pragma once
// Reports whether everything is well. If not: what is wrong, since when, why, and what to do next.
//
// Fed by:  Picture.
// Read by: `roster status`, the web page, monitoring.
// Thread:  http.
// Holds:   the body has absolute times only, so that a blocking query returns when something has changed.

#include "agent/status/overview/picture.hpp"
#include "http/roster/parts.hpp"
#include "http/server/gate.hpp"

#include <memory>
#include <string>

namespace http {

// {"Well", "Text", "Services", "Hosts", "Wrong", "OnPurpose", "Soon", "Notices", "Core", "Master",
// "LeftOut"}, and "Sites" if there are others.
// Blocks like every read. Also answers before the agent has read the catalog, and without the core.
coord::Task<Response> get_overview(StatusApi& api, const Request& request);

// For event streams: the same body, written once for all callers who see the same.
std::shared_ptr<const std::string> share_overview(Api& api, const Who& who);
// The service's line; {"Kind", "Name", "Gone"} if it has no instances any more. Empty if the caller
// cannot see it.
std::string write_service(Api& api, const Who& who, const std::string& name);

// The caller's rights. The result refers to `who`.
agent::overview::Reader reader_of(const Principal& who);

}  // namespace http
