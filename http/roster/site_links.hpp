#pragma once
// /v1/roster/sites/invite, join and link/: links this cluster to other sites, and removes links.
//
// Fed by:  Router.
// Read by: `roster sites invite`, `roster sites join`, `roster sites remove`.
// Thread:  http; the work is done on the agent thread.
// Fails:   409 with the reason; 404 for an unknown site. Callers on other hosts can only remove.

#include "http/roster/parts.hpp"

namespace http {

// These take ?name, ?export and ?wan. They return 202 if the agent restarts: then ask again.
// Also takes ?address. Returns {"Name", "Token"}.
coord::Task<Response> put_site_invite(SiteApi& api, const Request& request);
// The body is the token. Returns {"Name", "Site"}.
coord::Task<Response> put_site_join(SiteApi& api, const Request& request);

// A host without a server passes it on to one.
coord::Task<Response> delete_site_link(SiteApi& api, const Request& request);

}  // namespace http
