#include "modules/fleet/files/set_view.hpp"

#include <gtest/gtest.h>

namespace agent::files {
namespace {

TEST(FilesSetView, a_hosts_state_follows_from_its_report_and_the_decision) {
    const Decision decision{.common = {2, "b"}, .rolling = Label{3, "c"}};
    const auto state = [&](const SetReport& report) {
        return view_host(decision, "h", &report).state;
    };

    EXPECT_EQ(view_host(decision, "h", nullptr), (HostView{"h", HostState::away, 0, 2}));
    EXPECT_EQ(state({{1, "a"}}), HostState::behind);
    EXPECT_EQ(state({{1, "a"}, "disk full"}), HostState::failed);
    EXPECT_EQ(state({{2, "b"}}), HostState::active);
    EXPECT_EQ(state({{3, "c"}}), HostState::active);
    EXPECT_EQ(state({.label = {2, "b"}, .edits = "/etc/a"}), HostState::edited);
}

}  // namespace
}  // namespace agent::files
