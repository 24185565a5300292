#include "dns/update/update_reader.hpp"

#include "dns/names/dynamic_records.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace dns {

namespace {

// RFC 2136 §3.2.5, in the order of its pseudocode.
Rcode check_prerequisite(const Record& record) {
    if (record.ttl != 0) return Rcode::format_error;
    if (record.klass == class_any || record.klass == class_none) {
        return record.rdata.empty() ? Rcode::no_error : Rcode::format_error;
    }
    const bool is_record = record.klass == class_in && record.valid && !is_meta(record.type);
    return is_record ? Rcode::no_error : Rcode::format_error;
}

// RFC 2136 §3.4.1.3.
Rcode check_update(const Record& record) {
    const bool is_any = record.type == rr::any;
    bool good = false;
    if (record.klass == class_in) {
        good = record.valid && !is_meta(record.type);
    } else if (record.klass == class_any) {
        good = record.ttl == 0 && record.rdata.empty() && (is_any || !is_meta(record.type));
    } else if (record.klass == class_none) {
        good = record.ttl == 0 && record.valid && !is_meta(record.type);
    }
    return good ? Rcode::no_error : Rcode::format_error;
}

std::vector<std::string_view> labels_of(std::string_view key) {
    std::vector<std::string_view> labels;
    while (!key.empty()) {
        const std::size_t size = static_cast<std::uint8_t>(key.front());
        labels.push_back(key.substr(1, size));
        key.remove_prefix(1 + size);
    }
    return labels;
}

std::string type_text(std::uint16_t type) {
    switch (type) {
        case rr::a: return "A";
        case rr::aaaa: return "AAAA";
        case rr::any: return "ANY";
        case rr::cname: return "CNAME";
        case rr::dhcid: return "DHCID";
        case rr::ptr: return "PTR";
        case rr::soa: return "SOA";
        case rr::srv: return "SRV";
        case rr::tsig: return "TSIG";
        case rr::txt: return "TXT";
        default: return "TYPE" + std::to_string(type);  // RFC 3597 §5
    }
}

}  // namespace

UpdateFault fault_of(const Labels& owner, std::uint16_t type, std::string_view why) {
    return {format_name(octets(owner)), type_text(type), why};
}

Rcode UpdateReader::check_zone(const Message& message) const {
    if (message.questions.size() != 1) return Rcode::format_error;
    const auto& zone = message.questions.front();
    if (zone.type != rr::soa) return Rcode::format_error;
    QueryName name;
    Place place;
    if (zone.klass != class_in || !read_name(octets(zone.name), 0, name)) return Rcode::not_auth;
    grammar_.locate(name, place);
    if (place.kind == Place::Kind::outside) return Rcode::not_auth;
    if (name.bytes != place.zone->apex.size()) return Rcode::not_auth;
    return place.zone->number ? Rcode::no_error : Rcode::refused;  // Loopback differs on each host.
}

Rcode UpdateReader::read_entry(const Record& record,
                               std::string_view zone,
                               UpdateEntry& entry) const {
    QueryName name;
    Place place;
    if (!read_name(octets(record.owner), 0, name)) return Rcode::format_error;
    grammar_.locate(name, place);
    if (place.kind == Place::Kind::outside || place.zone->apex != zone) return Rcode::not_zone;
    entry.record = record;
    entry.target.whole = text(name.whole());
    if (place.zone->space == Space::reverse) {
        const auto address = parse_reverse(text(place.key));
        if (!address) return Rcode::no_error;
        entry.target.kind = UpdateTarget::Kind::pointer;
        entry.target.name = format_name(name.whole());
        entry.target.address = *address;
        return Rcode::no_error;
    }
    if (place.kind != Place::Kind::key) return Rcode::no_error;
    const Labels key(text(place.key));
    const auto own_key = entry.target.whole.substr(0, place.apex_at);
    const auto labels = labels_of(key);
    if (labels.size() == 2 && labels[1] == "service" && !labels[0].starts_with('_')) {
        entry.target.kind = UpdateTarget::Kind::service;
        entry.target.name = labels[0];
        entry.target.whole = key + grammar_.domain();
    } else if (Grammar::is_free(key) && !is_static_(key) && !is_static_(own_key)) {
        entry.target.kind = UpdateTarget::Kind::name;
        entry.target.name = dynamic_name(own_key);
        if (own_key != key) entry.target.short_name = dynamic_name(key);
    }
    return Rcode::no_error;
}

Rcode UpdateReader::read(const Message& message, UpdateRequest& request) const {
    const auto zone = fold(message.questions.front().name);
    const auto read_all = [&](const std::vector<Record>& records,
                              Rcode (*check)(const Record&),
                              std::vector<UpdateEntry>& entries) {
        for (const auto& record : records) {
            auto rcode = read_entry(record, zone, entries.emplace_back());
            if (rcode == Rcode::no_error) rcode = check(record);
            if (rcode == Rcode::no_error) continue;
            const bool is_outside = rcode == Rcode::not_zone;
            request.fault =
                fault_of(record.owner,
                         record.type,
                         is_outside ? "the name is not in the zone" : "malformed record");
            return rcode;
        }
        return Rcode::no_error;
    };
    if (message.opt && !read_update_lease(octets(message.opt->rdata), request.lease)) {
        return Rcode::format_error;
    }
    const auto rcode = read_all(
        message.section(MessageSection::answer), check_prerequisite, request.prerequisites);
    if (rcode != Rcode::no_error) return rcode;
    return read_all(message.section(MessageSection::authority), check_update, request.updates);
}

}  // namespace dns
