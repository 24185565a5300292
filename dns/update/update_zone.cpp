#include "dns/update/update_zone.hpp"

#include "dns/names/dynamic_records.hpp"
#include "dns/names/selection.hpp"
#include "dns/names/target.hpp"
#include "dns/wire/ip_address.hpp"
#include "dns/wire/octets.hpp"

#include <algorithm>
#include <charconv>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

namespace dns {

namespace {

using Source = ZoneRecord::Source;

constexpr std::size_t srv_target_at = 6;  // after priority, weight and port

std::uint16_t number_at(std::string_view rdata, std::size_t at) {
    return read_u16(octets(rdata), at);
}

std::uint32_t ttl_of(const agent::InstanceRecord& record) {
    const auto found = record.service.meta.find(std::string(ttl_key));
    const auto ttl = found == record.service.meta.end() ? std::nullopt
                                                        : agent::net::parse_duration(found->second);
    return ttl ? static_cast<std::uint32_t>(ttl->count() / 1000) : 0;
}

std::uint16_t priority_of(const agent::InstanceRecord& record) {
    const auto found = record.service.meta.find(std::string(priority_key));
    std::uint16_t priority = 1;
    if (found == record.service.meta.end()) return priority;
    const auto& text = found->second;
    std::from_chars(text.data(), text.data() + text.size(), priority);
    return priority;
}

// Whether the first lease ends after the second. One that the master has not seen has just begun.
// The times of day decide only if the deadlines cannot.
bool outlasts(const ZoneRecord& a, const ZoneRecord& b) {
    if (a.expires_ms == 0 || b.expires_ms == 0) return b.expires_ms != 0;
    const auto& first = a.deadline;
    const auto& second = b.deadline;
    if (first.at && second.at) return *first.at > *second.at;
    if (second.at && first.lasts_ms >= second.lasts_ms) return true;
    if (first.at && second.lasts_ms >= first.lasts_ms) return false;
    return a.expires_ms > b.expires_ms;
}

// The merged record lasts as long as the longer of two leases.
void replace_own(ZoneRecord& same, ZoneRecord record) {
    if (same.source == Source::own && outlasts(same, record)) {
        record.expires_ms = same.expires_ms;
        record.deadline = same.deadline;
    }
    same = std::move(record);
}

}  // namespace

std::string canonical_rdata(std::uint16_t type, std::string rdata) {
    if (type == rr::cname || type == rr::ptr || type == rr::ns) return fold(rdata);
    if (type != rr::srv || rdata.size() < srv_target_at) return rdata;
    return rdata.substr(0, srv_target_at) + fold(std::string_view(rdata).substr(srv_target_at));
}

std::string UpdateZone::canonical(std::uint16_t type, const std::string& rdata) const {
    auto made = canonical_rdata(type, rdata);
    const auto ip = type == rr::srv ? address_of(made) : std::nullopt;
    if (!ip) return made;
    return made.substr(0, srv_target_at) + grammar_.address_target(*ip) + grammar_.domain();
}

std::optional<IpAddress> UpdateZone::address_of(std::string_view srv_rdata) const {
    QueryName name;
    Place place;
    if (!read_name(octets(srv_rdata), srv_target_at, name)) return std::nullopt;
    grammar_.locate(name, place);
    if (place.kind != Place::Kind::address) return std::nullopt;
    return place.address;
}

ZoneRecords UpdateZone::records_of(const agent::dns_updates::HeldInstance& held,
                                   bool may_remove) const {
    const auto& record = held.record;
    const bool removable = may_remove && held.persistent;
    ZoneRecord like;
    like.ttl = ttl_of(record);
    like.path = held.path;
    like.source = record.dns ? Source::own : removable ? Source::registered : Source::fixed;
    if (record.dns) {
        like.key = record.dns->key;
        like.expires_ms = record.dns->expires_ms;
        like.deadline = record.deadline;
    }
    ZoneRecords records;
    const auto& address =
        record.service.address.empty() ? record.node_address : record.service.address;
    const auto ip = parse_host_ip(address);
    if (ip) {
        auto& own = records.emplace_back(like);
        own.type = ip->is_v4() ? rr::a : rr::aaaa;
        own.rdata = text(ip->octets());
        if (record.dns && !record.dns->has_address) own.source = Source::implied;
    }
    const auto host = ip ? std::nullopt : parse_name(address);
    if (record.service.port == 0 || (!ip && !host)) return records;
    std::vector<std::uint8_t> rdata;
    append_u16(rdata, priority_of(record));
    append_u16(rdata, record.service.weights.passing);
    append_u16(rdata, record.service.port);
    append(rdata, octets(ip ? grammar_.address_target(*ip) + grammar_.domain() : *host));
    auto& srv = records.emplace_back(like);
    srv.type = rr::srv;
    srv.rdata = canonical(rr::srv, std::string(text(rdata)));
    srv.may_have_priority_0 = record.dns && priority_of(record) == 1 &&
                              record.service.meta.contains(std::string(priority_key));
    return records;
}

// Address records that several instances imply are merged into one.
ZoneRecords UpdateZone::to_records(const std::vector<agent::dns_updates::HeldInstance>& instances,
                                   bool may_remove) const {
    ZoneRecords all;
    std::map<std::pair<std::uint16_t, std::string>, std::size_t> own;  // indices in `all`
    for (const auto& instance : instances) {
        for (auto& record : records_of(instance, may_remove)) {
            auto found = own.end();
            bool is_new = true;
            if (record.is_own()) {
                std::tie(found, is_new) = own.try_emplace({record.type, record.rdata}, all.size());
            }
            if (is_new) {
                all.push_back(std::move(record));
            } else if (record.source == Source::own) {
                replace_own(all[found->second], std::move(record));
            }
        }
    }
    return all;
}

ZoneRecords UpdateZone::to_records(const agent::dns_updates::DynamicName& name) {
    ZoneRecords records;
    std::size_t left_out = 0;
    for (const auto& from : valid_records(name, left_out)) {
        auto& record = records.emplace_back();
        record.type = from.type;
        record.ttl = from.ttl;
        record.rdata = from.rdata;
        record.key = from.key;
        record.expires_ms = from.expires_ms;
        record.deadline = from.deadline;
    }
    return records;
}

// Converts an SRV record, or an address record without one, to an instance.
agent::Timed<agent::InstanceRecord> UpdateZone::instance_of(const std::string& service,
                                                            const ZoneRecord& record) const {
    agent::Timed<agent::InstanceRecord> made({}, record.deadline);
    made.external = true;
    made.service.name = service;
    made.service.meta[std::string(ttl_key)] = std::to_string(record.ttl) + "s";
    made.dns.emplace();
    made.dns->key = record.key;
    made.dns->expires_ms = record.expires_ms;
    std::optional<IpAddress> ip;
    if (record.type == rr::srv) {
        ip = address_of(record.rdata);
        const auto priority = number_at(record.rdata, 0);
        if (priority != 1 || record.may_have_priority_0)
            made.service.meta[std::string(priority_key)] = std::to_string(priority);
        made.service.weights.passing = number_at(record.rdata, 2);
        made.service.weights.warning = number_at(record.rdata, 2);
        made.service.port = number_at(record.rdata, 4);
    } else {
        ip = ip_of(octets(record.rdata));
        made.dns->has_address = true;
    }
    auto& address = made.service.address;
    if (ip) {
        address = format_ip(*ip);
    } else {
        address = format_name(octets(record.rdata).subspan(srv_target_at));
        address.pop_back();  // the dot at the end
    }
    made.service.id = "dns:" + address;
    if (made.service.port != 0) made.service.id += ":" + std::to_string(made.service.port);
    made.node = address;
    made.node_address = address;
    made.datacenter = grammar_.datacenter();
    return made;
}

// Returns the instances that these records describe, by path.
std::map<std::string, agent::Timed<agent::InstanceRecord>>
UpdateZone::instances_of(const std::string& service, const ZoneRecords& records) const {
    std::map<std::string, agent::Timed<agent::InstanceRecord>> made;
    std::map<std::string, const ZoneRecord*> addresses;  // by rdata
    std::map<std::string, const ZoneRecord*> ports;      // by rdata
    for (const auto& record : records) {
        if (record.type == rr::srv && record.is_own()) ports.emplace(record.rdata, &record);
        if (is_address(record.type) && record.source == Source::own) {
            addresses.emplace(record.rdata, &record);
        }
    }
    const auto put = [&](agent::Timed<agent::InstanceRecord> instance) {
        auto path = agent::instance_path(service, instance.service.id, instance.node);
        made.insert_or_assign(std::move(path), std::move(instance));
    };
    std::set<std::string> with_port;
    for (const auto& [rdata, record] : ports) {
        auto instance = instance_of(service, *record);
        auto& id = instance.service.id;
        if (made.contains(agent::instance_path(service, id, instance.node)))
            id += ":" + std::to_string(number_at(rdata, 0)) + ":" +
                  std::to_string(number_at(rdata, 2));
        if (const auto ip = address_of(rdata)) {
            const auto address = addresses.find(std::string(text(ip->octets())));
            if (address != addresses.end()) {
                with_port.insert(address->first);
                instance.dns->has_address = true;
                const auto& last = outlasts(*address->second, *record) ? *address->second : *record;
                instance.dns->expires_ms = last.expires_ms;
                instance.deadline = last.deadline;
            }
        }
        put(std::move(instance));
    }
    for (const auto& [rdata, record] : addresses) {
        if (!with_port.contains(rdata)) put(instance_of(service, *record));
    }
    return made;
}

void UpdateZone::add_service_change(const std::string& service,
                                    const ZoneRecords& records,
                                    const agent::dns_updates::DynamicView& view,
                                    std::int64_t now_ms,
                                    agent::dns_updates::DynamicChange& change) const {
    auto wanted = instances_of(service, records);
    const auto of = view.services.find(service);
    static const std::vector<agent::dns_updates::HeldInstance> none;
    std::set<std::string_view> staying;
    for (const auto& record : records) staying.insert(record.path);
    for (const auto& held : of == view.services.end() ? none : of->second) {
        const auto still = wanted.find(held.path);
        if (!held.record.dns) {
            const bool stays = staying.contains(held.path);
            const bool was_there = !records_of(held, true).empty();
            if (!stays && was_there && held.persistent) change.remove.push_back(held.path);
            // An instance registered by other means is kept.
            if (still != wanted.end()) wanted.erase(still);
        } else if (still == wanted.end()) {
            change.remove.push_back(held.path);
        } else {
            still->second.registered_ms = held.record.registered_ms;
            still->second.checks = held.record.checks;
            still->second.drain = held.record.drain;
            if (still->second == held.record) wanted.erase(still);
        }
    }
    for (auto& [path, instance] : wanted) {
        if (instance.registered_ms == 0) instance.registered_ms = now_ms;
        change.put.push_back(std::move(instance));
    }
}

void UpdateZone::add_name_change(const std::string& name,
                                 const ZoneRecords& records,
                                 const agent::dns_updates::DynamicView& view,
                                 agent::dns_updates::DynamicChange& change) {
    agent::dns_updates::DynamicName wanted{name, {}};
    for (const auto& record : records) {
        if (!record.is_own()) continue;  // It comes from the catalog.
        wanted.records.push_back({record.type,
                                  record.ttl,
                                  record.rdata,
                                  record.key,
                                  record.expires_ms,
                                  record.deadline});
    }
    const auto held = view.names.find(name);
    const bool is_same =
        held == view.names.end() ? wanted.records.empty() : held->second.name == wanted;
    if (!is_same) change.names.push_back(std::move(wanted));
}

}  // namespace dns
