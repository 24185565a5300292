#include "http/server/body.hpp"

#include <utility>

namespace http {
namespace {

// Compressing one piece is one step of the Workers, so it must be short.
std::vector<SharedPiece> cut_into_pieces(std::string_view text) {
    constexpr std::size_t bytes_max = std::size_t{32} << 10U;
    std::vector<SharedPiece> pieces;
    for (std::size_t at = 0; at < text.size(); at += bytes_max)
        pieces.push_back(make_piece(std::string(text.substr(at, bytes_max))));
    return pieces;
}

}  // namespace

SharedPiece make_piece(std::string text) { return std::make_shared<const Piece>(std::move(text)); }

Body::Body(std::string_view text)
    : Body(cut_into_pieces(text), std::hash<std::string_view>{}(text)) {}

Body::Body(std::vector<SharedPiece> pieces, std::uint64_t hash)
    : pieces_(std::move(pieces)), hash_(hash) {
    texts_.reserve(pieces_.size());
    for (const auto& piece : pieces_) {
        texts_.emplace_back(piece->text);
        size_ += piece->text.size();
    }
}

std::string Body::join() const {
    std::string text;
    text.reserve(size_);
    for (const auto part : texts_) text += part;
    return text;
}

}  // namespace http
