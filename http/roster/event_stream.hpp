#pragma once
// Tells a client of each change as it happens: /v1/roster/events, as text/event-stream.
//
// Fed by:  EventFeed, Picture.
// Read by: web pages, and programs outside.
// Thread:  http.
// Holds:   the overview comes first, and again when it has changed; then each changed service, and
//          each new entry of the journal. A client that sends Last-Event-ID also gets those that it
//          missed, or "reset" if they were too many. Changes within a fifth of a second travel
//          together. The stream ends after ten minutes, and when the rights change; clients
//          reconnect by themselves.
// Fails:   429 if too many clients wait.

#include "http/server/message.hpp"

namespace http {

coord::Task<Response> get_event_stream(Api& api, const Request& request);

}  // namespace http
