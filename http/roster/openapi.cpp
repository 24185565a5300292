#include "http/roster/openapi.hpp"

namespace http {

coord::Task<Response> get_openapi(Api&, const Request&) {
    static const auto document = std::make_shared<const std::string>(openapi_document());
    Response response;
    response.content_type = "application/json";
    response.shared = document;
    co_return response;
}

}  // namespace http
