#include "modules/fleet/jobs/progress.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

TEST(ProgressLine, is_read_as_people_write_it) {
    EXPECT_EQ(parse_progress("40 copying a b\n"),
              (Progress{ProgressState::running, 40, "copying a b"}));
    EXPECT_EQ(parse_progress("7%"), (Progress{ProgressState::running, 7}));
    EXPECT_EQ(parse_progress("100"), (Progress{ProgressState::done, 100}));
    EXPECT_EQ(parse_progress("failed 100 no space"),
              (Progress{ProgressState::failed, 100, "no space"}));
    for (const auto* line : {"", "101", "-1", "half", "done", "4.5"})
        EXPECT_FALSE(parse_progress(line)) << line;
}

TEST(ProgressLine, a_text_cannot_give_a_result) {
    const Progress progress{ProgressState::running, 5, "done 100"};

    EXPECT_EQ(parse_progress(format(progress)), progress);
}

TEST(ProgressLine, any_name_is_one_znode) {
    const ProgressName name{"lock//a@b", "host@1"};

    const auto path = progress_path(name);

    EXPECT_EQ(path.rfind('/'), progress_root.size());
    EXPECT_EQ(read_progress_name(path.substr(progress_root.size() + 1)), name);
    EXPECT_EQ(read_progress_name("import"), ProgressName{"import"});
}

}  // namespace
}  // namespace agent::jobs
