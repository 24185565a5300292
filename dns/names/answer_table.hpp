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
//          A name can have an AnswerSource instead of answers. Then the thread that first asks for a
//          type compiles it, for all threads.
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

namespace agent::sites {
struct Sites;
}  // namespace agent::sites

namespace dns {

// Stands for this site where a function takes a site. No site can have this name.
inline constexpr std::string_view home_site = "local";
bool is_several_sites(std::string_view site);  // "any" or "all"
enum class SiteKind : std::uint8_t { unknown, own, linked, silent };

enum class Slot : std::uint8_t { a, aaaa, cname, ptr, txt, srv, svcb, https, dhcid };
inline constexpr std::size_t slot_count = 9;

using Kinds = std::bitset<slot_count>;  // by Slot
inline constexpr Kinds all_kinds{(1U << slot_count) - 1};
inline bool has(const Kinds& kinds, Slot slot) { return kinds[static_cast<std::size_t>(slot)]; }

struct AnswerSet {
    std::array<Answer::Pointer, slot_count> slots;  // null: no records of this type

    Answer::Pointer& operator[](Slot slot) { return slots[static_cast<std::size_t>(slot)]; }
};

// The state of the catalog: not known yet, last known before the connection to the core was lost,
// or current.
enum class Freshness : std::uint8_t { unsynced, stale, current };

class Answers;

// Compiles the answers of a name when they are asked for. Any number of threads call it at once.
class AnswerSource {
public:
    AnswerSource() = default;
    AnswerSource(const AnswerSource&) = delete;
    AnswerSource& operator=(const AnswerSource&) = delete;
    virtual ~AnswerSource() = default;

    // A, AAAA and CNAME are always wanted together. Answers of other kinds are ignored.
    [[nodiscard]] virtual AnswerSet compile(const Kinds& wanted) const = 0;
    // The source of <service>.service also has the names below the service. Null: there is no such
    // name. The result is valid until the ReadSection ends.
    [[nodiscard]] virtual const Answers* find_below(std::string_view /*key*/) const {
        return nullptr;
    }
    // The source of a prepared query also has its name with a site. Null: that is the name itself.
    [[nodiscard]] virtual const Answers* find_in_site(std::string_view /*site*/) const {
        return nullptr;
    }
    // The source of a prepared query names the service that it asks for.
    [[nodiscard]] virtual std::string_view queried_service() const { return {}; }
};

// The answers of one name. Most names have one or two kinds of records, so there are places only
// for the kinds that the name has had.
class Answers {
public:
    [[nodiscard]] const Answer* find(Slot slot) const {
        const auto number = static_cast<std::size_t>(slot);
        if ((state_.load(std::memory_order_acquire) >> unasked_at >> number & 1U) != 0) ask(slot);
        const auto* place = place_of(number);
        return place == nullptr ? nullptr : place->load(std::memory_order_acquire);
    }

    [[nodiscard]] bool has_records() const {
        for (std::size_t i = 0; i < slot_count; ++i) {
            if (find(static_cast<Slot>(i)) != nullptr) return true;
        }
        return false;
    }

    // Whether the name exists only because of others. This compiles nothing.
    [[nodiscard]] bool is_mere_parent() const {
        return state_.load(std::memory_order_relaxed) >> has_source_at == 0 && !has_records();
    }

    // RFC 1034 §3.6.2: a CNAME alone is followed for every type.
    [[nodiscard]] bool is_alias() const {
        for (std::size_t i = 0; i < slot_count; ++i) {
            const bool is_cname = static_cast<Slot>(i) == Slot::cname;
            if ((find(static_cast<Slot>(i)) != nullptr) != is_cname) return false;
        }
        return true;
    }

    [[nodiscard]] std::string_view queried_service() const {
        return sourced() == nullptr ? std::string_view() : sourced()->source->queried_service();
    }

protected:
    using Place = std::atomic<const Answer*>;
    static constexpr std::size_t places_at = 24;  // from the start of the object

