#include "agent/base/model/packed_record.hpp"

#include "agent/base/model/fields.hpp"
#include "agent/base/model/packer.hpp"

#include <boost/pfr/core.hpp>

#include <cassert>
#include <chrono>
#include <concepts>
#include <cstring>
#include <limits>
#include <tuple>
#include <type_traits>
#include <utility>

// The octets: the health; the lengths of id and node, and "id@node"; the znode's name if it is
// another; a bit for each of `packed_members` that is not blank; these, each after its length.

namespace agent {
namespace {

// Fails if a new member has no row. These members need none: a check's kind, which follows from its
// other fields, and its source, which only its agent knows; all `checks`; an instance's `service`;
// and the abilities and problems of a node's agent.
template <class Noun>
constexpr std::size_t rowless = boost::pfr::tuple_size_v<Noun> - field_count<Noun>;
static_assert(rowless<CheckDefinition> == 2 && rowless<ServiceDefinition> == 1 &&
              rowless<InstanceRecord> == 2 && rowless<NodeRecord> == 3 && rowless<Weights> == 0 &&
              rowless<TaggedAddress> == 0 && rowless<NamedPort> == 0 && rowless<DnsOrigin> == 0);

template <class Noun, std::size_t First, std::size_t End>
constexpr auto rows_of() {
    return []<std::size_t... Index>(std::index_sequence<Index...> /*count*/) {
        return std::tuple{std::get<First + Index>(fields<Noun>)...};
    }
    (std::make_index_sequence<End - First>());
}

// The rows stand in the order in which they were added. So each keeps its bit, and the catalog that
// an earlier release has saved can be read. Add new rows at the end.
constexpr auto packed_members = std::tuple_cat(rows_of<ServiceDefinition, 0, 14>(),
                                               rows_of<InstanceRecord, 0, 7>(),
                                               std::tuple{Field{&InstanceRecord::checks, {}}},
                                               rows_of<ServiceDefinition, 14, 18>(),
                                               rows_of<InstanceRecord, 7, 9>());
static_assert(std::tuple_size_v<decltype(packed_members)> ==
              field_count<ServiceDefinition> + field_count<InstanceRecord> + 1);

template <auto member>
constexpr std::size_t index_of() {
    std::size_t index = 0;
    const auto is_found = [&](const auto& field) {
        if constexpr (std::is_same_v<decltype(member), decltype(field.member)>) {
            if (field.member == member) return true;
        }
        ++index;
        return false;
    };
    std::apply([&](const auto&... field) { return (is_found(field) || ...); }, packed_members);
    return index;
}

constexpr std::uint64_t bit_of(std::size_t index) { return std::uint64_t{1} << index; }
constexpr auto in_name =
    bit_of(index_of<&ServiceDefinition::id>()) | bit_of(index_of<&InstanceRecord::node>());

// Calls visit(member, bit) for each member, in order.
void each_member(auto& record, auto visit) {
    std::uint64_t bit = 1;
    const auto next = [&](const auto& field) {
        if constexpr (requires { record.*field.member; })
            visit(record.*field.member, bit);
        else
            visit(record.service.*field.member, bit);
        bit <<= 1U;
    };
    std::apply([&](const auto&... field) { (next(field), ...); }, packed_members);
}

// The greatest value of each type that an Unpacker can return safely.
template <class T>
constexpr std::uint64_t number_max = std::numeric_limits<std::uint64_t>::max();
template <>
constexpr std::uint64_t number_max<bool> = 1;
template <>
constexpr std::uint64_t number_max<Health> = static_cast<std::uint64_t>(Health::critical);
template <>
constexpr std::uint64_t number_max<CheckKind> = check_kind_names.size() - 1;
template <>
constexpr std::uint64_t number_max<Source> = static_cast<std::uint64_t>(Source::container);

// Checks octets that may not come from a Packer, in the order in which an Unpacker reads them. Each
// check() skips a value of its type, and returns whether it is valid.
class Inspector {
public:
    explicit Inspector(std::string_view octets) : left_(octets) {}

    std::optional<std::uint64_t> number() {
        std::uint64_t number = 0;
        for (unsigned shift = 0; shift < 64 && !left_.empty(); shift += 7) {
            const auto octet = static_cast<unsigned char>(left_.front());
            left_.remove_prefix(1);
            number |= std::uint64_t{octet & 0x7fU} << shift;
            if (octet < 0x80U) return number;
        }
        return std::nullopt;
    }
    std::optional<std::string_view> octets(std::uint64_t size) {
        if (size > left_.size()) return std::nullopt;
        const auto found = left_.substr(0, size);
        left_.remove_prefix(size);
        return found;
    }
    std::optional<std::string_view> text() {
        const auto size = number();
        return size ? octets(*size) : std::nullopt;
    }
    [[nodiscard]] bool is_done() const { return left_.empty(); }

