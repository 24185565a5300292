#pragma once
// Writes a list of instances or nodes, and takes all that has not changed from its last version.
//
// Fed by:  ListCache, with a handler's Recipe.
// Read by: ListCache.
// Thread:  any, one at a time. A List never changes.
// Holds:   a list is made of sections of about a hundred items. Only the sections with a changed block
//          are made anew, and in them only the changed items are written. A list may select from a
//          base, which has all items: it then shares each section of which it takes everything.

#include "agent/discovery/catalog/views.hpp"
#include "http/server/body.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace http {

// One of the two is null.
struct ListItem {
    const agent::catalog::InstanceView* instance = nullptr;
    const agent::catalog::NodeView* node = nullptr;
};

// The hash of a series of texts. It does not depend on how the series is divided.
struct SeriesHash {
    std::uint64_t value = 0;
    std::uint64_t factor = 1;

    void add(std::string_view text);
    void add(const SeriesHash& more);
};

struct ListSection {
    // One of the two is null.
    struct Block {
        std::shared_ptr<const std::vector<agent::catalog::InstanceView>> instances = {};
        std::shared_ptr<const agent::catalog::NodeView> node = {};

        bool operator==(const Block&) const = default;
    };
    struct Row {
        ListItem item;
        std::size_t begin = 0;
        std::size_t size = 0;  // 0: the item is not in the list
    };

    std::vector<Block> blocks;  // They keep the items alive.
    std::vector<Row> rows;
    SharedPiece piece;  // the texts of the rows, with commas between them
    SeriesHash hash;
    bool has_silent = false;   // among the instances that are in the list
    bool has_steered = false;  // likewise

    [[nodiscard]] std::string_view text_of(const Row& row) const {
        return std::string_view(piece->text).substr(row.begin, row.size);
    }
};
using ListSections = std::vector<std::shared_ptr<const ListSection>>;

struct List {
    std::uint64_t version = 0;  // see ListQuery::Scope
    ListSections sections = {};
    std::size_t items = 0;
    std::shared_ptr<const Body> body = {};             // null for a base
    std::size_t own_bytes = 0;                         // what `finish` has added to the sections
    int status = 200;                                  // Any other is a refusal, which is not kept.
    std::shared_ptr<const void> extra = {};            // for the handler
    std::optional<std::int64_t> silent_since_ms = {};  // as in Answer
};

// The instances of this site, and of the others if the view is whole.
std::size_t count_with_remote(const agent::catalog::ServiceView& service);

struct Recipe {
    using Services = std::vector<std::shared_ptr<const agent::catalog::ServiceView>>;

    // The items: those of the base, or else these nodes and then the instances of these services.
    std::shared_ptr<const List> base = {};
    std::vector<std::shared_ptr<const agent::catalog::NodeView>> nodes = {};
    Services services = {};
    std::function<void(Services&)> narrow = {};  // replaces them first; may be empty
    // Appends the item's elements, with commas between them, or nothing. `in_base`: its text there.
    std::function<void(const ListItem& item, std::string_view in_base, std::string& out)> write =
        {};
    // False if an item's text also depends on the other items: all are then written, in order.
    bool is_by_item = true;
    // For other items: is called until it returns true, before `finish`. May be empty.
    std::function<bool()> prepare = {};
    // Makes the body from the sections; may be empty.
    std::function<void(List& list)> finish = {};
    bool is_slow = false;  // one call of `write` or `finish` may take a millisecond

    // Whether even a walk over its items is too much for the http thread.
    [[nodiscard]] bool is_large() const;
};

struct ListOrder {
    std::function<bool(const ListItem&)> is_first = {};  // empty: the items keep their order
    bool is_by_service = false;  // An item comes first only among those of its service.
    std::size_t limit = 0;       // of the items, for join_shuffled(); 0: none
    // Sections are kept for the next version, so they cannot have what depends on other items. These
    // texts replace those of the sections, and an empty one leaves the instance out.
    std::unordered_map<const agent::catalog::InstanceView*, std::string> replaced = {};
};
// Makes a JSON array the list's body.
void join_array(List& list, bool is_pretty, const ListOrder& order = {});
// The same in random order; it needs `is_first`. Without a limit, only the first few hundred items
// are shuffled one by one, and the others by their sections, which remain shared.
void join_shuffled(List& list, const ListOrder& order, std::mt19937& random);

// For all lists of a cache together.
struct ListCounters {
    std::atomic<std::size_t> section_bytes = 0;
    std::atomic<std::uint64_t> written = 0;  // calls of Recipe::write, without those on a base
};

class ListWriter {
public:
    // `previous` is null, or a list of the same `write`.
    ListWriter(Recipe recipe,
               std::shared_ptr<const List> previous,
               std::shared_ptr<ListCounters> counters);

    // Does a short part of the work. Returns true when the list is whole.
    bool step();
    List take() { return std::move(list_); }

private:
    struct Missing {
        std::size_t place = 0;  // in the list's sections
        std::vector<ListSection::Block> blocks;
    };
    struct Known {
        ListItem item;
        std::string_view text;
    };

    void plan();
    void begin_section();
    void write_row();
    void end_section();

    Recipe recipe_;
    std::shared_ptr<const List> previous_;
    std::shared_ptr<ListCounters> counters_;
    List list_;
    bool is_planned_ = false;
    std::vector<const ListSection*> outdated_;      // of `previous_`; not yet in `known_`
    std::unordered_map<const void*, Known> known_;  // the rows of the outdated sections
    std::vector<Missing> missing_;
    std::size_t next_missing_ = 0;
    ListSection section_;  // in progress
    std::size_t next_row_ = 0;
    std::string text_;
};

}  // namespace http
