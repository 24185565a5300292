#pragma once
// /v1/query: prepared queries, executed on this agent's catalog.
//
// Fed by:  Router.
// Thread:  http. Reads use ConsulView and CatalogView. Writes run on the agent thread.
// Fails:   404 "Query not found"; 500 with Consul's texts for definitions that it refuses.

#include "http/server/message.hpp"

namespace http {

coord::Task<Response> put_query_create(Api& api, const Request& request);
coord::Task<Response> get_queries(Api& api, const Request& request);
// One query; also execute and explain.
coord::Task<Response> get_query(Api& api, const Request& request);
coord::Task<Response> put_query(Api& api, const Request& request);
coord::Task<Response> delete_query(Api& api, const Request& request);

}  // namespace http
