#include "agent/base/config/changed_keys.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace {

using agent::config::changed_keys;
using testing::ElementsAre;
using testing::IsEmpty;

TEST(ChangedKeys, are_those_that_came_went_or_have_another_value) {
    const std::vector<agent::config::ConfigText> before{
        {"a.toml", "node = \"a\"\nzone = \"x\"\n[dns]\nttl = \"1s\"\nlisten = [\"127.0.0.1:53\"]"}};
    const std::vector<agent::config::ConfigText> after{
        {"a.toml",
         "node = \"a\"\n[dns]\nttl = '1s'\nlisten = [\"127.0.0.2:53\"]\n[http]\nnames = []"}};

    EXPECT_THAT(changed_keys(before, after), ElementsAre("dns.listen", "http.names", "zone"));
    EXPECT_THAT(changed_keys(after, after), IsEmpty());
}

TEST(ChangedKeys, later_files_win_and_arrays_of_tables_are_joined) {
    const agent::config::ConfigText main{"a.toml", "node = \"a\"\n[[service]]\nname = \"web\""};

    EXPECT_THAT(changed_keys({main}, {main, {"b.toml", "node = \"a\""}}), IsEmpty());
    EXPECT_THAT(changed_keys({main}, {main, {"b.toml", "node = \"b\""}}), ElementsAre("node"));
    EXPECT_THAT(changed_keys({main}, {main, {"b.toml", "[[service]]\nname = \"db\""}}),
                ElementsAre("service"));
}

}  // namespace
