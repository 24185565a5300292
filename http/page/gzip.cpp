#include "http/page/gzip.hpp"

#include <boost/beast/zlib/deflate_stream.hpp>
#include <boost/crc.hpp>

#include <algorithm>
#include <cassert>
#include <cstdint>

namespace http::page {
namespace {

void append_little_endian(std::string& to, std::uint32_t number) {
    for (unsigned shift = 0; shift < 32; shift += 8)
        to += static_cast<char>((number >> shift) & 0xFFU);
}

}  // namespace

std::string gzip(std::string_view bytes) {
    namespace zlib = boost::beast::zlib;
    // Deflate, no flags, no time, Unix.
    constexpr std::string_view header("\x1f\x8b\x08\0\0\0\0\0\0\x03", 10);
    zlib::deflate_stream stream;
    std::string out(header);
    out.resize(header.size() + stream.upper_bound(bytes.size()));
    zlib::z_params buffers;
    buffers.next_in = bytes.data();
    buffers.avail_in = bytes.size();
    buffers.next_out = out.data() + header.size();
    buffers.avail_out = out.size() - header.size();
    boost::system::error_code ended;
    stream.write(buffers, zlib::Flush::finish, ended);
    assert(ended == zlib::error::end_of_stream);
    out.resize(header.size() + buffers.total_out);
    boost::crc_32_type sum;
    sum.process_bytes(bytes.data(), bytes.size());
    append_little_endian(out, sum.checksum());
    append_little_endian(out, static_cast<std::uint32_t>(bytes.size()));
    return out;
}

bool accepts_gzip(const Request& request) {
    std::string codings(request.find_header("Accept-Encoding"));
    std::erase(codings, ' ');
    for (std::string_view rest = codings; !rest.empty();) {
        const auto coding = rest.substr(0, rest.find(','));
        rest.remove_prefix(std::min(coding.size() + 1, rest.size()));
        const auto semicolon = coding.find(';');
        if (!equal_ignoring_case(coding.substr(0, semicolon), "gzip")) continue;
        return semicolon == std::string_view::npos ||
               coding.find_first_of("123456789") != std::string_view::npos;
    }
    return false;
}

}  // namespace http::page
