#include "dns/names/dynamic_records.hpp"

#include "dns/wire/message.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace dns {

std::string dynamic_name(const Labels& key) {
    auto text = format_name(octets(key + '\0'));
    text.pop_back();  // the dot at the end
    return text;
}

std::optional<Labels> dynamic_key(const Grammar& grammar, const std::string& name) {
    auto key = parse_name(name);
    if (!key || key->size() == 1) return std::nullopt;
    key->pop_back();  // the root
    const Labels whole = *key + grammar.domain();
    QueryName read;
    Place place;
    if (!read_name(octets(whole), 0, read)) return std::nullopt;
    grammar.locate(read, place);
    const bool is_free = place.kind == Place::Kind::key && Grammar::is_free(text(place.key));
    if (!is_free || dynamic_name(fold(*key)) != name) return std::nullopt;
    return key;
}

std::optional<IpAddress> dynamic_address(const Grammar& grammar, const std::string& name) {
    const auto whole = parse_name(name);
    QueryName read;
    Place place;
    if (!whole || !read_name(octets(*whole), 0, read) || format_name(read.whole()) != name) {
        return std::nullopt;
    }
    grammar.locate(read, place);
    if (place.kind == Place::Kind::outside || !place.zone->number) return std::nullopt;
    return place.zone->space == Space::reverse ? parse_reverse(text(place.key)) : std::nullopt;
}

bool can_store(std::uint16_t type, std::string_view rdata) {
    return !is_meta(type) && rdata.size() <= dynamic_rdata_bytes_max && is_rdata(type, rdata);
}

std::vector<agent::dns_updates::DynamicRecord>
valid_records(const agent::dns_updates::DynamicName& name, std::size_t& left_out) {
    std::vector<agent::dns_updates::DynamicRecord> valid;
    std::set<std::pair<std::uint16_t, std::string_view>> seen;
    std::size_t bytes = 0;
    for (const auto& record : name.records) {
        // RFC 1034 §3.6.2: a name with a CNAME has no other records.
        const bool is_beside_alias =
            !valid.empty() && (record.type == rr::cname || valid.front().type == rr::cname);
        const bool fits = valid.size() < dynamic_records_max &&
                          bytes + dynamic_bytes(record.rdata) <= dynamic_name_bytes_max;
        if (is_beside_alias || !fits || !can_store(record.type, record.rdata) ||
            !seen.emplace(record.type, record.rdata).second) {
            ++left_out;
            continue;
        }
        bytes += dynamic_bytes(record.rdata);
        valid.push_back(record);
        valid.back().ttl = std::min(record.ttl, dynamic_ttl_max);
    }
    return valid;
}

}  // namespace dns
