#include "http/server/gzip.hpp"

#include "http/server/workers.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <new>
#include <zlib.h>

namespace http {
namespace {

// Each thread keeps one: setting it up takes longer than deflating a small piece.
class Deflater {
public:
    Deflater() {
        constexpr int level = 3;  // For lists, twice as fast as 4, and smaller.
        constexpr int raw_window_bits = -15;
        constexpr int memory_level = 8;
        if (::deflateInit2_(&stream_,
                            level,
                            Z_DEFLATED,
                            raw_window_bits,
                            memory_level,
                            Z_DEFAULT_STRATEGY,
                            ZLIB_VERSION,
                            sizeof stream_) != Z_OK)
            throw std::bad_alloc();
    }
    ~Deflater() { ::deflateEnd(&stream_); }
    Deflater(const Deflater&) = delete;
    Deflater& operator=(const Deflater&) = delete;

    // The result ends at a byte boundary, and has no final block, so that another can follow it.
    void deflate(const Piece& piece) {
        auto* text = reinterpret_cast<Bytef*>(const_cast<char*>(  // NOLINT(*-const-cast): only read
            piece.text.data()));
        ::deflateReset(&stream_);
        stream_.next_in = text;
        stream_.avail_in = static_cast<uInt>(piece.text.size());
        std::array<char, std::size_t{16} << 10U> out;
        do {
            stream_.next_out = reinterpret_cast<Bytef*>(out.data());
            stream_.avail_out = out.size();
            ::deflate(&stream_, Z_SYNC_FLUSH);
            piece.deflated.append(out.data(), out.size() - stream_.avail_out);
        } while (stream_.avail_out == 0);
        assert(stream_.avail_in == 0);
        piece.crc = static_cast<std::uint32_t>(::crc32_z(0, text, piece.text.size()));
    }

private:
    z_stream stream_{};
};

void append_little_endian(std::string& to, std::uint32_t number) {
    for (unsigned shift = 0; shift < 32; shift += 8)
        to += static_cast<char>((number >> shift) & 0xFFU);
}

coord::Task<void> write_gzip(Workers& workers, const Body& body) {
    GzipWriter writer(body);
    const Workers::Step step = [&writer] { return writer.step(); };
    co_await workers.run(step);
    body.gzip = std::make_shared<const Body>(std::vector{make_piece(writer.take())}, 0);
}

}  // namespace

// The header says: deflate, no flags, no time, Unix.
GzipWriter::GzipWriter(const Body& body) : body_(body), text_("\x1f\x8b\x08\0\0\0\0\0\0\x03", 10) {}

bool GzipWriter::step() {
    if (next_ == body_.pieces().size()) {
        text_.append("\x03\0", 2);  // an empty final block
        append_little_endian(text_, crc_);
        append_little_endian(text_, static_cast<std::uint32_t>(body_.size()));
        text_.shrink_to_fit();
        return true;
    }
    const auto& piece = *body_.pieces()[next_++];
    std::call_once(piece.is_deflated, [&piece] {
        thread_local Deflater deflater;
        deflater.deflate(piece);
    });
    text_ += piece.deflated;
    crc_ = static_cast<std::uint32_t>(
        ::crc32_combine(crc_, piece.crc, static_cast<z_off_t>(piece.text.size())));
    return false;
}

bool accepts_gzip(const Request& request) {
    std::string codings(request.find_header("Accept-Encoding"));
    std::erase_if(codings, [](char c) { return c == ' ' || c == '\t'; });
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

bool should_compress(const Request& request, const Response& response) {
    const auto is_encoding = [](const auto& field) { return field.first == "Content-Encoding"; };
    return response.size() >= gzip_bytes_min && response.may_compress && accepts_gzip(request) &&
           std::ranges::none_of(response.header, is_encoding);
}

coord::Task<void> compress(Workers& workers, Response& response) {
    response.share();
    const auto body = response.shared;
    const std::function<coord::Task<void>()> write = [&] { return write_gzip(workers, *body); };
    while (!body->gzip) co_await workers.run_once(body.get(), write);
    response.shared = body->gzip;
    response.header.emplace_back("Content-Encoding", "gzip");
}

}  // namespace http
