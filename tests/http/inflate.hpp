#pragma once
// Decompresses gzip as a client does, with the checks of its sum and its length.

#include <array>
#include <string>
#include <zlib.h>

namespace http {

// Returns a sentence if the bytes are not exactly one gzip member.
inline std::string gunzip(std::string packed) {
    z_stream stream{};
    ::inflateInit2_(&stream, 15 + 16, ZLIB_VERSION, sizeof stream);
    stream.next_in = reinterpret_cast<Bytef*>(packed.data());
    stream.avail_in = static_cast<uInt>(packed.size());
    std::string text;
    int state = Z_OK;
    for (std::array<char, 65536> part; state == Z_OK;) {
        stream.next_out = reinterpret_cast<Bytef*>(part.data());
        stream.avail_out = part.size();
        state = ::inflate(&stream, Z_NO_FLUSH);
        text.append(part.data(), part.size() - stream.avail_out);
    }
    const bool is_whole = state == Z_STREAM_END && stream.avail_in == 0;
    ::inflateEnd(&stream);
    return is_whole ? text : "this is not gzip";
}

}  // namespace http
