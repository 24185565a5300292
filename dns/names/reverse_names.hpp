#pragma once
// Publishes the reverse names of the addresses of nodes and services.
//
// Fed by:  AnswerCompiler, with the addresses that come and go; DynamicAnswers.
// Read by: Responder, through AnswerTable.
// Thread:  agent.
// Holds:   only addresses in the configured prefixes have reverse names. Records from DNS UPDATE
//          take precedence over nodes, and nodes over services, as in Consul.

#include "agent/discovery/catalog/catalog.hpp"
#include "dns/names/compilation.hpp"
#include "dns/wire/ip_address.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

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
    // The nodes and services that have an address, by key: how often.
    struct Owners {
        std::map<Labels, int> nodes;
        std::map<Labels, int> services;
        bool published = false;
        bool updated = false;  // has records from DNS UPDATE

        std::map<Labels, int>& of(Side side) { return side == Side::node ? nodes : services; }
    };

    void count(Side side, const Labels& key, std::string_view address, int by);

    Compilation& compilation_;
    std::map<IpAddress, Owners> owners_;
    std::set<IpAddress> changed_;
};

}  // namespace dns
