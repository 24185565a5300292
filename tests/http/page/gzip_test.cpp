#include "http/page/gzip.hpp"

#include <boost/beast/zlib/inflate_stream.hpp>
#include <gtest/gtest.h>

namespace http::page {
namespace {

TEST(Gzip, has_the_header_the_data_and_the_trailer_of_rfc_1952) {
    const auto packed = gzip("123456789");

    EXPECT_TRUE(packed.starts_with("\x1f\x8b\x08"));
    EXPECT_TRUE(packed.ends_with(std::string("\x26\x39\xf4\xcb\x09\0\0\0", 8)));
    std::string unpacked(9, ' ');
    boost::beast::zlib::z_params buffers;
    buffers.next_in = packed.data() + 10;
    buffers.avail_in = packed.size() - 10;
    buffers.next_out = unpacked.data();
    buffers.avail_out = unpacked.size();
    boost::system::error_code ended;
    boost::beast::zlib::inflate_stream().write(buffers, boost::beast::zlib::Flush::sync, ended);
    EXPECT_EQ(unpacked, "123456789");
}

TEST(Gzip, is_sent_only_to_clients_that_accept_it) {
    const auto accepts = [](const char* codings) {
        Request request;
        request.header = {{"Accept-Encoding", codings}};
        return accepts_gzip(request);
    };
    for (const auto* yes : {"gzip", "br, GZIP", "gzip; q=0.5, br"})
        EXPECT_TRUE(accepts(yes)) << yes;
    for (const auto* no : {"", "br", "gzip;q=0", "gzip;q=0.0, br;q=1", ",,;", "notgzip"})
        EXPECT_FALSE(accepts(no)) << no;
}

}  // namespace
}  // namespace http::page
