#pragma once
// Keeps values in a tenth of their memory: a service or a check is mostly empty fields.
//
// Fed by:  Registrations and CheckRunner, which may have 100,000 of them.
// Thread:  any; values.
// Holds:   unpack() returns the packed value. One source includes packer.hpp, and instantiates
//          Packed for each type.

#include <cstddef>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace agent {

template <class T>
class Packed {
public:
    explicit Packed(const T& value);
    [[nodiscard]] T unpack() const;

private:
    std::unique_ptr<char[]> octets_;  // NOLINT(*-avoid-c-arrays): sized at run time
};

// Is read like a std::map, but returns copies. A reference is valid only while its iterator lives
// and stays at its place.
template <class T>
class PackedMap {
    using Entries = std::map<std::string, Packed<T>>;

public:
    class Iterator {
    public:
        using iterator_category = std::input_iterator_tag;
        using value_type = std::pair<std::string, T>;
        using difference_type = std::ptrdiff_t;
        using pointer = const value_type*;
        using reference = const value_type&;

        explicit Iterator(typename Entries::const_iterator at) : at_(at) {}

        reference operator*() const& {
            if (!value_) value_.emplace(at_->first, at_->second.unpack());
            return *value_;
        }
        pointer operator->() const& { return &**this; }
        void operator*() && = delete;
        void operator->() && = delete;
        Iterator& operator++() {
            ++at_;
            value_.reset();
            return *this;
        }
        bool operator==(const Iterator& other) const { return at_ == other.at_; }

    private:
        typename Entries::const_iterator at_;
        mutable std::optional<value_type> value_;
    };

    [[nodiscard]] Iterator begin() const { return Iterator(entries_.begin()); }
    [[nodiscard]] Iterator end() const { return Iterator(entries_.end()); }
    [[nodiscard]] Iterator find(const std::string& key) const {
        return Iterator(entries_.find(key));
    }
    [[nodiscard]] Iterator upper_bound(const std::string& key) const {
        return Iterator(entries_.upper_bound(key));
    }
    [[nodiscard]] T at(const std::string& key) const { return entries_.at(key).unpack(); }
    [[nodiscard]] std::optional<T> get(const std::string& key) const {
        const auto found = entries_.find(key);
        if (found == entries_.end()) return std::nullopt;
        return found->second.unpack();
    }
    [[nodiscard]] bool contains(const std::string& key) const { return entries_.contains(key); }
    [[nodiscard]] std::size_t size() const { return entries_.size(); }
    [[nodiscard]] bool empty() const { return entries_.empty(); }

    void put(const std::string& key, const T& value) {
        entries_.insert_or_assign(key, Packed<T>(value));
    }
    void erase(const std::string& key) { entries_.erase(key); }

private:
    Entries entries_;
};

}  // namespace agent
