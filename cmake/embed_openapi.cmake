# Writes the source that puts the OpenAPI document into the program: cmake -DDOCUMENT=file -DOUTPUT=source -P embed_openapi.cmake

file(READ ${DOCUMENT} text)
file(WRITE ${OUTPUT} "#include <string_view>

namespace http {
std::string_view openapi_document() { return R\"openapi(${text})openapi\"; }
}
")
