#pragma once
// The instances of a service, in their order, and how those of two views differ.
//
// Fed by:  CatalogTree, SavedCatalog.
// Read by: everybody who reads a ServiceView.
// Thread:  any; an immutable value.
// Holds:   the instances stand in blocks of a few dozen. A changed copy shares all other blocks, so
//          making it and comparing it with any earlier one do not visit the unchanged instances.

#include "agent/discovery/catalog/instance_view.hpp"

#include <cstddef>
#include <iterator>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::catalog {

// Ordered by node name, then service id, and held ones come last; every list of the HTTP API keeps
// that order.
class Instances {
public:
    struct Block {
        std::shared_ptr<const std::vector<InstanceView>> instances;  // never empty
        std::size_t first = 0;                                       // the place of its first
    };

    class Iterator {
    public:
        using iterator_category = std::bidirectional_iterator_tag;
        using value_type = InstanceView;
        using difference_type = std::ptrdiff_t;
        using pointer = const InstanceView*;
        using reference = const InstanceView&;

        Iterator() : Iterator(nullptr, 0) {}
        Iterator(const Block* block, std::size_t at) : block_(block), at_(at) {}

        reference operator*() const { return (*block_->instances)[at_]; }
        pointer operator->() const { return &**this; }
        Iterator& operator++() {
            if (++at_ == block_->instances->size()) *this = {block_ + 1, 0};
            return *this;
        }
        Iterator& operator--() {
            if (at_ == 0) at_ = (--block_)->instances->size();
            --at_;
            return *this;
        }
        Iterator operator++(int) { return std::exchange(*this, std::next(*this)); }
        Iterator operator--(int) { return std::exchange(*this, std::prev(*this)); }
        bool operator==(const Iterator&) const = default;

    private:
        friend Instances;
        const Block* block_;
        std::size_t at_;
    };
    using value_type = InstanceView;
    using const_iterator = Iterator;

    struct Range {
        Iterator first;
        Iterator last;

        [[nodiscard]] Iterator begin() const { return first; }
        [[nodiscard]] Iterator end() const { return last; }
        [[nodiscard]] bool empty() const { return first == last; }
        [[nodiscard]] const InstanceView& front() const { return *first; }
        [[nodiscard]] std::size_t size() const {  // in linear time
            return static_cast<std::size_t>(std::distance(first, last));
        }
    };

    // An instance of one list, and the same in a later one. If the guard begins or ceases to hold
    // it, it changes its place: that is one that goes and one that comes.
    struct Change {
        const InstanceView* before = nullptr;  // null: it is new
        const InstanceView* after = nullptr;   // null: it is gone

        [[nodiscard]] const InstanceView& either() const {
            return after != nullptr ? *after : *before;
        }
    };

    Instances() = default;
    Instances(std::vector<InstanceView> in_order);  // NOLINT(*-explicit-*): it is such a list

    [[nodiscard]] std::size_t size() const {
        return empty() ? 0 : blocks_.back().first + blocks_.back().instances->size();
    }
    [[nodiscard]] bool empty() const { return blocks_.empty(); }
    [[nodiscard]] Iterator begin() const { return {blocks_.data(), 0}; }
    [[nodiscard]] Iterator end() const { return {blocks_.data() + blocks_.size(), 0}; }
    [[nodiscard]] const InstanceView& front() const { return *begin(); }
    [[nodiscard]] const InstanceView& back() const { return *std::prev(end()); }
    [[nodiscard]] std::vector<InstanceView> to_vector() const { return {begin(), end()}; }
    // A value derived from a block is valid for every list that has this block.
    [[nodiscard]] std::span<const Block> blocks() const { return blocks_; }

    // These take logarithmic time.
    [[nodiscard]] const InstanceView& operator[](std::size_t place) const;
    [[nodiscard]] std::size_t place_of(const InstanceView& instance) const;  // or where it would be
    [[nodiscard]] Range on_node(std::string_view node) const;                // without held ones
    [[nodiscard]] Range held() const;
    // Without held ones. There are several only if other programs have written their znodes.
    [[nodiscard]] Range with_id(std::string_view node, std::string_view id) const;

    // Returns a copy without the instances that stand where those of `gone` would, and with `come`.
    [[nodiscard]] Instances changed(const std::vector<const InstanceView*>& gone,
                                    std::vector<InstanceView> come) const;
    // Returns the instances that differ in any way, in their order. They point into the two lists.
    [[nodiscard]] std::vector<Change> changes_since(const Instances& before) const;

private:
    template <class IsBefore>
    [[nodiscard]] Iterator partition_point(IsBefore is_before) const;
    void append(std::vector<InstanceView> instances);

    std::vector<Block> blocks_;
};

}  // namespace agent::catalog
