#include "dns/update/update_transaction.hpp"

#include "agent/discovery/catalog/meta_settings.hpp"
#include "dns/names/dynamic_records.hpp"
#include "dns/names/selection.hpp"
#include "dns/names/target.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace dns {

namespace {

using Source = ZoneRecord::Source;
using TargetKind = UpdateTarget::Kind;

bool is_service_type(std::uint16_t type) {
    return type == rr::a || type == rr::aaaa || type == rr::srv;
}

bool is_name_type(std::uint16_t type) {
    return is_service_type(type) || type == rr::cname || type == rr::txt || type == rr::ptr ||
           type == rr::dhcid;
}

bool is_pointer_type(std::uint16_t type) {
    return type == rr::ptr || type == rr::txt || type == rr::dhcid;
}

const UpdateRule*
find_rule(const UpdatePolicy& policy, const TsigKey& key, const UpdateTarget& target) {
    switch (target.kind) {
        case TargetKind::service: return policy.find(key, target.name + ".service");
        case TargetKind::name: {
            const auto* rule = policy.find(key, target.name);
            return rule != nullptr || target.short_name.empty()
                       ? rule
                       : policy.find(key, target.short_name);
        }
        case TargetKind::pointer: return policy.find(key, target.address);
        default: return nullptr;
    }
}

// Whether an instance can have this SRV record. Its port 0 means no port.
bool fits_instance(Octets srv) {
    auto target = format_name(srv.subspan(6));
    target.pop_back();  // the dot at the end
    return read_u16(srv, 0) <= priority_max && read_u16(srv, 4) != 0 && parse_hostname(target) &&
           !parse_host_ip(target);
}

bool has_room(const ZoneRecords& records, const ZoneRecord& more) {
    std::size_t count = 1;
    std::size_t bytes = dynamic_bytes(more.rdata);
    for (const auto& record : records) {
        if (!record.is_own()) continue;
        ++count;
        bytes += dynamic_bytes(record.rdata);
    }
    return count <= dynamic_records_max && bytes <= dynamic_name_bytes_max;
}

}  // namespace

UpdateLease grant(const UpdateLease& asked,
                  const std::vector<UpdateEntry>& updates,
                  const TsigKey& key,
                  const UpdatePolicy& policy) {
    std::chrono::seconds most{0};
    for (const auto& entry : updates) {
        const auto* rule = find_rule(policy, key, entry.target);
        if (rule == nullptr || rule->lease.count() == 0) continue;
        if (most.count() == 0 || rule->lease < most) most = rule->lease;
    }
    return grant(asked, most);
}

bool UpdateTransaction::is_same(const ZoneRecord& record,
                                std::uint16_t type,
                                const std::string& canonical) const {
    if (record.type != type) return false;
    auto own = zone_.canonical(type, record.rdata);
    if (record.may_have_priority_0 && read_u16(octets(canonical), 0) == 0) own[1] = 0;
    return own == canonical;
}

Rcode UpdateTransaction::check(const std::vector<UpdateEntry>& prerequisites) const {
    for (const auto& entry : prerequisites) {
        const auto rcode = check_one(entry);
        if (rcode != Rcode::no_error) return rcode;
    }
    return check_sets(prerequisites);
}

Rcode UpdateTransaction::check_one(const UpdateEntry& entry) const {
    const auto& records = state_.at(entry.target);
    const auto type = entry.record.type;
    const bool has_type = std::any_of(
        records.begin(), records.end(), [&](const auto& record) { return record.type == type; });
    // RFC 2136 §2.4: a name is in use if it has a record. Having names below it is not enough.
    const bool in_use = !records.empty();
    if (entry.record.klass == class_any) {
        if (type == rr::any) return in_use ? Rcode::no_error : Rcode::name_error;
        return has_type ? Rcode::no_error : Rcode::rrset_missing;
    }
    if (entry.record.klass == class_none) {
        if (type == rr::any) return in_use ? Rcode::name_exists : Rcode::no_error;
        return has_type ? Rcode::rrset_exists : Rcode::no_error;
    }
    return Rcode::no_error;
}

