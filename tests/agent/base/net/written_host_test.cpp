#include "agent/base/net/written_host.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace {

using agent::net::read_host;

TEST(WrittenHost, is_an_address_or_a_name_in_any_clear_spelling) {
    const std::vector<std::pair<std::string, std::string>> hosts{
        {"", ""},
        {" \t", ""},
        {"10.0.0.5", "10.0.0.5"},
        {"127.0.0.1 ", "127.0.0.1"},
        {"\t10.0.0.5\r\n", "10.0.0.5"},
        {"\u00a010.0.0.5\u00a0 ", "10.0.0.5"},
        {"fd00::1", "fd00::1"},
        {"FD00::1", "FD00::1"},
        {"fd00::1:8080", "fd00::1:8080"},  // one address
        {"[fd00::1]", "fd00::1"},
        {"fd00::1%eth0", "fd00::1"},
        {"fe80::1", "fe80::1"},
        {"::1", "::1"},
        {"::ffff:10.0.0.5", "10.0.0.5"},
        {"localhost", "127.0.0.1"},
        {"LocalHost", "127.0.0.1"},
        {"web", "web"},
        {"my_host", "my_host"},
        {"a-1.example.com", "a-1.example.com"},
        {"a.example.com.", "a.example.com."},
        {"3com", "3com"},
        {"10.0.0.5.nip.io", "10.0.0.5.nip.io"},
    };
    for (const auto& [text, host] : hosts) {
        const auto written = read_host(text);
        EXPECT_EQ(written.fault, "") << text;
        EXPECT_EQ(written.host, host) << text;
        EXPECT_EQ(written.port, 0) << text;
    }
}

TEST(WrittenHost, may_have_a_port) {
    for (const auto& [text, host] : std::vector<std::pair<std::string, std::string>>{
             {"10.0.0.5:8080", "10.0.0.5"},
             {"[fd00::1]:8080 ", "fd00::1"},
             {"db.example.com:8080", "db.example.com"},
             {"localhost:8080", "127.0.0.1"},
         }) {
        const auto written = read_host(text);
        EXPECT_EQ(written.fault, "") << text;
        EXPECT_EQ(written.host, host) << text;
        EXPECT_EQ(written.port, 8080) << text;
    }
}

TEST(WrittenHost, that_dns_cannot_publish_is_refused_with_a_reason) {
    for (const auto& text : std::vector<std::string>{"10.0.0.300",
                                                     "10.0.0",
                                                     "127.1",
                                                     "010.0.0.5",
                                                     "1234",
                                                     "0x7f.1",
                                                     "10.0.0.5.",
                                                     "0.0.0.0",
                                                     "::",
                                                     "[::]",
                                                     "0:0::0",
                                                     "::ffff:0.0.0.0",
                                                     "0.0.0.0:80",
                                                     "fe80::1%eth0",
                                                     "10.0.0.5%eth0",
                                                     "http://10.0.0.5",
                                                     "10.0.0.0/8",
                                                     "/run/web.sock",
                                                     "unix:/run/web",
                                                     "10.0.0.1,10.0.0.2",
                                                     "10.0.0.1 web",
                                                     "10.0.0.5:",
                                                     "10.0.0.5:0",
                                                     "10.0.0.5:99999",
                                                     "10.0.0.5:http",
                                                     "[10.0.0.5]",
                                                     "[fd00::1",
                                                     "fd00::1]",
                                                     "[fd00::1]x",
                                                     "[fd00::1]8080",
                                                     "fd00::g",
                                                     "[]",
                                                     "a..b",
                                                     ".a",
                                                     "büro.example",
                                                     "a b",
                                                     "\"10.0.0.5\"",
                                                     "%eth0",
                                                     ":8080",
                                                     std::string(64, 'a'),
                                                     "{{ GetPrivateIP }}",
                                                     std::string("10.0.0.5\0x", 10)}) {
        const auto written = read_host(text);
        EXPECT_NE(written.fault, "") << text;
        EXPECT_EQ(written.host, "") << text;
    }
    std::string long_name = "a";
    while (long_name.size() < 254) long_name += ".a";
    EXPECT_NE(read_host(long_name).fault, "");
}

}  // namespace
