#pragma once
// The text of a reply that many requests share. It is made of pieces, which bodies share as well.
//
// Fed by:  ListWriter, and handlers with a reply that lasts.
// Read by: Connection, which sends the pieces without copying them; gzip.
// Thread:  any; the text never changes. `Body::gzip` belongs to the http thread.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace http {

struct Piece {
    explicit Piece(std::string its_text) : text(std::move(its_text)) {}

    const std::string text;
    // GzipWriter sets these once, when the first client asks for them.
    mutable std::once_flag is_deflated;
    mutable std::string deflated;
    mutable std::uint32_t crc = 0;
};
using SharedPiece = std::shared_ptr<const Piece>;
SharedPiece make_piece(std::string text);

class Body {
public:
    explicit Body(std::string_view text);
    // `hash` must be equal for equal texts, however they are cut into pieces.
    Body(std::vector<SharedPiece> pieces, std::uint64_t hash);

    [[nodiscard]] const std::vector<SharedPiece>& pieces() const { return pieces_; }
    [[nodiscard]] std::span<const std::string_view> texts() const { return texts_; }
    [[nodiscard]] std::size_t size() const { return size_; }
    [[nodiscard]] std::uint64_t hash() const { return hash_; }
    [[nodiscard]] std::string join() const;

    mutable std::shared_ptr<const Body> gzip;  // null: no client has asked for it yet

private:
    std::vector<SharedPiece> pieces_;
    std::vector<std::string_view> texts_;  // of the pieces
    std::size_t size_ = 0;
    std::uint64_t hash_;
};

}  // namespace http
