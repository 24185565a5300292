#pragma once
// An ordered map from texts whose copies share their entries: a copy costs nothing, and a change
// takes logarithmic time.
//
// Read by: AclTable, of which each login publishes a copy.
// Thread:  any. Each copy has one owner, and no change of it touches what other copies have.
// Holds:   as in std::map, but each change ends all iterators, and the reference from operator[].
// Source:  the treap of Aragon and Seidel, with a copy of the path to each change.

#include <cassert>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace agent::rights {

template <class T>
class SharedMap {
    using Entry = std::pair<const std::string, T>;
    struct Node;
    using Tree = std::shared_ptr<const Node>;
    struct Node {
        std::shared_ptr<const Entry> entry;
        std::size_t rank = 0;  // No node below has a higher one.
        Tree left;
        Tree right;
    };

public:
    struct Iterator {
        const Entry& operator*() const { return *node->entry; }
        const Entry* operator->() const { return node->entry.get(); }
        Iterator& operator++() {
            const auto& key = std::exchange(node, nullptr)->entry->first;
            for (const auto* at = root; at != nullptr;) {
                if (key < at->entry->first) node = at;
                at = (node == at ? at->left : at->right).get();
            }
            return *this;
        }
        bool operator==(const Iterator& other) const { return node == other.node; }

        const Node* root = nullptr;
        const Node* node = nullptr;
    };

    [[nodiscard]] Iterator begin() const {
        const auto* first = root_.get();
        while (first != nullptr && first->left) first = first->left.get();
        return {root_.get(), first};
    }
    [[nodiscard]] Iterator end() const { return {}; }
    [[nodiscard]] Iterator find(std::string_view key) const {
        const auto* at = root_.get();
        while (at != nullptr && key != at->entry->first)
            at = (key < at->entry->first ? at->left : at->right).get();
        return {root_.get(), at};
    }
    [[nodiscard]] bool contains(std::string_view key) const { return find(key) != end(); }
    [[nodiscard]] bool empty() const { return !root_; }
    [[nodiscard]] const T& at(std::string_view key) const {
        assert(contains(key));
        return find(key)->second;
    }

    // Returns whether the key is new. Otherwise it keeps its value.
    bool emplace(std::string_view key, T value) {
        if (contains(key)) return false;
        put(key, std::move(value));
        return true;
    }
    T& operator[](std::string_view key) { return put(key, contains(key) ? at(key) : T()); }
    void erase(std::string_view key) {
        if (contains(key)) root_ = join(part(root_, key, true), part(root_, key, false));
    }

private:
    T& put(std::string_view key, T value) {
        const auto entry = std::make_shared<Entry>(key, std::move(value));
        root_ = insert(root_, {entry, std::hash<std::string_view>()(key), nullptr, nullptr});
        return entry->second;
    }
    static Tree with(const Node& node, Tree left, Tree right) {
        return std::make_shared<const Node>(
            Node{node.entry, node.rank, std::move(left), std::move(right)});
    }
    // NOLINTBEGIN(misc-no-recursion): the depth is logarithmic.
    static Tree insert(const Tree& tree, const Node& node) {
        const auto& key = node.entry->first;
        if (!tree || tree->rank <= node.rank)
            return with(node, part(tree, key, true), part(tree, key, false));
        return key < tree->entry->first ? with(*tree, insert(tree->left, node), tree->right)
                                        : with(*tree, tree->left, insert(tree->right, node));
    }
    // Returns the entries before the key, or those after it.
    static Tree part(const Tree& tree, std::string_view key, bool before) {
        if (!tree) return nullptr;
        const auto order = key.compare(tree->entry->first);
        if (order == 0) return before ? tree->left : tree->right;
        auto rest = part(order < 0 ? tree->left : tree->right, key, before);
        if (before == (order < 0)) return rest;
        return before ? with(*tree, tree->left, std::move(rest))
                      : with(*tree, std::move(rest), tree->right);
    }
    static Tree join(const Tree& first, const Tree& second) {
        if (!first || !second) return first ? first : second;
        return first->rank > second->rank ? with(*first, first->left, join(first->right, second))
                                          : with(*second, join(first, second->left), second->right);
    }
    // NOLINTEND(misc-no-recursion)

    Tree root_;
};

}  // namespace agent::rights