    bool check(const std::string* /*type*/) { return text().has_value(); }
    template <Number T>
    bool check(const T* /*type*/) {
        const auto value = number();
        return value && *value <= number_max<T>;
    }
    bool check(const std::chrono::milliseconds* /*type*/) { return number().has_value(); }
    template <class T>
    bool check(const std::optional<T>* /*type*/) {
        const auto has_value = number();
        return has_value && (*has_value == 0 || check(static_cast<const T*>(nullptr)));
    }
    template <class First, class Second>
    bool check(const std::pair<First, Second>* /*type*/) {
        return check(static_cast<const First*>(nullptr)) &&
               check(static_cast<const Second*>(nullptr));
    }
    template <class T>
    bool check(const std::vector<T>* /*type*/) {
        return check_each<T>();
    }
    template <class T>
    bool check(const std::map<std::string, T>* /*type*/) {
        return check_each<std::pair<std::string, T>>();
    }
    bool check(const Drain* /*type*/) {
        const auto bits = text() && number() ? number() : std::nullopt;
        return bits && *bits <= 3 && ((*bits & 2U) == 0 || !text().value_or("").empty());
    }
    bool check(const CheckDefinition* /*type*/) {
        const bool all = Inspector(left_).number() == whole_check_mark;
        bool good = !all || number();
        const CheckDefinition types;
        each_check_member(types, all, [&](const auto& type) { good = good && check(&type); });
        return good;
    }
    template <Structure T>
    bool check(const T* /*type*/) {
        bool good = true;
        boost::pfr::for_each_field(T{}, [&](const auto& field) { good = good && check(&field); });
        return good;
    }

private:
    template <class T>
    bool check_each() {
        const auto count = number();
        bool good = count.has_value();
        for (std::uint64_t i = 0; good && i < *count; ++i)
            good = check(static_cast<const T*>(nullptr));
        return good;
    }

    std::string_view left_;
};

// Whether a Layout can read the octets.
bool is_packed(std::string_view octets) {
    Inspector in(octets);
    const auto health = in.number();
    const auto id_bytes = in.number();
    const auto node_bytes = in.number();
    if (!health || *health > number_max<Health> || !id_bytes || !node_bytes) return false;
    if (*id_bytes >= octets.size() || *node_bytes >= octets.size()) return false;
    const auto name = in.octets(*id_bytes + 1 + *node_bytes);
    const auto znode = in.text();
    const auto present = in.number();
    if (!name || !znode || !present || (*present & in_name) != 0) return false;
    bool good = *present < bit_of(std::tuple_size_v<decltype(packed_members)>);
    InstanceRecord types;
    each_member(types, [&]<class T>(const T& type, std::uint64_t bit) {
        if (!good || (*present & bit) == 0) return;
        const auto value = in.text();
        if constexpr (!std::is_same_v<T, std::string>) {
            Inspector inside(value.value_or(std::string_view()));
            good = inside.check(&type) && inside.is_done();
        }
        good = good && value;
    });
    return good && in.is_done();
}

std::string pack(const InstanceRecord& record, std::string_view znode) {
    const auto& service = record.service;
    assert(service.checks.empty());
    std::uint64_t present = 0;
    Packer values;
    each_member(record, [&]<class T>(const T& value, std::uint64_t bit) {
        if ((in_name & bit) != 0 || value == T{}) return;
        present |= bit;
        if constexpr (std::is_same_v<T, std::string>) return values.put(value);
        Packer packer;
        packer.put(value);
        values.put(packer.octets());
    });

    const auto name = service.id + "@" + record.node;
    Packer packer;
    packer.put(aggregate(record, nullptr));
    packer.put(service.id.size());
    packer.put(record.node.size());
    packer.put_octets(name);
    packer.put(znode == name ? std::string_view() : znode);
    packer.put(present);
    packer.put_octets(values.octets());
    return packer.octets();
}

// Finds the values in the octets of a record.
class Layout {
public:
    explicit Layout(const char* octets) : unpacker_(octets) {
        unpacker_.get(health);
        const auto id_bytes = unpacker_.number();
        const auto node_bytes = unpacker_.number();
        name = unpacker_.octets(id_bytes + 1 + node_bytes);
        id = name.substr(0, id_bytes);
        node = name.substr(id_bytes + 1);
        znode = unpacker_.text();
        present_ = unpacker_.number();
    }

    template <auto member, class T>
    [[nodiscard]] T get() const {
        constexpr auto bit = bit_of(index_of<member>());
        auto unpacker = unpacker_;
        for (auto before = present_ & (bit - 1); before != 0; before &= before - 1) unpacker.text();
        T value{};
        get_next(unpacker, bit, value);
        return value;
    }
    [[nodiscard]] std::string_view all(const char* begin) const {
        auto unpacker = unpacker_;
        for (auto left = present_; left != 0; left &= left - 1) unpacker.text();
        return {begin, static_cast<std::size_t>(unpacker.at() - begin)};
    }
    void get_all(InstanceRecord& record) const {
        auto unpacker = unpacker_;
        each_member(record, [&](auto& value, auto bit) { get_next(unpacker, bit, value); });
        record.service.id = id;
        record.node = node;
    }

