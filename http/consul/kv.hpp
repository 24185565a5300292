#pragma once
// /v1/kv: the key-value store. A missing key is 404, with the headers of a read.
//
// Fed by:  Router.
// Thread:  http. Reads use KvView. Writes run on the agent thread and return when the view has
//          them.
// Fails:   413 for a value above 512 KiB; 400 for invalid or conflicting parameters.

#include "http/server/message.hpp"

namespace http {

coord::Task<Response> get_kv(Api& api, const Request& request);
coord::Task<Response> put_kv(Api& api, const Request& request);
coord::Task<Response> delete_kv(Api& api, const Request& request);

Response refuse_key();  // it is empty or too long

}  // namespace http
