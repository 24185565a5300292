#pragma once
// A node and an instance, as the catalog publishes them.
//
// Fed by:  CatalogTree.
// Read by: everybody who reads a Publication.
// Thread:  any: a published view never changes.

#include "agent/base/model/catalog_index.hpp"
#include "agent/base/model/now.hpp"
#include "agent/base/model/packed_record.hpp"
#include "agent/base/model/service.hpp"

#include <array>
#include <compare>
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

// The facts that decide an instance's health. Any number of them may apply at once.
enum class Reason : std::uint8_t {
    warning,      // a check of the instance or of its node warns
    failed,       // a check of the instance or of its node is critical, and may be wrong
    stopped,      // its agent sees that its unit, its container or its port is not up
    flapping,     // its agent keeps it out, because it fails again and again
    draining,     // it or its node is drained
    maintenance,  // the same, and current clients should leave as well: see Drain::now
    starting,     // its checks have not passed since it came, or since they began anew
    kept,         // it has failed, but the floor keeps it in the answers: see Floor
    silent,       // its host answers nobody, but its session has not ended yet: see SilentHosts
};

// The one word that outputs show for an instance. The first three are those of Health.
enum class State : std::uint8_t { passing, warning, critical, maintenance, draining, held };

// The znode's record, combined with the state of its node. Evidence sets its reasons, and readers ask
// the questions below. Cheap to copy: successive views of a service share what did not change.
class InstanceView {
public:
    explicit InstanceView(PackedRecord packed,
                          CatalogIndex created = {},
                          CatalogIndex modified = {},
                          std::int64_t written_ms = 0);

    // Reads the checks and the drains of the record, and those of its node, which may be null.
    void attach(std::shared_ptr<const NodeView> its_node);
    // Takes another record, and reads its settings. The reasons stay until attach().
    void replace(const InstanceRecord& changed);
    void set(Reason reason, bool applies = true);
    void set_hold(Hold why) { hold_ = why; }

    // It is neither critical nor drained.
    [[nodiscard]] bool is_healthy() const { return health() != Health::critical; }
    // It is healthy, and its host is neither lost nor silent. So it can take the clients of another.
    [[nodiscard]] bool counts_as_capacity() const {
        return is_healthy() && !is_held() && !is_silent();
    }
    // Its program may be running, and a fallback may put it into the answers at any moment.
    [[nodiscard]] bool may_get_clients() const { return !is_drained() && !has(Reason::stopped); }
    // It is critical, and not on purpose.
    [[nodiscard]] bool is_failing() const { return !is_healthy() && !is_drained(); }
    [[nodiscard]] bool is_drained() const {
        return has(Reason::draining) || has(Reason::maintenance);
    }
    [[nodiscard]] bool is_held() const { return hold_ != Hold::none; }
    [[nodiscard]] bool is_starting() const { return has(Reason::starting); }
    [[nodiscard]] bool is_kept() const { return has(Reason::kept); }
    [[nodiscard]] bool is_silent() const { return has(Reason::silent); }
    // Its service has a split, or it warms up. So it does not simply have its registered weight.
    [[nodiscard]] bool is_steered() const { return is_steered_; }
    // The split of its service gives its group 0 %.
    [[nodiscard]] bool has_zero_share() const;
    // It is healthy, and no split keeps it in reserve.
    [[nodiscard]] bool is_in_use() const { return is_healthy() && !has_zero_share(); }
    // Only checks that may be wrong keep it out.
    [[nodiscard]] bool may_be_failing_wrongly() const;
    // It would be at least this healthy if its agent did not keep it out for flapping.
    [[nodiscard]] bool is_only_flapping(Health worst) const;

    // The worst of its checks and of its node's; critical while it is drained.
    [[nodiscard]] Health health() const;
    [[nodiscard]] State state() const;
    [[nodiscard]] Hold hold() const { return hold_; }
    [[nodiscard]] bool has_same_reasons(const InstanceView& other) const {
        return reasons_ == other.reasons_ && hold_ == other.hold_;
    }

    // False if its metadata has no key of meta_settings.hpp. Reading the metadata is expensive.
    [[nodiscard]] bool has_settings() const { return has_settings_; }
    [[nodiscard]] bool has_priority() const { return has_priority_; }
    [[nodiscard]] std::uint16_t priority() const { return priority_; }
    [[nodiscard]] bool fails_open() const { return fails_open_; }  // dns-none-healthy = "all"

    // The instance's own address, or its node's.
    [[nodiscard]] std::string_view address() const;
    // The instance's own zone, or its node's; empty if neither has one.
    [[nodiscard]] std::string_view zone() const;

    PackedRecord record;
    std::shared_ptr<const NodeView> node;  // null while the node's own znode is not known
    CatalogIndex create_index;
    CatalogIndex modify_index;
    // When its state last changed, in milliseconds since 1970. If that was before this agent started:
    // when the znode was last written.
    std::int64_t since_ms;
    // The same moment on this host's steady clock, which decides all waits. It is zero for an instance
    // of another site, of a saved catalog, or of another agent's catalog.
    CoarseTime changed_at;
    bool is_drain_assumed : 1 = false;  // It has the drain only until its host's agent is known.

private:
    [[nodiscard]] bool has(Reason reason) const {
        return (reasons_ >> static_cast<unsigned>(reason) & 1U) != 0;
    }
    void read_settings();

    Hold hold_ : 2 = Hold::none;
    bool has_settings_ : 1 = false;
    bool has_priority_ : 1 = false;
    bool fails_open_ : 1 = false;
    bool is_steered_ : 1 = false;
    unsigned reasons_ : 9 = 0;  // a bit for each Reason
    std::uint16_t priority_ = 1;
};

inline Health InstanceView::health() const {
    const bool is_critical = has(Reason::failed) || has(Reason::stopped) || has(Reason::flapping);
    if (is_critical || is_drained()) return Health::critical;
    return has(Reason::warning) ? Health::warning : Health::passing;
}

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

// The order of a service's instances, and whether `a` stands before `b` in it.
std::strong_ordering compare(const InstanceView& a, const InstanceView& b);
inline bool in_order(const InstanceView& a, const InstanceView& b) {
    return std::is_lt(compare(a, b));
}

}  // namespace agent::catalog
