#pragma once
// One precompiled answer: records in wire form that can follow any question for them.
//
// Fed by:  AnswerBuilder.
// Read by: Responder, on any number of threads.
// Thread:  any; immutable once built.
// Holds:   position-independent: the owner of an answer record is a pointer to the queried name,
//          and that of an additional record ends with a pointer to the zone's apex in the question.
//          No pointer leads into rdata, because the records are shuffled. One allocation.

#include "dns/wire/name.hpp"
#include "dns/wire/random.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

namespace dns {

// The offsets in the reply that the answer's compression pointers lead to.
struct Anchors {
    std::size_t owner = 12;  // the queried name, or the target of the last CNAME
    std::size_t apex = 12;   // the apex of its zone
};

// Says which clients get a record first: none, all, or those with one address.
enum class NearMark : std::uint32_t { none, all };
NearMark near_mark(Octets address);

// The part of an answer that a reply gets.
struct Portion {
    std::uint16_t records_max = 0;  // 0: the answer's own limit, see Answer::picked()
    bool uncached = false;          // sets the TTL to 0
    NearMark near = NearMark::all;  // of the client
};

struct Copied {
    std::size_t bytes = 0;
    std::uint16_t answers = 0;
    std::uint16_t extras = 0;
    bool complete = true;  // all answer records did fit; extras may be missing
};

class Answer {
public:
    struct Deleter {
        void operator()(const Answer* answer) const;
    };
    using Pointer = std::unique_ptr<const Answer, Deleter>;

    // For Portion::records_max and AnswerBuilder::pick(): all records. Overrides any default.
    static constexpr std::uint16_t no_limit = 0x7FFF;

    // Writes the records into `room` in random order, or a random subset if not all of them fit or
    // the portion is smaller. If they have weights, each place is drawn by weight from the
    // remaining records. Those that are near the client come first. If all answer records fit, as
    // many additional records follow as fit.
    Copied
    copy(std::span<std::uint8_t> room, Anchors anchors, Random& random, Portion portion = {}) const;

    // Prefetches the beginning of the answer for copy().
    void prefetch() const {
        const auto* begin = reinterpret_cast<const char*>(this);
        for (int line = 0; line < 3; ++line) __builtin_prefetch(begin + 64 * line);
    }

    [[nodiscard]] std::size_t count() const { return count_; }
    [[nodiscard]] std::uint16_t type() const;
    // The limit set by AnswerBuilder::pick(). 0: none was set.
    [[nodiscard]] std::uint16_t picked() const { return picked_; }
    // Whether it has instances of a site that is not linked.
    [[nodiscard]] bool is_stale() const { return is_stale_ != 0; }
    [[nodiscard]] bool has_marks() const { return has_marks_ != 0; }
    // Returns an answer record, which starts with a pointer to the question's name.
    [[nodiscard]] Octets record(std::size_t i) const;
    [[nodiscard]] std::size_t memory_bytes() const;
    bool operator==(const Answer& other) const;

private:
    friend class AnswerBuilder;
    struct Extra {
        std::uint32_t end = 0;         // of the record, in the additional part
        std::uint32_t pointer_at = 0;  // of the pointer to the apex
        bool operator==(const Extra&) const = default;
    };
    Answer() = default;

