#include "modules/fleet/commands/version_diff.hpp"

#include <gtest/gtest.h>

namespace agent::cli::fleet {
namespace {

TEST(VersionDiff, shows_changed_added_and_removed_files) {
    const NamedFiles from{"v1", {{"a", {"1\n"}}, {"gone", {"x\n"}}, {"same", {"x\n"}}}};
    const NamedFiles to{"v2", {{"a", {"2\n"}}, {"empty", {}}, {"same", {"x\n"}}}};

    EXPECT_EQ(diff_versions(from, to).value,
              "--- v1/a\n+++ v2/a\n@@ -1 +1 @@\n-1\n+2\n"
              "--- /dev/null\n+++ v2/empty\n"
              "--- v1/gone\n+++ /dev/null\n@@ -1 +0,0 @@\n-x\n");
    EXPECT_EQ(diff_versions(to, to).value, "");
}

}  // namespace
}  // namespace agent::cli::fleet
