#pragma once
// Creates sites, and the znodes of remote instances.

#include "agent/cluster/sites/site.hpp"
#include "agent/discovery/catalog/remote_record.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <cstdint>
#include <string>

namespace support {

inline agent::sites::Site own_site(const std::string& name) { return {name, {.is_own = true}}; }

inline agent::sites::Site linked_site(const std::string& name, std::uint32_t round_trip_ms = 80) {
    return {name,
            {.state = agent::sites::SiteState::linked,
             .since_ms = 1,
             .is_steady = true,
             .ports = agent::sites::Ports::accepted,
             .round_trip_ms = round_trip_ms}};
}

struct RemoteInstance {
    std::string site;
    std::string id;
    std::string service = "web";
    agent::Health health = agent::Health::passing;
    std::string address = "192.0.2.1";  // of its node, "host1"
    std::uint16_t port = 80;
};

inline coord::CachedZnode remote_znode(const RemoteInstance& from, std::int64_t zxid = 1) {
    agent::NodeRecord node;
    node.name = "host1";
    node.address = from.address;
    agent::InstanceRecord record;
    record.service.name = from.service;
    record.service.id = from.id;
    record.service.port = from.port;
    record.node = node.name;
    record.checks.push_back({.definition = {}, .status = {from.health, ""}});
    coord::CachedZnode znode{
        agent::catalog::remote_path({from.service, from.id, node.name, from.site}),
        agent::catalog::encode_remote(record, node),
        {}};
    znode.stat.mzxid = coord::Zxid{zxid};
    return znode;
}

}  // namespace support
