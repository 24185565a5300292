#pragma once
// Serves the web page's files at /ui/.
//
// Fed by:  assets.
// Read by: browsers.
// Thread:  http.
// Holds:   the files have no data of the cluster, so they need no right. Their content policy allows
//          only this agent's scripts and styles, no markup from strings, and no frame around them.
// Fails:   404 for an unknown file, and with `http.page = false`; 403 for other hosts without TLS.

#include "http/server/message.hpp"

#include <optional>

namespace http::page {

// GET /ui/<file>; /ui redirects to /ui/.
coord::Task<Response> get_file(Api& api, const Request& request);
// GET /: redirects browsers to the page. Other clients get the agent's version.
coord::Task<Response> get_entrance(Api& api, const Request& request);

// Call it for requests without TLS. Refuses the page to other hosts: anyone on the network path
// could change its code and read the token. The networks of http.allow are trusted not to.
std::optional<Response> refuse_without_tls(const Request& request);

}  // namespace http::page
