#include "agent/discovery/connections/virtual_address.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"

namespace agent::connections {

constexpr auto fields_of(const AddressRecord*) {
    return std::tuple{
        Field{&AddressRecord::number, {.znode = "number"}},
        Field{&AddressRecord::unused_ms, {.znode = "unusedSince"}},
    };
}

constexpr auto fields_of(const AddressCounter*) {
    return std::tuple{
        Field{&AddressCounter::fence, {.znode = "fence"}},
        Field{&AddressCounter::last, {.znode = "last"}},
        Field{&AddressCounter::restores, {.znode = "restores"}},
    };
}

bool is_addressable(std::string_view folded_name) {
    constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyz0123456789-_";
    return !folded_name.empty() && folded_name.size() <= 63 &&
           folded_name.find_first_not_of(allowed) == std::string_view::npos;
}

VirtualName split_name(std::string_view name) {
    const auto dot = name.find('.');
    if (dot == std::string_view::npos) return {{}, std::string(name)};
    return {std::string(name.substr(0, dot)), std::string(name.substr(dot + 1))};
}

std::string address_path(std::string_view service) {
    return std::string(virtual_root) + "/" + std::string(service);
}

std::string encode(const AddressRecord& record) {
    return boost::json::serialize(fields_json(record, &Keys::znode));
}

std::string encode(const AddressCounter& counter) {
    return boost::json::serialize(fields_json(counter, &Keys::znode));
}

Parsed<AddressRecord> decode_address(std::string_view json) {
    auto read = decode_fields<AddressRecord>(json);
    if (read.value && read.value->number == 0) return {std::nullopt, "it has no number"};
    return read;
}

Parsed<AddressCounter> decode_counter(std::string_view json) {
    return decode_fields<AddressCounter>(json);
}

}  // namespace agent::connections
