#pragma once
// An ordered map from text to small values, for a million keys: a fifth of a std::map's memory.
//
// Read by: TreeCache, ReverseNames, the journal.
// Thread:  any; a value.
// Holds:   the entries stand in blocks of about a kilobyte. A key omits the prefix that it shares
//          with the key before it. A call takes logarithmic time, and reads one block.
// Source:  the data blocks of LevelDB's tables.

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace coord {

template <class Value>
class CompactMap {
    static_assert(std::is_trivially_copyable_v<Value>);

public:
    [[nodiscard]] std::size_t size() const { return size_; }

    [[nodiscard]] std::optional<Value> find(std::string_view key) const {
        if (blocks_.empty()) return std::nullopt;
        const auto& block = std::prev(blocks_.upper_bound(key))->second;
        const auto place = search(block, key);
        return place.is_found ? std::optional(value_of(block, place.entry)) : std::nullopt;
    }

    // Returns the value that the key had.
    std::optional<Value> put(std::string_view key, const Value& value) {
        if (blocks_.empty()) blocks_.try_emplace("");
        auto& block = std::prev(blocks_.upper_bound(key))->second;
        const auto [next, before, after, is_found] = search(block, key);
        if (is_found) {
            const auto former = value_of(block, next);
            std::memcpy(&block[next.value_at], &value, sizeof(Value));
            return former;
        }
        std::string octets;
        write_key(before, key.substr(before), octets);
        octets.append(reinterpret_cast<const char*>(&value), sizeof(Value));
        if (next.at < block.size())
            write_key(after, next.suffix.substr(after - next.shared), octets);
        replace(block, next.at, next.value_at, octets);
        if (block.size() > block_bytes) split(block);
        ++size_;
        return std::nullopt;
    }

    // Returns whether the key was there.
    bool erase(std::string_view key) {
        if (blocks_.empty()) return false;
        const auto found = std::prev(blocks_.upper_bound(key));
        auto& block = found->second;
        const auto place = search(block, key);
        if (!place.is_found) return false;
        const auto next = read(block, place.entry.end());
        std::string octets;
        if (next.at < block.size()) {
            const auto shared = std::min(place.entry.shared, next.shared);
            std::string suffix(key.substr(shared, next.shared - shared));
            write_key(shared, suffix.append(next.suffix), octets);
        }
        replace(block, place.entry.at, next.value_at, octets);
        if (block.empty() && found != blocks_.begin()) blocks_.erase(found);
        --size_;
        return true;
    }

    // Calls visit(key, value) for the keys that begin with `prefix`, in order, while it returns true.
    // It must not change the map.
    template <class Visit>
    void each(std::string_view prefix, Visit visit) const {
        if (blocks_.empty()) return;
        std::string key(prefix);
        for (auto at = std::prev(blocks_.upper_bound(prefix)); at != blocks_.end(); ++at) {
            const auto& block = at->second;
            auto entry = search(block, prefix).entry;
            for (; entry.at < block.size(); entry = read(block, entry.end())) {
                key.erase(entry.shared).append(entry.suffix);
                if (!key.starts_with(prefix) || !visit(std::as_const(key), value_of(block, entry)))
                    return;
            }
        }
    }

private:
    static constexpr std::size_t block_bytes = 896;
    static constexpr std::size_t growth_bytes = 64;

    // In a block: the lengths of the shared prefix and of the suffix, the suffix, the value.
    struct Entry {
        std::size_t at = 0;
        std::size_t shared = 0;
        std::string_view suffix = {};
        std::size_t value_at = 0;

        [[nodiscard]] std::size_t end() const { return value_at + sizeof(Value); }
    };
    struct Place {
        Entry entry;             // the first that is not before the key
        std::size_t before = 0;  // how much the key shares with the entry before that
        std::size_t after = 0;   // and with that entry
        bool is_found = false;
    };

    static std::size_t read_number(std::string_view block, std::size_t& at) {
        std::size_t number = 0;
        for (unsigned shift = 0;; shift += 7) {
            const auto octet = static_cast<unsigned char>(block[at++]);
            number |= std::size_t{octet & 0x7FU} << shift;
            if (octet < 0x80U) return number;
        }
    }
    // At the end of the block, returns an entry without octets.
    static Entry read(std::string_view block, std::size_t at) {
        if (at == block.size()) return {.at = at, .value_at = at};
        auto next = at;
        const auto shared = read_number(block, next);
        const auto size = read_number(block, next);
        return {at, shared, {block.data() + next, size}, next + size};
    }
    static Value value_of(std::string_view block, const Entry& entry) {
        Value value;
        std::memcpy(&value, &block[entry.value_at], sizeof(Value));
        return value;
    }
    static void write_key(std::size_t shared, std::string_view suffix, std::string& to) {
        for (auto number : {shared, suffix.size()}) {
            for (; number >= 0x80U; number >>= 7U) to += static_cast<char>(number | 0x80U);
            to += static_cast<char>(number);
        }
        to += suffix;
    }

    static Place search(std::string_view block, std::string_view key) {
        std::size_t matched = 0;
        auto entry = read(block, 0);
        for (; entry.at < block.size(); entry = read(block, entry.end())) {
            if (entry.shared > matched) continue;
            if (entry.shared < matched) return {entry, matched, entry.shared};
            const auto rest = key.substr(matched);
            const auto common = static_cast<std::size_t>(
                std::ranges::mismatch(rest, entry.suffix).in1 - rest.begin());
            const auto order = entry.suffix.compare(rest);
            if (order >= 0) return {entry, matched, matched + common, order == 0};
            matched += common;
        }
        return {entry, matched};
    }

    // A std::string would double its room, and never give any back.
    static void
    replace(std::string& block, std::size_t from, std::size_t to, std::string_view octets) {
        const auto size = block.size() - (to - from) + octets.size();
        if (size <= block.capacity() && block.capacity() <= size + 2 * growth_bytes) {
            block.replace(from, to - from, octets);
            return;
        }
        std::string fitting;
        fitting.reserve(size + growth_bytes);
        fitting.append(block, 0, from).append(octets).append(block, to);
        block.swap(fitting);
    }

    void split(std::string& block) {
        auto entry = read(block, 0);
        std::string key(entry.suffix);
        while (entry.at < block.size() / 2 && entry.end() < block.size()) {
            entry = read(block, entry.end());
            key.erase(entry.shared).append(entry.suffix);
        }
        if (entry.at == 0) return;
        std::string second;
        write_key(0, key, second);
        second.append(block, entry.value_at);
        blocks_.emplace(key, std::move(second));
        replace(block, entry.at, block.size(), "");
    }

    std::map<std::string, std::string, std::less<>> blocks_;  // by the least key that each may have
    std::size_t size_ = 0;
};

}  // namespace coord
