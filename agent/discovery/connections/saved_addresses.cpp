#include "agent/discovery/connections/saved_addresses.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/discovery/connections/virtual_address.hpp"

namespace agent::connections {

constexpr auto fields_of(const SavedAddresses*) {
    return std::tuple{
        Field{&SavedAddresses::origin, {.znode = "origin"}},
        Field{&SavedAddresses::numbers, {.znode = "numbers"}},
        Field{&SavedAddresses::tagged, {.znode = "tagged"}, {.optional = true}},
    };
}

std::string encode(const SavedAddresses& saved) {
    return boost::json::serialize(fields_json(saved, &Keys::znode));
}

Parsed<SavedAddresses> decode_saved_addresses(std::string_view text) {
    auto read = decode_fields<SavedAddresses>(text);
    if (!read.value) return read;
    if (read.value->numbers.size() + read.value->tagged.size() > addresses_max)
        return {std::nullopt, "too many addresses"};
    for (const auto& [service, number] : read.value->numbers)
        if (!is_addressable(service)) return {std::nullopt, "a name that has no address"};
    for (const auto& [name, number] : read.value->tagged) {
        const auto [tag, service] = split_name(name);
        if (!is_addressable(tag) || !is_addressable(service))
            return {std::nullopt, "a name that has no address"};
    }
    return read;
}

}  // namespace agent::connections
