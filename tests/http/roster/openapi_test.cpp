#include "http/roster/openapi.hpp"

#include "tests/http/face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

TEST(OpenApi, is_served) {
    const Face face;

    EXPECT_EQ(face.get("/v1/roster/openapi").body, openapi_document());
}

}  // namespace
}  // namespace http
