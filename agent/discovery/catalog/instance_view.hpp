#pragma once
// A node and an instance, as the catalog publishes them.
//
// Fed by:  CatalogTree.
// Read by: everybody who reads a Publication.
// Thread:  any: a published view never changes.

#include "agent/base/model/catalog_index.hpp"
#include "agent/base/model/packed_record.hpp"
#include "agent/base/model/service.hpp"

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace agent::catalog {

struct NodeView {
    NodeRecord record;
    CatalogIndex create_index{};
    CatalogIndex modify_index{};
    std::int64_t modified_ms = 0;  // since 1970, by the ensemble's clock
};

// Why an instance is still there although it is no longer registered: see Guard.
enum class Hold : std::uint8_t {
    none,     // it is not lost
    last,     // nothing else of its service is left
    many,     // a large share of its service is lost
    missing,  // a restored core, or the list of a source, lacks it
};

// The znode's record, combined with the state of its node. Cheap to copy: successive views of a
// service share what did not change.
struct InstanceView {
    PackedRecord record;
    std::shared_ptr<const NodeView> node = {};  // null while the node's own znode is not known
    Health health = Health::critical;           // aggregate of instance and node
    bool maintenance = false;                   // it or its node is out of service: see Drain::now
    bool draining = false;
    Hold hold = Hold::none;
    bool is_starting : 1 =
        false;                 // its checks have not passed since it came, or since they began anew
    bool is_kept : 1 = false;  // in the answers although it is critical: see Floor
    bool is_drain_assumed : 1 = false;  // It has the drain only until its host's agent is known.
    CatalogIndex create_index{};
    CatalogIndex modify_index{};
    // When health, maintenance or draining last changed, in milliseconds since 1970. If that was
    // before this agent started: when the znode was last written.
    std::int64_t since_ms = 0;

    // The instance's own address, or its node's.
    [[nodiscard]] std::string_view address() const;
    // The instance's own zone, or its node's; empty if neither has one.
    [[nodiscard]] std::string_view zone() const;
};
static_assert(sizeof(InstanceView) <= 56, "a million of them are held");

// Return the addresses that DNS answers with; some may be empty. As in Consul, the tagged addresses
// lan_ipv4 and lan_ipv6 replace the address of their family. An instance without an address of its
// own has those of its node.
using LanAddresses = std::array<std::string, 2>;
LanAddresses lan_addresses(const NodeRecord& node);
LanAddresses lan_addresses(const InstanceView& instance);
// Spring registers the name of its host. No resolver adds a search domain to the target of a CNAME
// or of an SRV record, so such an instance has its node's addresses.
bool has_short_name_of_node(const InstanceView& instance);

// Combines the instance's record with its node, which may be null.
void attach(InstanceView& instance, std::shared_ptr<const NodeView> node);
// Whether it is neither critical nor drained.
bool is_serving(const InstanceView& instance);
// Whether `a` stands before `b` in a service's instances.
bool in_order(const InstanceView& a, const InstanceView& b);

}  // namespace agent::catalog
