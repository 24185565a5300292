#pragma once
// Converts instances and dynamic names to the records of a zone, and back.
//
// Fed by:  Updater, with the instances and dynamic names in the core.
// Read by: UpdateTransaction, which changes the records; Updater, which writes the changes.
// Thread:  any; pure.
// Holds:   an instance that DNS UPDATE created stays the same if it is converted to records and
//          back.
//
// An instance with an address has an A or AAAA record. An instance with a port has an SRV record,
// whose target is <hexadecimal address>.addr, or its hostname if it has no address. The id of an
// instance that DNS UPDATE created consists of its address and port, and also of its priority and
// weight if these two are not unique.

#include "agent/discovery/dns_updates/store.hpp"
#include "dns/names/grammar.hpp"
#include "dns/update/update_reader.hpp"
#include "dns/wire/query.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace dns {

struct ZoneRecord {
    enum class Source : std::uint8_t {
        own,         // created by DNS UPDATE
        implied,     // created along with an SRV record by DNS UPDATE
        registered,  // registered by other means and without a session; this key may remove it
        fixed,       // registered by other means; cannot be changed
    };
    std::uint16_t type = 0;
    std::uint32_t ttl = 0;
    std::string rdata;
    Source source = Source::own;
    std::string key = {};         // that signed the update, if is_own()
    std::int64_t expires_ms = 0;  // if is_own(); 0: never
    std::string path = {};        // of the instance; empty for a name
    // Roster 0.3.0 stored the SRV priorities 0 and 1 as "1". Later releases store 1 by omitting it.
    bool may_have_priority_0 = false;
    agent::Deadline deadline = {};  // of its lease

    [[nodiscard]] bool is_own() const { return source == Source::own || source == Source::implied; }
};

using ZoneRecords = std::vector<ZoneRecord>;
using ZoneState = std::map<UpdateTarget, ZoneRecords>;

// Normalises rdata for comparison: its names become lower-case.
std::string canonical_rdata(std::uint16_t type, std::string rdata);

class UpdateZone {
public:
    explicit UpdateZone(const Grammar& grammar) : grammar_(grammar) {}

    // `may_remove`: the key may remove registered instances that belong to no agent's session.
    [[nodiscard]] ZoneRecords
    to_records(const std::vector<agent::dns_updates::HeldInstance>& instances,
               bool may_remove) const;
    [[nodiscard]] static ZoneRecords to_records(const agent::dns_updates::DynamicName& name);

    // Like canonical_rdata(), but also gives an address in the target of SRV a single spelling.
    [[nodiscard]] std::string canonical(std::uint16_t type, const std::string& rdata) const;

    // Returns the address of an SRV record whose target is <hexadecimal address>.addr.
    [[nodiscard]] std::optional<IpAddress> address_of(std::string_view srv_rdata) const;

    // Adds the writes after which the service has exactly these records.
    void add_service_change(const std::string& service,
                            const ZoneRecords& records,
                            const agent::dns_updates::DynamicView& view,
                            std::int64_t now_ms,
                            agent::dns_updates::DynamicChange& change) const;
    static void add_name_change(const std::string& name,
                                const ZoneRecords& records,
                                const agent::dns_updates::DynamicView& view,
                                agent::dns_updates::DynamicChange& change);

private:
    [[nodiscard]] ZoneRecords records_of(const agent::dns_updates::HeldInstance& instance,
                                         bool may_remove) const;
    [[nodiscard]] agent::Timed<agent::InstanceRecord> instance_of(const std::string& service,
                                                                  const ZoneRecord& record) const;
    [[nodiscard]] std::map<std::string, agent::Timed<agent::InstanceRecord>>
    instances_of(const std::string& service, const ZoneRecords& records) const;

    const Grammar& grammar_;
};

}  // namespace dns
