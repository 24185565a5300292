#pragma once
// /v1/session: sessions, with which clients lock keys.
//
// Fed by:  Router.
// Thread:  http. Reads use ConsulView. Writes run on the agent thread and return when the view has
//          them.
// Fails:   with Consul's texts and its status 500, by which clients recognise them.

#include "http/server/message.hpp"

#include <string>

namespace http {

coord::Task<Response> put_session_create(Api& api, const Request& request);
coord::Task<Response> put_session_destroy(Api& api, const Request& request);
coord::Task<Response> put_session_renew(Api& api, const Request& request);
coord::Task<Response> get_session(Api& api, const Request& request);
coord::Task<Response> get_sessions_of_node(Api& api, const Request& request);
coord::Task<Response> get_sessions(Api& api, const Request& request);
// /v1/roster/master: the agent that ends sessions.
coord::Task<Response> get_master(Api& api, const Request& request);

// Returns a key that someone else's session has locked; empty: there is none. `of_tree`: searches
// all keys that begin with `key`.
coord::Task<std::string>
find_foreign_lock(Api& api, const Request& request, const std::string& key, bool of_tree);
// Records in the journal and the log that the request has taken this key, unless it is empty.
coord::Task<void> tell_taken(Api& api, const Request& request, std::string key);

}  // namespace http