// RFC 2136 §3.2.3: the RRsets must be equal, except for the TTL.
Rcode UpdateTransaction::check_sets(const std::vector<UpdateEntry>& prerequisites) const {
    using Set = std::set<std::string>;
    std::map<std::pair<UpdateTarget, std::uint16_t>, Set> wanted;
    for (const auto& [target, record] : prerequisites) {
        if (record.klass != class_in) continue;
        wanted[{target, record.type}].insert(zone_.canonical(record.type, record.rdata));
    }
    for (const auto& [of, set] : wanted) {
        Set found;
        for (const auto& record : state_.at(of.first)) {
            if (record.type == of.second) found.insert(zone_.canonical(record.type, record.rdata));
        }
        if (found != set) return Rcode::rrset_missing;
    }
    return Rcode::no_error;
}

Rcode UpdateTransaction::refuse(const UpdateEntry& entry, std::string_view why) {
    fault_ = fault_of(entry.record.owner, entry.record.type, why);
    return Rcode::refused;
}

Rcode UpdateTransaction::apply(const std::vector<UpdateEntry>& updates,
                               const TsigKey& key,
                               const UpdatePolicy& policy,
                               const std::optional<UpdateLease>& lease) {
    std::vector<const UpdateRule*> rules;
    for (const auto& entry : updates) {
        if (entry.target.kind == TargetKind::other) {
            return refuse(entry, "the name belongs to the catalog or the configuration");
        }
        const auto* rule = find_rule(policy, key, entry.target);
        if (rule == nullptr)
            return refuse(entry, "no dns.update rule allows this key to change it");
        rules.push_back(rule);
    }
    for (std::size_t i = 0; i < updates.size(); ++i) {
        const auto rcode = apply_one(updates[i], key, lease ? lease->all : rules[i]->lease);
        if (rcode != Rcode::no_error) return rcode;
    }
    return Rcode::no_error;
}

Rcode UpdateTransaction::apply_one(const UpdateEntry& entry,
                                   const TsigKey& key,
                                   std::chrono::seconds lease) {
    if (entry.record.klass == class_in) return add(entry, key, lease);
    if (entry.record.klass == class_none) return remove_record(entry);
    remove_sets(entry);
    return Rcode::no_error;
}

bool UpdateTransaction::can_store(const UpdateEntry& entry) const {
    const auto& record = entry.record;
    if (!dns::can_store(record.type, record.rdata) || record.ttl > dynamic_ttl_max) return false;
    if (entry.target.kind == TargetKind::name) return is_name_type(record.type);
    if (entry.target.kind == TargetKind::pointer) return is_pointer_type(record.type);
    if (!is_service_type(record.type) || !Grammar::service_key(entry.target.name)) return false;
    if (std::chrono::seconds(record.ttl) > agent::catalog::ttl_max) return false;
    if (record.type == rr::srv && !fits_instance(octets(record.rdata))) return false;
    // An IPv4-mapped address would be answered as A.
    const auto ip =
        record.type == rr::srv ? zone_.address_of(record.rdata) : ip_of(octets(record.rdata));
    return !ip || !is_mapped(*ip);
}

// RFC 2136 §3.4.2.2.
Rcode UpdateTransaction::add(const UpdateEntry& entry,
                             const TsigKey& key,
                             std::chrono::seconds lease) {
    if (!can_store(entry))
        return refuse(entry, "this name cannot have a record of this type, value or TTL");
    auto& records = state_.at(entry.target);
    const auto type = entry.record.type;
    const auto is_cname = [](const ZoneRecord& record) { return record.type == rr::cname; };
    // A name with a CNAME has no other records, so updates that would break this are ignored.
    const bool has_alias = std::any_of(records.begin(), records.end(), is_cname);
    if (!records.empty() && has_alias != (type == rr::cname)) return Rcode::no_error;
    if (type == rr::cname) std::erase_if(records, is_cname);

    ZoneRecord made;
    made.type = type;
    made.ttl = entry.record.ttl;
    made.rdata = entry.target.kind == TargetKind::service
                     ? zone_.canonical(type, entry.record.rdata)
                     : entry.record.rdata;
    made.key = format_name(octets(key.name));
    made.expires_ms = lease.count() == 0 ? 0 : now_ms_ + lease.count() * 1000;
    made.deadline.lasts_ms = lease.count() * 1000;
    // RFC 2181 §5.2: all records of an RRset have the same TTL.
    for (auto& record : records) {
        if (record.type == type && record.is_own()) record.ttl = made.ttl;
    }
    const auto canonical = zone_.canonical(type, made.rdata);
    const auto same = std::find_if(records.begin(), records.end(), [&](const ZoneRecord& record) {
        return record.is_own() && is_same(record, type, canonical);
    });
    if (same != records.end()) {
        *same = std::move(made);
        return Rcode::no_error;
    }
    if (!has_room(records, made)) return refuse(entry, "the name has too many records");
    records.push_back(made);
    if (entry.target.kind == TargetKind::service && type == rr::srv) imply_address(records, made);
    return Rcode::no_error;
}