    Health health = Health::passing;
    std::string_view name;
    std::string_view id;
    std::string_view node;
    std::string_view znode;

private:
    template <class T>
    void get_next(Unpacker& unpacker, std::uint64_t bit, T& value) const {
        if ((present_ & bit) == 0) return;
        const auto octets = unpacker.text();
        if constexpr (std::is_convertible_v<T, std::string_view>)
            value = octets;
        else
            Unpacker(octets.data()).get(value);
    }

    Unpacker unpacker_;  // before the members
    std::uint64_t present_ = 0;
};

}  // namespace

PackedRecord::PackedRecord(const InstanceRecord& record)
    : PackedRecord(record, instance_name(record.service.id, record.node)) {}

PackedRecord::PackedRecord(const InstanceRecord& record, std::string_view znode)
    : PackedRecord(std::string_view(pack(record, znode))) {}

PackedRecord::PackedRecord(std::string_view packed)
    : shared_(new (::operator new(sizeof(Shared) + packed.size())) Shared) {
    std::memcpy(static_cast<void*>(shared_.get() + 1), packed.data(), packed.size());
}

std::optional<PackedRecord> PackedRecord::parse(std::string_view octets) {
    return is_packed(octets) ? std::optional(PackedRecord(octets)) : std::nullopt;
}

std::string_view PackedRecord::octets() const {
    return Layout(shared_->octets()).all(shared_->octets());
}

InstanceRecord PackedRecord::unpack() const {
    InstanceRecord record;
    Layout(shared_->octets()).get_all(record);
    return record;
}

std::string_view PackedRecord::id() const { return Layout(shared_->octets()).id; }

std::string_view PackedRecord::node() const { return Layout(shared_->octets()).node; }

std::string_view PackedRecord::znode() const {
    const Layout layout(shared_->octets());
    return layout.znode.empty() ? layout.name : layout.znode;
}

Health PackedRecord::health() const { return Layout(shared_->octets()).health; }

template <auto member, class T>
T PackedRecord::get() const {
    return Layout(shared_->octets()).get<member, T>();
}

std::string_view PackedRecord::service() const {
    return get<&ServiceDefinition::name, std::string_view>();
}

std::string_view PackedRecord::address() const {
    return get<&ServiceDefinition::address, std::string_view>();
}

std::string_view PackedRecord::zone() const {
    return get<&ServiceDefinition::zone, std::string_view>();
}

std::string_view PackedRecord::node_address() const {
    return get<&InstanceRecord::node_address, std::string_view>();
}

std::string_view PackedRecord::datacenter() const {
    return get<&InstanceRecord::datacenter, std::string_view>();
}

std::uint16_t PackedRecord::port() const { return get<&ServiceDefinition::port, std::uint16_t>(); }

Weights PackedRecord::weights() const { return get<&ServiceDefinition::weights, Weights>(); }

bool PackedRecord::external() const { return get<&InstanceRecord::external, bool>(); }

std::int64_t PackedRecord::registered_ms() const {
    return get<&InstanceRecord::registered_ms, std::int64_t>();
}

std::optional<std::uint16_t> PackedRecord::expect() const {
    return get<&ServiceDefinition::expect, std::optional<std::uint16_t>>();
}

bool PackedRecord::ephemeral() const { return get<&ServiceDefinition::ephemeral, bool>(); }

std::string_view PackedRecord::registered_by() const {
    return get<&ServiceDefinition::registered_by, std::string_view>();
}

std::chrono::milliseconds PackedRecord::warm_up() const {
    return get<&ServiceDefinition::warm_up, std::chrono::milliseconds>();
}

std::optional<std::uint16_t> PackedRecord::warm_up_percent() const {
    return get<&InstanceRecord::warm_up_percent, std::optional<std::uint16_t>>();
}

std::optional<SplitGroup> PackedRecord::group() const {
    return get<&InstanceRecord::group, std::optional<SplitGroup>>();
}

std::vector<std::string_view> PackedRecord::tags() const {
    return get<&ServiceDefinition::tags, std::vector<std::string_view>>();
}

std::map<std::string, std::string> PackedRecord::meta() const {
    return get<&ServiceDefinition::meta, std::map<std::string, std::string>>();
}

std::map<std::string, TaggedAddress> PackedRecord::tagged_addresses() const {
    return get<&ServiceDefinition::tagged_addresses, std::map<std::string, TaggedAddress>>();
}

std::vector<NamedPort> PackedRecord::ports() const {
    return get<&ServiceDefinition::ports, std::vector<NamedPort>>();
}

std::optional<DnsOrigin> PackedRecord::dns() const {
    return get<&InstanceRecord::dns, std::optional<DnsOrigin>>();
}

std::optional<Drain> PackedRecord::drain() const {
    return get<&InstanceRecord::drain, std::optional<Drain>>();
}

std::vector<Check> PackedRecord::checks() const {
    return get<&InstanceRecord::checks, std::vector<Check>>();
}

}  // namespace agent
