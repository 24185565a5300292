#include "agent/base/model/secret_text.hpp"

#include <gtest/gtest.h>

namespace agent {
namespace {

TEST(SecretText, paths_names_and_addresses_may_be_quoted) {
    for (const auto* text : {"8o",
                             "/run/secrets/cluster-secret",
                             "secrets/ClusterSecret_2",
                             "a-long-name-of-a-file.pem",
                             "server-1.datacenter.internal",
                             "http://host.example/health/ready",
                             "web@1.service"})
        EXPECT_FALSE(may_be_secret(text)) << text;
}

TEST(SecretText, keys_tokens_and_passwords_may_not) {
    for (const auto* text : {"AQDx/aq1v+Zk0p3bb9mWcT7yLr2uNe5",
                             "/Hq1vZk0p3a9mWcT7yLr2uNe5a/b=",
                             "5f1c2b7e-0000-4000-8000-000000000001",
                             "-----BEGIN KEY-----\na.b",
                             "u:p@db",
                             "http://host/?key=1"})
        EXPECT_EQ(quote_unless_secret(text), hidden_value) << text;
}

TEST(SecretText, some_keys_may_have_a_secret_in_any_value) {
    for (const auto* key : {"token", "cookie_secrets", "header.X-Key", "args", "script"})
        EXPECT_TRUE(may_hold_secret(key)) << key;
    for (const auto* key : {"port", "enable_script_checks", "body_bytes_max"})
        EXPECT_FALSE(may_hold_secret(key)) << key;
}

TEST(SecretText, a_command_is_named_by_its_program) {
    EXPECT_EQ(name_command("systemctl reload nginx"), "systemctl reload nginx");
    EXPECT_EQ(name_command("mysqladmin ping -pword"), "mysqladmin …");
    EXPECT_EQ(name_command("redis-cli auth word"), "redis-cli …");
    EXPECT_EQ(name_command("/bin/unlock word"), "/bin/unlock …");
    EXPECT_EQ(name_command("unlock<<<word"), "unlock<…");
    EXPECT_EQ(name_command("unlock\tword"), "unlock\t…");
    EXPECT_EQ(name_command("/bin/systemctl daemon-reload; unlock word"), "/bin/systemctl …");
    EXPECT_EQ(name_command("service nginx reload word"), "service nginx reload …");
    EXPECT_EQ(name_command("curl http://host/hook/word"), "curl …");
    EXPECT_EQ(name_command("PGPASSWORD=word psql"), "PGPASSWORD=…");
    EXPECT_EQ(name_command(""), "");
}

TEST(SecretText, only_the_line_of_a_shell_is_named_instead_of_the_program) {
    EXPECT_EQ(name_arguments({"/bin/sh", "-c", "unlock word"}), "unlock …");
    EXPECT_EQ(name_arguments({"unlock", "two words"}), "unlock");
    EXPECT_EQ(name_arguments({"unlock", "-c", "two words"}), "unlock");
    EXPECT_EQ(name_arguments({"sh", "-c", "unlock \"$0\"", "two words"}), "sh");
}

}  // namespace
}  // namespace agent