// Adds the address record that an SRV record implies. It is removed with the last SRV record for
// this address, unless a client has also added the address itself.
void UpdateTransaction::imply_address(ZoneRecords& records, const ZoneRecord& srv) const {
    const auto ip = zone_.address_of(srv.rdata);
    if (!ip) return;
    ZoneRecord address = srv;
    address.type = ip->is_v4() ? rr::a : rr::aaaa;
    address.rdata = text(ip->octets());
    address.source = Source::implied;
    const bool is_there = std::any_of(records.begin(), records.end(), [&](const auto& record) {
        return record.is_own() && is_same(record, address.type, address.rdata);
    });
    if (!is_there) records.push_back(std::move(address));
}

// RFC 2136 §3.4.2.4. Records of registered instances cannot be removed.
Rcode UpdateTransaction::remove_record(const UpdateEntry& entry) {
    auto& records = state_.at(entry.target);
    const auto type = entry.record.type;
    const auto canonical = zone_.canonical(type, entry.record.rdata);
    bool removed = false;
    bool fixed = false;
    for (const auto& record : ZoneRecords(records)) {
        if (!is_same(record, type, canonical)) continue;
        fixed |= record.source == Source::fixed;
        if (record.source == Source::fixed) continue;
        remove(entry.target, record);
        removed = true;
    }
    if (fixed && !removed) return refuse(entry, "the record was not created by DNS UPDATE");
    return Rcode::no_error;
}

// RFC 2136 §3.4.2.3. Keeps fixed records, as the RFC does with SOA and NS at the apex.
void UpdateTransaction::remove_sets(const UpdateEntry& entry) {
    auto& records = state_.at(entry.target);
    for (const auto& record : ZoneRecords(records)) {
        const bool is_meant = entry.record.type == rr::any || entry.record.type == record.type;
        if (is_meant && record.source != Source::fixed) remove(entry.target, record);
    }
}

// Removes a record. With an address, its SRV records go too. With the last SRV record of an
// address, the implied address goes. A registered instance is removed with all its records.
void UpdateTransaction::remove(const UpdateTarget& target, const ZoneRecord& which) {
    auto& records = state_.at(target);
    const bool is_service = target.kind == TargetKind::service;
    const auto srv_address = [&](const ZoneRecord& record) -> std::string {
        const auto ip =
            is_service && record.type == rr::srv ? zone_.address_of(record.rdata) : std::nullopt;
        return ip ? std::string(text(ip->octets())) : std::string();
    };
    if (which.source == Source::registered) {
        std::erase_if(records, [&](const auto& record) { return record.path == which.path; });
        return;
    }
    std::erase_if(records, [&](const ZoneRecord& record) {
        if (!record.is_own()) return false;
        if (is_address(which.type) && srv_address(record) == which.rdata) return true;
        return record.type == which.type && record.rdata == which.rdata;
    });
    const auto address = srv_address(which);
    if (address.empty()) return;
    const bool has_port = std::any_of(records.begin(), records.end(), [&](const auto& record) {
        return record.is_own() && srv_address(record) == address;
    });
    if (has_port) return;
    std::erase_if(records, [&](const ZoneRecord& record) {
        return record.source == Source::implied && record.rdata == address;
    });
}

}  // namespace dns
