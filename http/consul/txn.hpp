#pragma once
// /v1/txn: several operations on the key-value store, all or none.
//
// Fed by:  Router.
// Thread:  http; the transaction runs on the agent thread.
// Fails:   409 with every operation that failed; 413 above 128 operations, or if it is too large.

#include "http/server/message.hpp"

namespace http {

coord::Task<Response> put_txn(Api& api, const Request& request);

}  // namespace http
