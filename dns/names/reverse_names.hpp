#pragma once
// Publishes the reverse names of the addresses of nodes and services.
//
// Fed by:  AnswerCompiler, with the addresses that come and go; DynamicAnswers.
// Read by: Responder, through AnswerTable.
// Thread:  agent.
// Holds:   only addresses in the configured prefixes have reverse names. Records from DNS UPDATE
//          take precedence over nodes, and nodes over services, as in Consul.

#include "agent/discovery/catalog/catalog.hpp"
#include "coord/base/compact_map.hpp"
#include "dns/names/compilation.hpp"
#include "dns/wire/ip_address.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

namespace dns {

class ReverseNames {
public:
    explicit ReverseNames(Compilation& compilation) : compilation_(compilation) {}

    enum class Side : std::uint8_t { node, service };
    // Returns the target of a PTR record, relative to the domain; nothing if it is too long.
    using TargetOf = std::function<std::optional<Labels>(Side, const Labels& key)>;

    // Adds (1) or removes (-1) a use of these addresses by the node or service with this key. If
    // its uses drop to none, the name is compiled again, with the spelling that the key has then.
    void count(Side side,
               const Labels& key,
               std::string_view address,
               const agent::catalog::LanAddresses& lan_addresses,
               int by);
    // Sets or removes records from DNS UPDATE, which take precedence.
    void put(const IpAddress& ip, AnswerSet answers);
    void remove(const IpAddress& ip);
    // Rebuilds the PTR records of all changed addresses.
    void publish(const TargetOf& target_of);

private:
    void count(Side side, const Labels& key, std::string_view address, int by);
    [[nodiscard]] bool has_owners(const std::string& address) const;
    void publish(const std::string& address, bool was_published, const TargetOf& target_of);

    // Here an address is its size and its octets.
    Compilation& compilation_;
    coord::CompactMap<int> uses_;      // by address, side, and the key of the node or service
    coord::CompactMap<bool> changed_;  // by address: whether the table has its name
    std::set<std::string> updated_;    // addresses with records from DNS UPDATE
};

}  // namespace dns
