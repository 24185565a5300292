#include "modules/page/site.hpp"

#include "http/server/gate.hpp"
#include "tests/http/face.hpp"

#include <gtest/gtest.h>

namespace http::page {
namespace {

RawReply get_with(const Face& face, const std::string& target, const std::string& header) {
    auto client = face.client();
    client.send("GET " + target + " HTTP/1.1\r\nHost: localhost\r\n" + header + "\r\n\r\n");
    return client.receive();
}

const std::string browser = "Accept: text/html\r\nUser-Agent: Mozilla/5.0";

TEST(PageSite, serves_the_page_with_a_strict_policy) {
    const auto page = Face().get("/ui/");

    EXPECT_EQ(page.find("content-type"), "text/html; charset=utf-8");
    for (const auto* rule :
         {"default-src 'none'", "frame-ancestors 'none'", "require-trusted-types-for 'script'"})
        EXPECT_NE(page.find("content-security-policy").find(rule), std::string::npos) << rule;
}

TEST(PageSite, sends_a_file_compressed_and_only_once) {
    const Face face;
    const auto whole = face.get("/ui/main.js");

    const auto packed = get_with(face, "/ui/main.js", "Accept-Encoding: gzip");
    const auto again = get_with(face, "/ui/main.js", "If-None-Match: " + whole.find("etag"));

    EXPECT_EQ(packed.find("content-encoding"), "gzip");
    EXPECT_LT(packed.body.size(), whole.body.size() / 2);
    EXPECT_EQ(again.status, 304);
}

TEST(PageSite, has_no_other_files) {
    const Face face;
    for (const auto* target : {"/ui/nothing.js", "/ui/../v1/agent/self", "/ui/%2e%2e/site.cpp"})
        EXPECT_EQ(face.get(target).status, 404) << target;
}

TEST(PageSite, leads_browsers_from_the_root_to_the_page_and_no_other_client) {
    const Face face;

    EXPECT_EQ(get_with(face, "/", browser).find("location"), "ui/");
    EXPECT_EQ(face.get("/ui").find("location"), "ui/");
    EXPECT_EQ(get_with(face, "/", "Accept: text/html\r\nUser-Agent: Java/17").status, 200);
}

TEST(PageSite, can_be_switched_off) {
    ServerOptions options;
    options.config.page = false;
    const Face face(options);

    for (const auto* target : {"/ui/", "/ui", "/v1/roster/page/services", "/v1/roster/page/pulse"})
        EXPECT_EQ(face.get(target).status, 404) << target;
    EXPECT_EQ(get_with(face, "/", browser).status, 200);
}

TEST(PageSite, needs_tls_for_other_hosts_but_the_api_does_not) {
    const auto is_refused = [](const char* address, const char* path) {
        Principal who;
        who.caller.address = address;
        Request request;
        request.principal = std::make_shared<const Principal>(who);
        request.target.path = path;
        return refuse_without_tls(request).has_value();
    };
    EXPECT_TRUE(is_refused("10.0.0.2", "/ui/"));
    EXPECT_TRUE(is_refused("10.0.0.2", "/ui/main.js"));
    EXPECT_FALSE(is_refused("10.0.0.2", "/v1/catalog/services"));
    EXPECT_FALSE(is_refused("", "/ui/"));
}

}  // namespace
}  // namespace http::page
