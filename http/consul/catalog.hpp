#pragma once
// /v1/catalog: every service and node of the datacenter, and external entries without an agent.
//
// Fed by:  Router.
// Thread:  http. Reads use CatalogView; writes run on the agent thread.

#include "http/server/message.hpp"

namespace http {

coord::Task<Response> get_datacenters(Api& api, const Request& request);
coord::Task<Response> get_nodes(Api& api, const Request& request);
coord::Task<Response> get_services(Api& api, const Request& request);
coord::Task<Response> get_catalog_service(Api& api, const Request& request);
coord::Task<Response> get_node(Api& api, const Request& request);
coord::Task<Response> get_node_services(Api& api, const Request& request);
// catalog/connect, catalog/gateway-services, health/connect and health/ingress: always empty, as
// there is no service mesh.
coord::Task<Response> get_mesh_services(Api& api, const Request& request);
coord::Task<Response> put_catalog_register(Api& api, const Request& request);
coord::Task<Response> put_catalog_deregister(Api& api, const Request& request);

}  // namespace http
