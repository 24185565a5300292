#include "dns/names/answer.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cassert>
#include <cstring>
#include <new>
#include <numeric>
#include <tuple>

namespace dns {

namespace {

// Primes above the largest record count, so that each one, used as a stride, visits every record
// once.
constexpr std::array<std::uint32_t, 32> strides = {
    65537, 65539, 65543, 65551, 65557, 65563, 65579, 65581, 65587, 65599, 65609,
    65617, 65629, 65633, 65647, 65651, 65657, 65677, 65687, 65699, 65701, 65707,
    65713, 65717, 65719, 65729, 65731, 65761, 65777, 65789, 65809, 65827};

constexpr std::size_t question_name_at = 12;

void write_pointer(std::uint8_t* to, std::size_t target) {
    assert(target < 0x4000);
    to[0] = static_cast<std::uint8_t>(0xC0U | target >> 8U);
    to[1] = static_cast<std::uint8_t>(target);
}

// The octets of a record between its owner's labels and its rdata.
constexpr std::size_t record_head_bytes = 12;

struct RecordParts {
    std::string_view owner;
    std::uint16_t type;
    std::uint32_t ttl;
    Octets rdata;
};

// Writes the labels of the owner and the pointer that ends it, then TYPE, CLASS, TTL, RDLENGTH and
// RDATA. Returns the end.
inline std::uint32_t
write_record(std::vector<std::uint8_t>& to, std::size_t at, const RecordParts& parts) {
    const auto& [owner, type, ttl, rdata] = parts;
    const auto end = at + owner.size() + record_head_bytes + rdata.size();
    if (end > to.size()) to.resize(2 * end);
    auto* const head = std::ranges::copy(octets(owner), &to[at]).out;
    write_pointer(head, question_name_at);
    write_u16(head + 2, type);
    write_u16(head + 4, 1);
    write_u32(head + 6, ttl);
    write_u16(head + 10, rdata.size());
    std::ranges::copy(rdata, head + record_head_bytes);
    return static_cast<std::uint32_t>(end);
}

// Visits every index once, with a random start and a random stride. With a plain rotation, the next
// instance in the list would get all the traffic of a failed one.
class Walk {
public:
    Walk(std::uint32_t count, Random& random)
        : count_(count),
          stride_(count < 3 ? 1 : strides[random.next() % strides.size()] % count),
          next_(count < 2 ? 0 : random.below(count)) {}