    // These follow the object in memory: the extras, the ends of the answer records (if stride_ is
    // 0), the cumulative weights (if weighted_), the octets, and the marks (if has_marks_).
    [[nodiscard]] const Extra* extras() const { return reinterpret_cast<const Extra*>(this + 1); }
    [[nodiscard]] const std::uint32_t* ends() const {
        return reinterpret_cast<const std::uint32_t*>(extras() + extra_count_);
    }
    [[nodiscard]] const std::uint32_t* sums() const { return ends() + (stride_ == 0 ? count_ : 0); }
    [[nodiscard]] const std::uint8_t* body() const {
        return reinterpret_cast<const std::uint8_t*>(sums() + (weighted_ ? count_ : 0));
    }
    [[nodiscard]] bool has_weight(std::size_t i) const {
        return sums()[i] != (i == 0 ? 0 : sums()[i - 1]);
    }
    [[nodiscard]] bool is_near(std::size_t i, NearMark client) const;
    bool copy_record(std::size_t i, std::span<std::uint8_t> room, Copied& copied) const;
    void copy_answers(std::span<std::uint8_t> room,
                      std::uint32_t wanted,
                      Random& random,
                      Copied& copied) const;
    void copy_weighted(std::span<std::uint8_t> room,
                       std::uint32_t wanted,
                       NearMark client,
                       Random& random,
                       Copied& copied) const;
    void copy_extras(std::span<std::uint8_t> room, Anchors anchors, Copied& copied) const;

    std::uint16_t count_ = 0;
    std::uint16_t extra_count_ = 0;
    std::uint16_t stride_ = 0;  // size of each answer record; 0: sizes differ
    std::uint16_t picked_ : 15 = 0;
    std::uint16_t weighted_ : 1 = 0;
    std::uint32_t answer_bytes_ : 31 = 0;
    std::uint32_t has_marks_ : 1 = 0;  // only together with weighted_
    std::uint32_t extra_bytes_ : 30 = 0;
    std::uint32_t is_drawn_ : 1 = 0;
    std::uint32_t is_stale_ : 1 = 0;
};

class AnswerBuilder {
public:
    // At most 65,535 records, each with at most 65,535 octets of rdata. The compiler's limits are
    // far lower.
    void add(std::uint16_t type, std::uint32_t ttl, Octets rdata, std::uint16_t weight = 1);
    // Makes room for this many answer records and octets; with `has_extras`, for as many of those.
    void reserve(std::size_t count, std::size_t room, bool has_extras);
    // Adds to the weight of answer record `i`.
    void add_weight(std::size_t i, std::uint16_t weight) { weights_[i] += weight; }
    // Marks answer record `i`, unless it has a mark.
    void mark(std::size_t i, NearMark near);
    // Adds an additional record. `owner` is relative to the zone's apex.
    void add_extra(std::string_view owner, std::uint16_t type, std::uint32_t ttl, Octets rdata);
    // Limits each reply to `count` random answer records. 0: the agent's default applies.
    void pick(std::uint16_t count) { picked_ = count; }
    // Limits each reply to one record with the TTL 0, so that every lookup draws anew.
    void draw_one() {
        picked_ = 1;
        is_drawn_ = true;
    }
    void mark_stale() { is_stale_ = true; }

    [[nodiscard]] bool empty() const { return ends_.empty(); }
    [[nodiscard]] std::size_t count() const { return ends_.size(); }
    [[nodiscard]] std::size_t bytes() const { return empty() ? 0 : ends_.back(); }
    [[nodiscard]] Octets rdata(std::size_t i) const;
    [[nodiscard]] std::size_t extra_count() const { return extra_ends_.size(); }
    [[nodiscard]] Octets extra_owner(std::size_t i) const;
    // Returns null if nothing was added.
    [[nodiscard]] Answer::Pointer build() const;

private:
    [[nodiscard]] std::vector<std::uint32_t> sums() const;
    [[nodiscard]] std::size_t extra_bytes() const {
        return extra_ends_.empty() ? 0 : extra_ends_.back().end;
    }

    std::vector<std::uint8_t> answers_;  // with spare room at the end, like extras_
    std::vector<std::uint32_t> ends_;
    std::vector<std::uint64_t> weights_;
    std::vector<NearMark> marks_;  // up to the last record that has one
    std::vector<std::uint8_t> extras_;
    std::vector<Answer::Extra> extra_ends_;
    std::uint16_t picked_ = 0;
    bool is_drawn_ = false;
    bool is_stale_ = false;
};

// Returns the rdata of a TXT record: the text in character strings of at most 255 octets.
std::vector<std::uint8_t> text_rdata(std::string_view text);

}  // namespace dns