    // Stands at `places_at` if the name has a source.
    struct Sourced {
        std::array<Place, slot_count> places{};
        std::shared_ptr<const AnswerSource> source;
    };

    explicit Answers(const Kinds& kinds, bool with_source);
    [[nodiscard]] const Place* place_of(std::size_t slot) const {
        const auto number = state_.load(std::memory_order_relaxed) >> 4 * slot & no_place;
        if (number == no_place) return nullptr;
        const auto* places = reinterpret_cast<const char*>(this) + places_at;
        return reinterpret_cast<const Place*>(places) + number;
    }
    [[nodiscard]] Sourced* sourced() const;  // null: the name has no source
    [[nodiscard]] bool was_asked(Slot slot) const;
    void compile(Slot slot) const;  // unless that has been done

private:
    static constexpr std::uint64_t no_place = 15;
    static constexpr std::size_t unasked_at = 4 * slot_count;
    static constexpr std::size_t uncompiled_at = 5 * slot_count;
    static constexpr std::size_t has_source_at = 6 * slot_count;

    void ask(Slot slot) const;

    // The place of each slot, in four bits. With a source, also a bit for each slot that no client
    // has asked for, and one for each that has not been compiled.
    mutable std::atomic<std::uint64_t> state_{0};
};

// The answers of a name that has a source, and is not in the table.
class SourcedAnswers final : public Answers {
public:
    explicit SourcedAnswers(std::shared_ptr<const AnswerSource> source);
    ~SourcedAnswers();
    SourcedAnswers(const SourcedAnswers&) = delete;
    SourcedAnswers& operator=(const SourcedAnswers&) = delete;

private:
    [[maybe_unused]] std::array<char, places_at - sizeof(Answers)> padding_{};
    Sourced sourced_;
};

class ReadSection {
public:
    ReadSection();
    ~ReadSection();
    ReadSection(const ReadSection&) = delete;
    ReadSection& operator=(const ReadSection&) = delete;

    // How many outermost sections this thread has begun.
    static std::uint64_t count();
};

class AnswerTable {
public:
    AnswerTable();
    ~AnswerTable();  // All readers must be gone.
    AnswerTable(const AnswerTable&) = delete;
    AnswerTable& operator=(const AnswerTable&) = delete;

    // Sets the answers of a name. The name exists even if all are null.
    void put(Space space, std::string_view key, AnswerSet answers);
    // If the former source of the name was asked for addresses or SRV, they are compiled now. So
    // the clients of a busy name never wait for that, and a name without clients costs nothing.
    void put_source(Space space, std::string_view key, std::shared_ptr<const AnswerSource> source);
    void remove(Space space, std::string_view key);
    // Keeps the name in existence, even without answers, until release() was called as often.
    void retain(Space space, std::string_view key);
    void release(Space space, std::string_view key);
    void set_sites(std::shared_ptr<const agent::sites::Sites> sites);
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
    // As find() for a key below the domain, but in one site, in "any", "all" or `home_site`.
    [[nodiscard]] const Answers* find_in_site(Octets key, std::string_view site) const;
    [[nodiscard]] SiteKind find_site(std::string_view label) const;
    // Returns the name of the site that has this `datacenter`; otherwise the label.
    [[nodiscard]] std::string_view name_site(std::string_view label) const;
    [[nodiscard]] bool has_sites() const {
        return sites_.load(std::memory_order_relaxed) != nullptr;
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
    [[nodiscard]] const Node*
    find_service(Space space, std::string_view service, std::string_view site = {}) const;
    [[nodiscard]] const Answers* find_below(Octets key) const;
    Node& open(Space space, std::string_view key, const Kinds& kinds = {});
    Node& replace(const Node& before, Node& after);
    Node& enlarge(Node& node, const Kinds& kinds);
    void replace_source(Node& node, AnswerSet answers);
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
    std::shared_ptr<const agent::sites::Sites> own_sites_;  // for the writer
    std::atomic<const agent::sites::Sites*> sites_{nullptr};
};

}  // namespace dns
