#include "http/roster/quarantine.hpp"

#include "tests/http/face.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>

namespace http {
namespace {

TEST(QuarantineApi, lists_what_is_set_aside_and_restores_it) {
    const coord::TemporaryDirectory directory;
    const auto file = directory / "crashes";
    std::ofstream(file) << "web/1\nweb/1\nweb/1\nonce\n";
    agent::checks::Quarantine quarantine(file);
    const Face face({}, {}, &quarantine);

    EXPECT_EQ(face.get("/v1/roster/quarantine").body,
              R"([{"CheckID":"web/1","ServiceID":"","Crashes":3}])");
    EXPECT_EQ(face.put("/v1/roster/quarantine/restore/once").status, 404);
    EXPECT_EQ(face.put("/v1/roster/quarantine/restore/web%2F1").status, 200);
    EXPECT_EQ(face.get("/v1/roster/quarantine").body, "[]");
}

}  // namespace
}  // namespace http
