#include "agent/status/journal/packing.hpp"

#include <array>

namespace agent::journal {
namespace {

// In the order of the bits that say which of them an entry has. New ones are added at the end.
constexpr std::array texts_of{&Entry::service,
                              &Entry::instance,
                              &Entry::host,
                              &Entry::key,
                              &Entry::what,
                              &Entry::from,
                              &Entry::to,
                              &Entry::why,
                              &Entry::by,
                              &Entry::at,
                              &Entry::request};
constexpr unsigned origin_bit = texts_of.size();

void pack_number(std::uint64_t number, std::string& to) {
    for (; number >= 0x80; number >>= 7U) to += static_cast<char>(number | 0x80U);
    to += static_cast<char>(number);
}

bool unpack_number(std::string_view& octets, std::uint64_t& number) {
    number = 0;
    for (unsigned shift = 0; shift < 64 && !octets.empty(); shift += 7) {
        const auto octet = static_cast<unsigned char>(octets.front());
        octets.remove_prefix(1);
        number |= std::uint64_t{octet & 0x7FU} << shift;
        if (octet < 0x80) return true;
    }
    return false;
}

// Small for small differences in both directions. Unsigned, because a wrong file may hold anything.
std::uint64_t fold(std::uint64_t difference) {
    return (difference << 1U) ^ (0 - (difference >> 63U));
}
std::uint64_t unfold(std::uint64_t number) { return (number >> 1U) ^ (0 - (number & 1U)); }

}  // namespace

void Packer::pack(const Entry& entry, std::string& to) {
    std::uint64_t has = 0;
    for (std::size_t i = 0; i < texts_of.size(); ++i)
        if (!(entry.*texts_of.at(i)).empty()) has |= std::uint64_t{1} << i;
    if (entry.origin != entry.index) has |= std::uint64_t{1} << origin_bit;
    to += static_cast<char>(entry.kind);
    pack_number(has, to);
    pack_number(
        fold(static_cast<std::uint64_t>(entry.time_ms) - static_cast<std::uint64_t>(time_ms_)), to);
    pack_number(fold(entry.index - index_), to);
    if (entry.origin != entry.index) pack_number(fold(entry.index - entry.origin), to);
    for (const auto text : texts_of)
        if (!(entry.*text).empty()) pack_text(entry.*text, to);
    time_ms_ = entry.time_ms;
    index_ = entry.index;
}

std::optional<Entry> Packer::unpack(std::string_view& octets) {
    if (octets.empty()) return std::nullopt;
    Entry entry;
    const auto kind = static_cast<unsigned char>(octets.front());
    if (kind >= words(Subject{}).size()) return std::nullopt;
    entry.kind = Subject{kind};
    octets.remove_prefix(1);
    std::uint64_t has = 0;
    std::uint64_t time = 0;
    std::uint64_t index = 0;
    if (!unpack_number(octets, has) || !unpack_number(octets, time) ||
        !unpack_number(octets, index) || has >> (origin_bit + 1) != 0)
        return std::nullopt;
    entry.time_ms = static_cast<std::int64_t>(static_cast<std::uint64_t>(time_ms_) + unfold(time));
    entry.origin = entry.index = index_ + unfold(index);
    if ((has >> origin_bit & 1U) != 0) {
        std::uint64_t before = 0;
        if (!unpack_number(octets, before)) return std::nullopt;
        entry.origin = entry.index - unfold(before);
    }
    for (std::size_t i = 0; i < texts_of.size(); ++i)
        if ((has >> i & 1U) != 0 && !unpack_text(octets, entry.*texts_of.at(i)))
            return std::nullopt;
    time_ms_ = entry.time_ms;
    index_ = entry.index;
    return entry;
}

void Packer::pack_text(const std::string& text, std::string& to) {
    const auto known = numbers_.find(text);
    pack_number(known.value_or(0), to);
    if (known) return;
    pack_number(text.size(), to);
    to += text;
    learn(text);
}

bool Packer::unpack_text(std::string_view& octets, std::string& text) {
    std::uint64_t number = 0;
    if (!unpack_number(octets, number) || number > texts_.size()) return false;
    if (number > 0) {
        text = texts_[number - 1];
        return true;
    }
    std::uint64_t size = 0;
    if (!unpack_number(octets, size) || size > octets.size()) return false;
    text = octets.substr(0, size);
    octets.remove_prefix(size);
    if (texts_.size() < texts_max) texts_.push_back(text);
    learn(text);
    return true;
}

void Packer::learn(const std::string& text) {
    if (learned_ < texts_max) numbers_.put(text, ++learned_);
}

}  // namespace agent::journal
