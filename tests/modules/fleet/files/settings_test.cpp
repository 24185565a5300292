#include "modules/fleet/files/settings.hpp"

#include "tests/agent/configuration_text.hpp"

#include <gtest/gtest.h>

namespace {

TEST(ConfigFileSets, a_host_says_what_it_takes) {
    const auto config = tests::good(R"(
[[files]]
set = "web"
services = ["web"]
into = { "nginx.conf" = "/etc/nginx//nginx.conf", "site/" = "/etc/nginx/site/" }
check = ["/usr/sbin/nginx", "-t", "-c", "{dir}/nginx.conf"]
reload = "systemctl reload nginx"
timeout = "5s"
as_root = true
)");

    const agent::files::FilesConfig expected{
        "web",
        {"web"},
        {{"nginx.conf", "/etc/nginx/nginx.conf"}, {"site/", "/etc/nginx/site"}},
        {"/usr/sbin/nginx", "-t", "-c", "{dir}/nginx.conf"},
        {"/bin/sh", "-c", "systemctl reload nginx"},
        std::chrono::seconds(5),
        true};
    EXPECT_EQ(config.modules.get<agent::files::TakenSets>(), std::vector{expected});
}

TEST(ConfigFileSets, names_and_paths_stay_in_their_places) {
    for (const std::string into : {R"({ a = "etc/a" })",
                                   R"({ a = "/" })",
                                   R"({ a = "/etc/../a" })",
                                   R"({ "../a" = "/etc/a" })",
                                   R"({ a = "/etc/a", b = "/etc/a" })",
                                   R"({ "a/" = "/etc/a", b = "/etc/a/b" })",
                                   R"({ "a/" = "/etc/a", "a/b" = "/etc/b" })",
                                   R"({ a.conf = "/etc/a.conf" })",
                                   R"("/etc/a")"}) {
        const auto errors = tests::wrong("[[files]]\nset = \"web\"\ninto = " + into);
        ASSERT_EQ(errors.size(), 1U) << into;
        EXPECT_TRUE(errors.front().starts_with("3:")) << errors.front();
    }
}

TEST(ConfigFileSets, sets_have_names_and_paths_of_their_own) {
    const std::string web = "[[files]]\nset = \"web\"\ninto.a = \"/a\"\n";

    EXPECT_EQ(tests::wrong(web + web), (tests::Lines{"5: web", "6: /a /a"}));
    EXPECT_EQ(tests::wrong("[[files]]\n").size(), 2U);
    EXPECT_EQ(tests::wrong("[[files]]\nset = \"a/b\"\ninto.a = \"/a\"").size(), 1U);
}

}  // namespace
