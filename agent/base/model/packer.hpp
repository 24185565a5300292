#pragma once
// Writes values of the model as octets, and reads them back.
//
// Fed by:  PackedRecord and Packed.
// Thread:  any; they live on the stack of their one user.
// Holds:   numbers are in groups of seven bits, as in Protocol Buffers: most are small, and most
//          texts short. An Unpacker trusts its octets: PackedRecord::parse() checks saved ones.

#include "agent/base/model/packed.hpp"
#include "agent/base/model/service.hpp"

#include <boost/pfr/core.hpp>

#include <chrono>
#include <concepts>
#include <cstdint>
#include <cstring>
#include <tuple>
#include <type_traits>
#include <utility>

namespace agent {

template <class T>
concept Number = std::integral<T> || std::is_enum_v<T>;

// A struct of the model: every member is packed, in order.
template <class T>
concept Structure = std::is_aggregate_v<T>;

// The members of a check from `tag` on are younger than the format. They are packed only if one of
// them is set. Then this number comes first, which cannot be the length of an id.
inline constexpr std::uint64_t whole_check_mark = std::uint64_t{1} << 27U;

// Calls visit(member) for the older members of a check, or for all.
template <class Definition>
void each_check_member(Definition& check, bool all, auto visit) {
    bool is_older = true;
    boost::pfr::for_each_field(check, [&](auto& member) {
        is_older = is_older && static_cast<const void*>(&member) != &check.tag;
        if (all || is_older) visit(member);
    });
}

auto younger_members(auto& of) {
    static_assert(boost::pfr::tuple_size_v<CheckDefinition> == 38, "add the new member here");
    return std::tie(of.tag,
                    of.udp,
                    of.grpc,
                    of.grpc_use_tls,
                    of.h2ping,
                    of.h2ping_use_tls,
                    of.alias_service,
                    of.alias_node,
                    of.docker_container_id);
}

class Packer {
public:
    void put_number(std::uint64_t number) {
        for (; number >= 0x80U; number >>= 7U) octets_ += static_cast<char>(number | 0x80U);
        octets_ += static_cast<char>(number);
    }
    void put_octets(std::string_view octets) { octets_ += octets; }
    void put(std::string_view text) {
        put_number(text.size());
        put_octets(text);
    }
    void put(const std::string& text) { put(std::string_view(text)); }
    void put(Number auto number) { put_number(static_cast<std::uint64_t>(number)); }
    void put(std::chrono::milliseconds duration) { put(duration.count()); }
    template <class T>
    void put(const std::optional<T>& value) {
        put(value.has_value());
        if (value) put(*value);
    }
    template <class First, class Second>
    void put(const std::pair<First, Second>& pair) {
        put(pair.first);
        put(pair.second);
    }
    template <class T>
    void put(const std::vector<T>& list) {
        put_number(list.size());
        for (const auto& each : list) put(each);
    }
    template <class T>
    void put(const std::map<std::string, T>& map) {
        put_number(map.size());
        for (const auto& each : map) put(each);
    }
    // The author is younger than the format: a bit beside `now` says that one follows.
    void put(const Drain& drain) {
        put(drain.reason);
        put(drain.until_ms);
        put_number((drain.now ? 1U : 0U) | (drain.by.empty() ? 0U : 2U));
        if (!drain.by.empty()) put(drain.by);
    }
    // Release 0.5.0 refuses a greater number than it knows. It reads a zero of two octets as `api`.
    void put(Source source) {
        if (source == Source::node_writer) return put_octets({"\x80\x00", 2});
        put_number(static_cast<std::uint64_t>(source));
    }
    void put(const CheckDefinition& check) {
        static const CheckDefinition blank;
        const bool all = younger_members(check) != younger_members(blank);
        if (all) put_number(whole_check_mark);
        each_check_member(check, all, [this](const auto& member) { put(member); });
    }
    void put(const Structure auto& value) {
        boost::pfr::for_each_field(value, [this](const auto& field) { put(field); });
    }

    [[nodiscard]] const std::string& octets() const { return octets_; }

private:
    std::string octets_;
};

// Reads the output of a Packer.
class Unpacker {
public:
    explicit Unpacker(const char* begin) : at_(begin) {}

    std::uint64_t number() {
        std::uint64_t number = 0;
        for (unsigned shift = 0;; shift += 7) {
            const auto octet = static_cast<unsigned char>(*at_++);
            number |= std::uint64_t{octet & 0x7fU} << shift;
            if (octet < 0x80U) return number;
        }
    }
    std::string_view octets(std::size_t size) { return {std::exchange(at_, at_ + size), size}; }
    std::string_view text() { return octets(number()); }
    [[nodiscard]] const char* at() const { return at_; }

    void get(std::string_view& text_of) { text_of = text(); }
    void get(std::string& text_of) {
        const auto read = text();
        if (!read.empty() || !text_of.empty()) text_of = read;
    }
    template <Number T>
    void get(T& number_of) {
        number_of = static_cast<T>(number());
    }
    void get(std::chrono::milliseconds& duration) {
        duration = std::chrono::milliseconds(static_cast<std::int64_t>(number()));
    }
    template <class T>
    void get(std::optional<T>& value) {
        if (number() != 0) get(value.emplace());
    }
    template <class First, class Second>
    void get(std::pair<First, Second>& pair) {
        get(pair.first);
        get(pair.second);
    }
    template <class T>
    void get(std::vector<T>& list) {
        list.resize(number());
        for (auto& each : list) get(each);
    }
    template <class T>
    void get(std::map<std::string, T>& map) {
        for (auto left = number(); left > 0; --left) {
            std::pair<std::string, T> each;
            get(each);
            map.insert(map.end(), std::move(each));
        }
    }
    void get(Drain& drain) {
        get(drain.reason);
        get(drain.until_ms);
        const auto bits = number();
        drain.now = (bits & 1U) != 0;
        if ((bits & 2U) != 0) get(drain.by);
    }
    void get(Source& source) {
        const bool is_long = *at_ == '\x80';
        source = static_cast<Source>(number());
        if (is_long) source = Source::node_writer;
    }
    void get(CheckDefinition& check) {
        const bool all = Unpacker(at_).number() == whole_check_mark;
        if (all) number();
        each_check_member(check, all, [this](auto& member) { get(member); });
    }
    void get(Structure auto& value) {
        boost::pfr::for_each_field(value, [this](auto& field) { get(field); });
    }

private:
    const char* at_;
};

template <class T>
Packed<T>::Packed(const T& value) {
    Packer packer;
    packer.put(value);
    const auto& packed = packer.octets();
    octets_ = std::make_unique_for_overwrite<char[]>(packed.size());  // NOLINT(*-c-arrays)
    std::memcpy(octets_.get(), packed.data(), packed.size());
}

template <class T>
T Packed<T>::unpack() const {
    T value;
    Unpacker(octets_.get()).get(value);
    return value;
}

}  // namespace agent
