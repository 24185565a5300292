#pragma once
// Complements the web page's event stream with a sign of life, and with the earlier changes.
//
// Thread:  http.
// Fails:   404 if the page is off; 400 without a duration.

#include "http/roster/parts.hpp"

namespace http::page {

// {"Node", "Datacenter", "Version", "NowMs", "Caller"}. The page asks every few seconds, so it
// notices an agent that hangs and a token that has expired.
coord::Task<Response> get_pulse(Api& api, const Request& request);
// {"KnownFromMs", "Entries"}: the journal's newest entries `since` a duration, about a `service` or
// a `name`. No entry after KnownFromMs is missing.
coord::Task<Response> get_changes(StatusApi& api, const Request& request);

}  // namespace http::page
