#include "http/roster/openapi.hpp"

namespace http {

coord::Task<Response> get_openapi(Api&, const Request&) {
    static const auto document = std::make_shared<const Body>(openapi_document());
    Response response;
    response.content_type = "application/json";
    // A body's compressed form belongs to one http thread, and tests run several servers.
    response.shared = std::make_shared<const Body>(document->pieces(), document->hash());
    co_return response;
}

}  // namespace http
