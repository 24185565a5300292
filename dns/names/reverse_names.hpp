#pragma once
// Publishes the reverse names of the addresses of nodes and services.
//
// Fed by:  AnswerCompiler, whenever a node or service is rebuilt; DynamicAnswers.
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

    // Adds the address if its reverse name is in our zones.
    void collect(std::string_view address, std::set<IpAddress>& addresses) const;
    // Replaces the addresses `before` of `key` with `after`, then sets `before` to `after`.
    void
    track(Side side, const Labels& key, std::set<IpAddress>& before, std::set<IpAddress> after);
    // Sets or removes records from DNS UPDATE, which take precedence.
    void put(const IpAddress& ip, AnswerSet answers);
    void remove(const IpAddress& ip);
    // Rebuilds the PTR records of all changed addresses.
    void publish(const TargetOf& target_of);

private:
    // The nodes and services that have an address, by key.
    struct Owners {
        std::set<Labels> nodes;
        std::set<Labels> services;
        bool published = false;
        bool updated = false;  // has records from DNS UPDATE

        std::set<Labels>& of(Side side) { return side == Side::node ? nodes : services; }
    };

    Compilation& compilation_;
    std::map<IpAddress, Owners> owners_;
    std::set<IpAddress> changed_;
};

}  // namespace dns
