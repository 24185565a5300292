#pragma once
// Maps every name that we answer for to its precompiled answers. There is one writer and any number
// of lock-free readers.
//
// Fed by:  AnswerCompiler.
// Read by: Responder, on the UDP workers and for TCP.
// Thread:  one writer at a time. Any thread can read inside a ReadSection, and the results stay
//          valid until it ends (liburcu, QSBR flavour: two stores and a fence per batch of
//          queries).
// Holds:   every ancestor of a name exists, so a miss means NXDOMAIN. A name exists while it has
//          answers, names below it, or a retain(). The table uses open addressing. A slot is one
//          word with a pointer and 16 bits of the hash, so a miss costs one cache line.
// Source:  Desnoyers et al., "User-Level Implementations of Read-Copy Update" (2012).

#include "dns/names/answer.hpp"
#include "dns/names/grammar.hpp"
#include "dns/wire/name.hpp"

#include <array>
#include <atomic>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

namespace dns {

enum class Slot : std::uint8_t { a, aaaa, cname, ptr, txt, srv, svcb, https, dhcid };
inline constexpr std::size_t slot_count = 9;

struct AnswerSet {
    std::array<Answer::Pointer, slot_count> slots;  // null: no records of this type

    Answer::Pointer& operator[](Slot slot) { return slots[static_cast<std::size_t>(slot)]; }
};

// The state of the catalog: not known yet, last known before the connection to the core was lost,
// or current.
enum class Freshness : std::uint8_t { unsynced, stale, current };

// The answers of one name. Most names have one or two kinds of records, so there are places only
// for the kinds that the name has had.
class Answers {
public:
    [[nodiscard]] const Answer* find(Slot slot) const {
        const auto* place = place_of(static_cast<std::size_t>(slot));
        return place == nullptr ? nullptr : place->load(std::memory_order_acquire);
    }

    [[nodiscard]] bool has_records() const {
        for (std::size_t i = 0; i < slot_count; ++i) {
            if (find(static_cast<Slot>(i)) != nullptr) return true;
        }
        return false;
    }

    // RFC 1034 §3.6.2: a CNAME alone is followed for every type.
    [[nodiscard]] bool is_alias() const {
        for (std::size_t i = 0; i < slot_count; ++i) {
            const bool is_cname = static_cast<Slot>(i) == Slot::cname;
            if ((find(static_cast<Slot>(i)) != nullptr) != is_cname) return false;
        }
        return true;
    }

protected:
    using Place = std::atomic<const Answer*>;
    using Kinds = std::bitset<slot_count>;
    static constexpr std::size_t places_at = 24;  // from the start of the object

    explicit Answers(const Kinds& kinds) {
        std::uint64_t next = 0;
        for (std::size_t i = 0; i < slot_count; ++i) {
            order_ |= (kinds[i] ? next++ : no_place) << 4 * i;
        }
    }
    [[nodiscard]] const Place* place_of(std::size_t slot) const {
        const auto number = order_ >> 4 * slot & no_place;
        if (number == no_place) return nullptr;
        const auto* places = reinterpret_cast<const char*>(this) + places_at;
        return reinterpret_cast<const Place*>(places) + number;
    }

private:
    static constexpr std::uint64_t no_place = 15;

    std::uint64_t order_ = 0;  // the place of each slot, in four bits
};

class ReadSection {
public:
    ReadSection();
    ~ReadSection();
    ReadSection(const ReadSection&) = delete;
    ReadSection& operator=(const ReadSection&) = delete;
};

class AnswerTable {
public:
    AnswerTable();
    ~AnswerTable();  // All readers must be gone.
    AnswerTable(const AnswerTable&) = delete;
    AnswerTable& operator=(const AnswerTable&) = delete;

    // Sets the answers of a name. The name exists even if all are null.
    void put(Space space, std::string_view key, AnswerSet answers);
    void remove(Space space, std::string_view key);
    // Keeps the name in existence, even without answers, until release() was called as often.
    void retain(Space space, std::string_view key);
    void release(Space space, std::string_view key);
    // Ends a round of changes. Replaced answers are freed when no reader can see them any more. A
    // table that was synced once never becomes unsynced again, only stale.
    void commit(Freshness freshness);
    void commit(std::uint32_t serial, Freshness freshness) {
        set_serial(serial);
        commit(freshness);
    }
    // Sets the serial of all zones. Can be called on any thread.
    void set_serial(std::uint32_t serial) { serial_.store(serial, std::memory_order_release); }

    // Ends a round of changes of prepared queries. Until the first call, a name that is missing
    // here may still exist. If there are templates, QueryNames::match_template() decides.
    void commit_queries(bool has_templates) {
        commit(freshness());
        has_query_templates_.store(has_templates, std::memory_order_release);
        knows_queries_.store(true, std::memory_order_release);
    }

    // Call these inside a ReadSection. find() returns null if the name does not exist. To hide
    // memory latency, a reader with several names hashes them all, prefetches all slots, then all
    // names, and then calls find().
    [[nodiscard]] std::uint64_t hash(Space space, Octets key) const;
    void prefetch_slot(std::uint64_t hash) const;
    void prefetch_name(std::uint64_t hash) const;
    [[nodiscard]] const Answers* find(Space space, Octets key, std::uint64_t hash) const;
    [[nodiscard]] const Answers* find(Space space, Octets key) const {
        return find(space, key, hash(space, key));
    }
    [[nodiscard]] Freshness freshness() const { return freshness_.load(std::memory_order_acquire); }
    [[nodiscard]] std::uint32_t serial() const { return serial_.load(std::memory_order_acquire); }

    [[nodiscard]] bool has_wildcards() const {
        return wildcards_.load(std::memory_order_relaxed) > 0;
    }

    [[nodiscard]] bool knows_queries() const {
        return knows_queries_.load(std::memory_order_acquire);
    }

    [[nodiscard]] bool has_query_templates() const {
        return has_query_templates_.load(std::memory_order_acquire);
    }

    // Can be called on any thread.
    [[nodiscard]] std::size_t names() const { return names_.load(std::memory_order_relaxed); }

private:
    struct Node;
    struct Garbage;
    struct Slots;

    [[nodiscard]] Node* find_node(Space space, Octets key, std::uint64_t hash) const;
    [[nodiscard]] Node* find_node(Space space, std::string_view key) const;
    void insert(Node& node);
    void erase(const Node& node);
    void make_room();
    Node& open(Space space, std::string_view key, const std::bitset<slot_count>& kinds = {});
    Node& enlarge(Node& node, const std::bitset<slot_count>& kinds);
    void close_unneeded(Node& node);
    void set(Node& node, AnswerSet answers);
    Garbage& garbage();

    std::atomic<Slots*> slots_;         // owned
    std::size_t used_ = 0;              // used slots, including those of removed names
    std::unique_ptr<Garbage> garbage_;  // replaced since the last commit; null: nothing
    std::uint64_t seed_;
    std::atomic<std::uint32_t> serial_{0};
    std::atomic<Freshness> freshness_{Freshness::unsynced};
    std::atomic<bool> knows_queries_{false};
    std::atomic<bool> has_query_templates_{false};
    std::atomic<std::size_t> names_{0};
    std::atomic<std::size_t> wildcards_{0};
};

}  // namespace dns
