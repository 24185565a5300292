#include "http/server/gzip.hpp"

#include "tests/http/face.hpp"
#include "tests/http/inflate.hpp"

#include <gtest/gtest.h>

#include <random>

namespace http {
namespace {

std::string gzip_of(const Body& body) {
    GzipWriter writer(body);
    while (!writer.step()) {
    }
    return writer.take();
}

TEST(Gzip, joins_pieces_that_were_deflated_for_other_bodies) {
    std::minstd_rand random(3);  // NOLINT(cert-msc51-cpp): the same bytes in each run
    std::string noise(100'000, ' ');
    for (auto& byte : noise) byte = static_cast<char>(random());
    const std::vector pieces{
        make_piece(noise), make_piece(""), make_piece(","), make_piece(std::string(70'000, 'a'))};

    for (int round = 0; round < 30; ++round) {
        std::vector<SharedPiece> some(random() % 5);
        for (auto& piece : some) piece = pieces[random() % pieces.size()];
        const Body body(some, 0);
        ASSERT_EQ(gunzip(gzip_of(body)), body.join());
    }
}

TEST(Gzip, is_sent_only_to_clients_that_accept_it) {
    const auto accepts = [](const char* codings) {
        Request request;
        request.header = {{"Accept-Encoding", codings}};
        return accepts_gzip(request);
    };
    for (const auto* yes : {"gzip", "br, GZIP", "gzip; q=0.5, br", "br,\tgzip"})
        EXPECT_TRUE(accepts(yes)) << yes;
    for (const auto* no : {"", "br", "*", "gzip;q=0", "gzip;q=0.0, br;q=1", ",,;", "notgzip"})
        EXPECT_FALSE(accepts(no)) << no;
}

TEST(Gzip, leaves_short_and_compressed_bodies_as_they_are) {
    Request request;
    request.header = {{"Accept-Encoding", "gzip"}};
    auto response = plain(200, std::string(gzip_bytes_min, 'a'));
    EXPECT_TRUE(should_compress(request, response));
    EXPECT_FALSE(should_compress({}, response));
    EXPECT_FALSE(should_compress(request, plain(200, std::string(gzip_bytes_min - 1, 'a'))));

    response.header = {{"Content-Encoding", "gzip"}};  // from a server's agent
    EXPECT_FALSE(should_compress(request, response));
}

TEST(Gzip, gives_head_the_fields_of_get) {
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();
    const std::string rest =
        " /v1/health/service/web HTTP/1.1\r\nHost: localhost\r\nAccept-Encoding: gzip\r\n\r\n";
    client.send("HEAD" + rest + "GET" + rest);
    const auto head = client.receive(true);
    const auto packed = client.receive();
    const auto whole = face.get("/v1/health/service/web");

    EXPECT_EQ(head.header, packed.header);
    EXPECT_EQ(packed.find("content-encoding"), "gzip");
    EXPECT_EQ(gunzip(packed.body), whole.body);
    EXPECT_EQ(whole.find("content-encoding"), "");
    EXPECT_EQ(whole.find("vary"), "Accept-Encoding");
}

}  // namespace
}  // namespace http
