#include "agent/status/journal/entry.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/packer.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "coord/base/encoding.hpp"

#include <fmt/format.h>

#include <type_traits>

template class agent::Packed<agent::journal::Entry>;

namespace agent::journal {
namespace {

constexpr std::uint64_t fnv_offset = 0xCBF29CE484222325;
constexpr std::uint64_t fnv_prime = 0x100000001B3;
constexpr std::uint64_t id_bits = 0xFFFF'FFFF'FFFF;  // 48: twelve digits are unique for a week

// FNV-1a, because ids must be the same in every build.
void mix(std::uint64_t& hash, std::string_view text) {
    for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * fnv_prime;
    hash = (hash ^ 0xFFU) * fnv_prime;  // "ab" and "c" differ from "a" and "bc"
}

bool is_out_of_service(std::string_view state) {
    return state == "maintenance" || state == "draining";
}

bool has_name(const Entry& entry, std::string_view name) {
    if (catalog::is_same_name(entry.service, name) || catalog::is_same_name(entry.host, name) ||
        entry.instance == name || entry.key == name)
        return true;
    if (entry.kind == Subject::key && name.ends_with('/') && entry.key.starts_with(name))
        return true;
    if (entry.what == removed_by_prefix && !entry.key.empty() && name.starts_with(entry.key))
        return true;
    if (entry.instance.empty()) return name == name_of(entry);
    const auto at = name.rfind('@');
    if (at == std::string_view::npos || !catalog::is_same_name(entry.host, name.substr(at + 1)))
        return false;
    const auto id = name.substr(0, at);
    return id == entry.instance || catalog::is_same_name(entry.service, id) ||
           id == entry.service + " " + entry.instance;
}

}  // namespace

void cut_texts(Entry& entry) {
    each_field<Entry>([&](const auto& field) {
        auto& value = entry.*field.member;
        if constexpr (std::is_same_v<std::remove_cvref_t<decltype(value)>, std::string>)
            if (value.size() > text_bytes_max) value = valid_utf8(value, text_bytes_max);
    });
}

std::string id_of(const Entry& entry) {
    std::uint64_t hash = fnv_offset;
    mix(hash, words(entry.kind).at(static_cast<std::size_t>(entry.kind)));
    for (const auto* text :
         {&entry.service, &entry.instance, &entry.host, &entry.key, &entry.what, &entry.to})
        mix(hash, *text);
    mix(hash, std::to_string(entry.origin));
    return fmt::format("{:012x}", (hash ^ (hash >> 48U)) & id_bits);
}

std::string name_of(const Entry& entry) {
    if (!entry.instance.empty()) {
        const auto name = entry.instance + "@" + entry.host;
        const bool is_named = entry.service.empty() || entry.instance.starts_with(entry.service);
        return is_named ? name : entry.service + " " + name;
    }
    for (const auto* text : {&entry.service, &entry.key, &entry.host})
        if (!text->empty()) return *text;
    return entry.what == removed_by_prefix ? "all keys" : "cluster";
}

bool is_about(const Entry& entry, std::string_view name) {
    if (name.empty() || has_name(entry, name)) return true;
    if (name.find('\\') == std::string_view::npos) return false;
    auto printed = entry;
    for (auto* text : {&printed.service, &printed.instance, &printed.host, &printed.key})
        *text = coord::printable(*text);
    return has_name(printed, coord::printable(name));
}

std::string describe(const Entry& entry) {
    if (!entry.request.empty()) return entry.request;
    if (entry.what != new_state) return entry.what;
    if (is_out_of_service(entry.to)) return entry.to + " on";
    if (is_out_of_service(entry.from)) return entry.from + " off";
    return entry.from + " -> " + entry.to;
}

}  // namespace agent::journal
