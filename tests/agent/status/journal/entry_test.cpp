#include "agent/status/journal/entry.hpp"

#include <gtest/gtest.h>

namespace agent::journal {
namespace {

Entry change() {
    return {.time_ms = 1000,
            .index = 7,
            .origin = 7,
            .kind = Subject::instance,
            .service = "web",
            .instance = "web-1",
            .host = "host1",
            .what = "state",
            .from = "passing",
            .to = "critical"};
}

TEST(Entry, has_an_id_of_twelve_digits_that_no_build_changes) {
    EXPECT_EQ(id_of(change()).size(), 12U);
    EXPECT_EQ(id_of(change()), "1b8cbbe91861");
}

TEST(Entry, has_the_same_id_whoever_saw_it_and_when) {
    auto seen_later = change();
    seen_later.time_ms += 50;
    seen_later.why = "while this agent was away";
    auto back = change();
    back.to = "passing";
    auto again = change();
    again.origin = 8;

    EXPECT_EQ(id_of(seen_later), id_of(change()));
    EXPECT_NE(id_of(back), id_of(change()));
    EXPECT_NE(id_of(again), id_of(change()));
}

TEST(Entry, is_about_a_service_an_instance_a_host_or_a_key) {
    auto entry = change();
    entry.key = "app/flags";

    for (const auto* name : {"", "web", "WEB", "web-1", "host1", "Host1", "app/flags"})
        EXPECT_TRUE(is_about(entry, name)) << name;
    for (const auto* name : {"we", "web-2", "host", "APP/FLAGS"})
        EXPECT_FALSE(is_about(entry, name)) << name;
}

TEST(Entry, is_found_by_the_name_that_it_is_printed_with) {
    const Entry odd{.kind = Subject::instance, .service = "db", .instance = "a@b\r", .host = "h1"};

    EXPECT_EQ(name_of(odd), "db a@b\r@h1");
    for (const auto* name : {"db a@b\r@h1", "db a@b\\r@h1", "a@b\\r@H1", "a@b\\r", "DB@h1"})
        EXPECT_TRUE(is_about(odd, name)) << name;
    for (const auto* name : {"db@h2", "a@b@h1", "@h1", "db@", "cluster"})
        EXPECT_FALSE(is_about(odd, name)) << name;
    EXPECT_TRUE(is_about({}, "cluster"));
}

TEST(Entry, is_found_by_a_prefix_of_its_key_and_by_a_key_of_its_prefix) {
    const Entry one{.kind = Subject::key, .key = "app/flag"};
    const Entry many{.kind = Subject::key, .key = "app/", .what = std::string(removed_by_prefix)};

    EXPECT_TRUE(is_about(one, "app/"));
    EXPECT_FALSE(is_about(one, "app"));
    EXPECT_TRUE(is_about(many, "app/flag"));
    EXPECT_FALSE(is_about(many, "apple"));
}

TEST(Entry, is_described_as_by_earlier_releases) {
    auto drained = change();
    drained.to = "draining";
    auto back = change();
    back.from = "maintenance";
    auto asked = change();
    asked.request = "PUT /v1/agent/reload";

    EXPECT_EQ(describe(change()), "passing -> critical");
    EXPECT_EQ(describe(drained), "draining on");
    EXPECT_EQ(describe(back), "maintenance off");
    EXPECT_EQ(describe(asked), "PUT /v1/agent/reload");
}

}  // namespace
}  // namespace agent::journal
