#include "coord/base/reporter.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace coord {
namespace {

TEST(Reporter, work_keeps_the_reporter_of_its_scope_and_gives_the_thread_its_own_back) {
    std::string seen;
    auto work = [&seen] {
        const ReporterScope scope(std::make_shared<Reporter>("one"));
        return with_reporter([&seen] { seen = current_reporter()->node(); });
    }();
    EXPECT_EQ(current_reporter()->node(), "");

    const ReporterScope scope(std::make_shared<Reporter>("other"));
    work();

    EXPECT_EQ(seen, "one");
    EXPECT_EQ(current_reporter()->node(), "other");
}

}  // namespace
}  // namespace coord
