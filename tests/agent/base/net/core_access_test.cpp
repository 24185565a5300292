#include "agent/base/net/core_access.hpp"

#include <boost/json/serialize.hpp>
#include <gtest/gtest.h>

namespace agent::net {
namespace {

TEST(CoreAccess, what_the_agent_says_is_what_a_command_connects_with) {
    coord::ClientOptions options;
    options.connect = "zk1:2281,zk2:2281/chroot";
    options.tls.emplace();
    options.tls->files.authorities = "/etc/ca.pem";
    options.tls->files.certificate = "/etc/host.pem";
    options.tls->files.key = "/etc/host.key";
    options.tls->server_name = "zk";

    const auto read = decode_core_access(boost::json::serialize(encode_core_access(options)));

    ASSERT_TRUE(read && read->tls);
    EXPECT_EQ(read->connect, options.connect);
    EXPECT_EQ(read->tls->files.authorities, "/etc/ca.pem");
    EXPECT_EQ(read->tls->files.certificate, "/etc/host.pem");
    EXPECT_EQ(read->tls->files.key, "/etc/host.key");
    EXPECT_EQ(read->tls->server_name, "zk");
    EXPECT_FALSE(decode_core_access(R"({"Connect":"a:1"})")->tls);
}

TEST(CoreAccess, other_answers_are_refused) {
    for (const auto* text : {"", "[]", "{}", R"({"Connect":1})", "not JSON"})
        EXPECT_FALSE(decode_core_access(text)) << text;
}

}  // namespace
}  // namespace agent::net