    std::uint32_t next() {
        const std::uint32_t now = next_;
        next_ += stride_;
        if (next_ >= count_) next_ -= count_;
        return now;
    }

private:
    std::uint32_t count_;
    std::uint32_t stride_;
    std::uint32_t next_;
};

}  // namespace

NearMark near_mark(Octets address) {
    return static_cast<NearMark>(hash_octets(address, 0) >> 32U | 1U << 31U);
}

std::vector<std::uint8_t> text_rdata(std::string_view text) {
    std::vector<std::uint8_t> rdata;
    do {
        const auto part = text.substr(0, 255);
        rdata.push_back(static_cast<std::uint8_t>(part.size()));
        append(rdata, octets(part));
        text.remove_prefix(part.size());
    } while (!text.empty());
    return rdata;
}

void Answer::Deleter::operator()(const Answer* answer) const {
    ::operator delete(const_cast<Answer*>(answer));
}

bool Answer::operator==(const Answer& other) const {
    const auto shape = [](const Answer& a) {
        return std::tuple(a.count_,
                          a.extra_count_,
                          a.stride_,
                          a.picked_,
                          a.weighted_,
                          a.answer_bytes_,
                          a.has_marks_,
                          a.extra_bytes_,
                          a.is_drawn_,
                          a.is_stale_);
    };
    if (shape(*this) != shape(other)) return false;
    return std::memcmp(this + 1, &other + 1, memory_bytes() - sizeof(Answer)) == 0;
}

std::size_t Answer::memory_bytes() const {
    const auto* const end =
        body() + answer_bytes_ + extra_bytes_ + (has_marks() ? 4U * count_ : 0U);
    return static_cast<std::size_t>(end - reinterpret_cast<const std::uint8_t*>(this));
}

Octets Answer::record(std::size_t i) const {
    if (stride_ != 0) return {body() + i * stride_, stride_};
    const std::size_t begin = i == 0 ? 0 : ends()[i - 1];
    return {body() + begin, ends()[i] - begin};
}

std::uint16_t Answer::type() const { return read_u16(record(0), 2); }

Copied
Answer::copy(std::span<std::uint8_t> room, Anchors anchors, Random& random, Portion portion) const {
    const std::uint32_t most = portion.records_max != 0 ? portion.records_max : picked_;
    const std::uint32_t wanted = most != 0 ? std::min<std::uint32_t>(most, count_) : count_;
    Copied copied;
    if (weighted_ != 0) {
        copy_weighted(room, wanted, portion.near, random, copied);
    } else {
        copy_answers(room, wanted, random, copied);
    }
    const std::size_t bytes = copied.bytes;
    const bool is_uncached = portion.uncached || (is_drawn_ != 0 && most == 1);
    if (anchors.owner != question_name_at || is_uncached) {
        for (std::size_t at = 0; at < bytes;) {
            write_pointer(&room[at], anchors.owner);
            if (is_uncached) write_u32(&room[at + 6], 0);
            at += 12U + static_cast<std::size_t>(room[at + 10] << 8U | room[at + 11]);
        }
    }
    if (copied.complete) copy_extras(room.subspan(bytes), anchors, copied);
    return copied;
}

bool Answer::is_near(std::size_t i, NearMark client) const {
    NearMark mark{};
    std::memcpy(&mark, body() + answer_bytes_ + extra_bytes_ + i * sizeof mark, sizeof mark);
    return mark == client || mark == NearMark::all;
}

// Copies one record. If it does not fit, clears `complete` and returns false.
inline bool Answer::copy_record(std::size_t i, std::span<std::uint8_t> room, Copied& copied) const {
    const Octets octets = record(i);
    copied.complete = octets.size() <= room.size() - copied.bytes;
    if (!copied.complete) return false;
    std::memcpy(room.data() + copied.bytes, octets.data(), octets.size());
    copied.bytes += octets.size();
    ++copied.answers;
    return true;
}

void Answer::copy_answers(std::span<std::uint8_t> room,
                          std::uint32_t wanted,
                          Random& random,
                          Copied& copied) const {
    Walk walk(count_, random);
    for (std::uint32_t i = 0; i < wanted; ++i) {
        if (!copy_record(walk.next(), room, copied)) return;
    }
}

// Draws again if a record was already taken, which is the same as drawing from the remaining
// records. After a limited number of draws, the rest follow in random order, records of weight 0
// last.
void Answer::copy_weighted(std::span<std::uint8_t> room,
                           std::uint32_t wanted,
                           NearMark client,
                           Random& random,
                           Copied& copied) const {
    std::array<std::uint64_t, (UINT16_MAX + 64) / 64> taken;
    std::fill_n(taken.begin(), (count_ + 63U) / 64U, 0);
    const auto take = [&](std::uint32_t i) {
        const std::uint64_t bit = std::uint64_t{1} << i % 64U;
        if ((taken[i / 64U] & bit) != 0) return true;
        taken[i / 64U] |= bit;
        return copy_record(i, room, copied);
    };
    if (has_marks()) {
        Walk walk(count_, random);
        for (std::uint32_t i = 0; i < count_ && copied.answers < wanted; ++i) {
            const auto next = walk.next();
            if (has_weight(next) && is_near(next, client) && !take(next)) return;
        }
    }
    const auto* const end = sums() + count_;
    for (std::uint32_t draws = 2U * count_ + 8U; draws > 0 && copied.answers < wanted; --draws) {
        const auto* const drawn = std::upper_bound(sums(), end, random.below(end[-1]));
        if (!take(static_cast<std::uint32_t>(drawn - sums()))) return;
    }
    for (const bool weight : {true, false}) {
        Walk walk(count_, random);
        for (std::uint32_t i = 0; i < count_ && copied.answers < wanted; ++i) {
            const auto next = walk.next();
            if (has_weight(next) == weight && !take(next)) return;
        }
    }
}

void Answer::copy_extras(std::span<std::uint8_t> room, Anchors anchors, Copied& copied) const {
    std::uint16_t fitting = extra_count_;
    while (fitting > 0 && extras()[fitting - 1].end > room.size()) --fitting;
    if (fitting == 0) return;
    std::memcpy(room.data(), body() + answer_bytes_, extras()[fitting - 1].end);
    for (std::size_t i = 0; i < fitting; ++i) {
        write_pointer(&room[extras()[i].pointer_at], anchors.apex);
    }
    copied.extras = fitting;
    copied.bytes += extras()[fitting - 1].end;
}

void AnswerBuilder::add(std::uint16_t type, std::uint32_t ttl, Octets rdata, std::uint16_t weight) {
    assert(ends_.size() < UINT16_MAX && rdata.size() <= UINT16_MAX);
    ends_.push_back(write_record(answers_, bytes(), {{}, type, ttl, rdata}));
    weights_.push_back(weight);
}

void AnswerBuilder::mark(std::size_t i, NearMark near) {
    if (marks_.size() <= i) marks_.resize(i + 1);
    if (marks_[i] == NearMark::none) marks_[i] = near;
}

void AnswerBuilder::reserve(std::size_t count, std::size_t room, bool has_extras) {
    answers_.resize(bytes() + room);
    ends_.reserve(count);
    weights_.reserve(count);
    if (!has_extras) return;
    extras_.resize(extra_bytes() + room);
    extra_ends_.reserve(count);
}

void AnswerBuilder::add_extra(std::string_view owner,
                              std::uint16_t type,
                              std::uint32_t ttl,
                              Octets rdata) {
    assert(extra_ends_.size() < UINT16_MAX);
    const auto pointer_at = static_cast<std::uint32_t>(extra_bytes() + owner.size());
    extra_ends_.push_back(
        {write_record(extras_, extra_bytes(), {owner, type, ttl, rdata}), pointer_at});
}

Octets AnswerBuilder::rdata(std::size_t i) const {
    return Octets(answers_).first(ends_[i]).subspan((i == 0 ? 0 : ends_[i - 1]) +
                                                    record_head_bytes);
}

Octets AnswerBuilder::extra_owner(std::size_t i) const {
    const auto begin = i == 0 ? 0 : extra_ends_[i - 1].end;
    return Octets(extras_).first(extra_ends_[i].pointer_at).subspan(begin);
}

// Returns the cumulative weights, or nothing if the records are equal and without marks. Large
// totals are scaled down to 31 bits.
std::vector<std::uint32_t> AnswerBuilder::sums() const {
    const auto differs = [&](std::uint64_t weight) { return weight != weights_.front(); };
    std::vector<std::uint32_t> sums;
    if (std::none_of(weights_.begin(), weights_.end(), differs)) {
        sums.resize(marks_.empty() ? 0 : count());
        std::iota(sums.begin(), sums.end(), 1U);
        return sums;
    }
    const auto total = std::accumulate(weights_.begin(), weights_.end(), std::uint64_t{0});
    const auto scale = std::max(31U, static_cast<unsigned>(std::bit_width(total))) - 31U;
    std::uint32_t sum = 0;
    for (const auto weight : weights_) {
        const auto scaled = std::max<std::uint64_t>(weight >> scale, weight > 0 ? 1 : 0);
        sums.push_back(sum += static_cast<std::uint32_t>(scaled));
    }
    return sums;
}

Answer::Pointer AnswerBuilder::build() const {
    if (ends_.empty()) return nullptr;
    bool even = true;
    for (std::size_t i = 0; i < ends_.size(); ++i) even &= ends_[i] == (i + 1) * ends_[0];
    even &= ends_[0] <= UINT16_MAX;
    const auto weights = sums();
    auto marks = marks_;
    if (!marks.empty()) marks.resize(count());
    const std::size_t size = sizeof(Answer) + extra_ends_.size() * sizeof(Answer::Extra) +
                             (even ? 0 : ends_.size() * sizeof(std::uint32_t)) +
                             weights.size() * sizeof(std::uint32_t) + bytes() + extra_bytes() +
                             marks.size() * sizeof(NearMark);
    auto* answer = new (::operator new(size)) Answer;
    answer->count_ = static_cast<std::uint16_t>(ends_.size());
    answer->extra_count_ = static_cast<std::uint16_t>(extra_ends_.size());
    answer->stride_ = static_cast<std::uint16_t>(even ? ends_[0] : 0);
    answer->picked_ = picked_ & 0x7FFFU;
    answer->weighted_ = weights.empty() ? 0 : 1;
    answer->answer_bytes_ = bytes() & 0x7FFF'FFFFU;
    answer->has_marks_ = marks.empty() ? 0 : 1;
    answer->extra_bytes_ = extra_bytes() & 0x3FFF'FFFFU;
    answer->is_drawn_ = is_drawn_ ? 1 : 0;
    answer->is_stale_ = is_stale_ ? 1 : 0;
    auto* at = reinterpret_cast<std::uint8_t*>(answer + 1);
    const auto put = [&at](const auto& items, std::size_t length) {
        if (length == 0) return;
        std::memcpy(at, items.data(), length);
        at += length;
    };
    put(extra_ends_, extra_ends_.size() * sizeof(Answer::Extra));
    put(ends_, even ? 0 : ends_.size() * sizeof(std::uint32_t));
    put(weights, weights.size() * sizeof(std::uint32_t));
    put(answers_, bytes());
    put(extras_, extra_bytes());
    put(marks, marks.size() * sizeof(NearMark));
    return Answer::Pointer(answer);
}

}  // namespace dns
