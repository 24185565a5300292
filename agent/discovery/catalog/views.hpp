#pragma once
// The catalog's publications: immutable views of services and nodes, and their changes.
//
// Fed by:  CatalogTree.
// Read by: dns, http, Journal, LeaseReaper, through Publications.
// Thread:  any: a published view never changes.

#include "agent/base/config/settings/guard.hpp"
#include "agent/base/model/catalog_index.hpp"
#include "agent/base/model/packed_record.hpp"
#include "agent/base/model/service.hpp"
#include "coord/base/change.hpp"
#include "coord/proto/records.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace agent::catalog {

struct NodeView {
    NodeRecord record;
    CatalogIndex create_index{};
    CatalogIndex modify_index{};
    std::int64_t modified_ms = 0;  // since 1970, by the ensemble's clock
};

// Why an instance is still there although its host is lost: see Guard.
enum class Hold : std::uint8_t {
    none,  // it is not lost
    last,  // nothing else of its service is left
    many,  // a large share of its service is lost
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
    bool is_starting = false;  // its checks have not passed since it came, or since they began anew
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
static_assert(sizeof(InstanceView) <= 64, "a million of them are held");

// Return the addresses that DNS answers with; some may be empty. As in Consul, the tagged addresses
// lan_ipv4 and lan_ipv6 replace the address of their family. An instance without an address of its
// own has those of its node.
using LanAddresses = std::array<std::string, 2>;
LanAddresses lan_addresses(const NodeRecord& node);
LanAddresses lan_addresses(const InstanceView& instance);

// Combines the instance's record with its node, which may be null.
void attach(InstanceView& instance, std::shared_ptr<const NodeView> node);
// Whether `a` stands before `b` in a service's instances.
bool in_order(const InstanceView& a, const InstanceView& b);

// Instances are ordered by node name, then service id, and held ones come last; every list of the
// HTTP API keeps that order.
// A service without instances stays known (its name answers NODATA) until its znode is removed.
struct ServiceView {
    std::string name;
    CatalogIndex index{};  // newest zxid that changed anything in here, removals included
    std::vector<InstanceView> instances;
};

using coord::Change;
class NameList;

// One consistent step of the catalog.
struct Publication {
    CatalogIndex index{};
    bool synced = false;     // the first full read is done; before that nothing is known for sure
    bool connected = false;  // to the ensemble, right now; if not, answers may be stale
    // Everything published so far is exactly what was registered at `changed_at`: no further change
    // was pending.
    bool exact = false;
    // The age of a catalog from a file; otherwise zero.
    std::chrono::milliseconds age{0};
    // The newest transaction that touched any service or node. If `exact`, it depends only on what
    // is registered, so it is the same on all agents.
    CatalogIndex changed_at{};
    std::vector<Change<ServiceView>> services;  // by name
    std::vector<Change<NodeView>> nodes;        // by name
    // The names of all services, if the catalog has only some of them; otherwise null.
    std::shared_ptr<const NameList> directory = {};
};

using CatalogSubscriber = std::function<void(const std::shared_ptr<const Publication>&)>;

struct CatalogOptions {
    std::size_t instances_max = 2'000'000;
    std::size_t services_max = 200'000;
    std::size_t nodes_max = 100'000;
    config::GuardConfig guard = {};
    bool follows_all = true;  // false: only the services and nodes that are chosen
};

}  // namespace agent::catalog
