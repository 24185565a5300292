#pragma once
// Compresses replies for the clients that ask for it, by Consul's rules.
//
// Fed by:  Server, with every reply.
// Thread:  compress() on the http thread; a GzipWriter on one thread at a time.
// Holds:   each piece is deflated once, and without reference to the others. So after a change, only
//          the new pieces of a list are deflated. Snapshots and event streams are not compressed.
//          The Router exempts replies that may have secrets.
// Source:  RFC 1951, RFC 1952; RFC 9110 §12.5.3.

#include "http/server/body.hpp"
#include "http/server/message.hpp"

#include <cstddef>
#include <cstdint>
#include <string>

namespace http {

class Workers;

inline constexpr std::size_t gzip_bytes_min = 1400;  // A shorter body fits into one packet.

class GzipWriter {
public:
    explicit GzipWriter(const Body& body);

    // Adds one piece. Returns true when the result is whole.
    bool step();
    std::string take() { return std::move(text_); }

private:
    const Body& body_;
    std::size_t next_ = 0;
    std::uint32_t crc_ = 0;
    std::string text_;
};

// Whether Accept-Encoding names gzip, and does not refuse it with q=0.
bool accepts_gzip(const Request& request);
bool should_compress(const Request& request, const Response& response);
// Replaces the response's body.
coord::Task<void> compress(Workers& workers, Response& response);

}  // namespace http
