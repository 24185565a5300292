#pragma once
// The instances that a sink's target should have, by service.
//
// Fed by:  Sinks, with the catalog's views.
// Read by: each kind of sink.
// Thread:  any; values and pure functions.
// Holds:   select() decides which instances are in the set, as for DNS and HTTP. Draining instances
//          stay, so that their connections can end. Instances that balancers cannot take are left
//          out: those without an IP address or a port, or with a name above 250 bytes. The site
//          that would stand in next is a backup, unless there are others.

#include "agent/base/config/settings/sinks.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/verdict/selection.hpp"

#include <boost/json/object.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::sinks {

inline constexpr std::uint16_t haproxy_weight_max = 256;

struct DesiredInstance {
    std::string id;
    std::string node;
    std::string address;
    std::uint16_t port = 0;
    std::uint16_t weight = 1;  // at least 1
    std::string zone;
    std::vector<std::string> tags;
    std::map<std::string, std::string> meta;
    bool backup = false;    // gets clients only if the others are down
    bool draining = false;  // gets no new clients

    bool operator==(const DesiredInstance&) const = default;
};

struct InstanceKey {
    std::string id;
    std::string node;

    bool operator==(const InstanceKey&) const = default;
};

struct DesiredService {
    std::string name;
    std::vector<DesiredInstance> instances;
    // The distinct addresses for new clients, sorted. Instances without a port are included.
    std::vector<std::string> addresses = {};
    std::size_t left_out = 0;
    bool is_registered = false;  // the catalog knows the name
    // Instances that a drain may wait for, even if the target never had them: see awaits_release().
    // Those that a split leaves out are here, too.
    std::vector<InstanceKey> drained = {};
    std::int64_t split = 0;   // the version of this site's split that the weights follow; 0: none
    bool is_steered = false;  // A split or a warm-up has made the weights.

    bool operator==(const DesiredService&) const = default;
};

// By name. Unchanged services are shared with the previous set.
using DesiredSet = std::vector<std::shared_ptr<const DesiredService>>;

// Whether one of the names and patterns ("api-*") matches the service. Patterns do not match the core's
// own service, "consul": balancers have no use for it.
bool follows(const std::vector<std::string>& services, std::string_view service);

// Whether `roster drain` may wait for the sinks to release the instance: it is drained, or its unit
// was told to stop.
bool awaits_release(const catalog::InstanceView& instance);

DesiredService desire(const catalog::ServiceView& service,
                      const config::SinkConfig& sink,
                      const catalog::Where& where = {catalog::Scope::plain});
// `port`, as at a virtual address: a named port leads to the instances that have it. Any other number
// stands for the registered port, or is used where an instance has none.
DesiredService
desire(const catalog::ServiceView& service, const verdict::Question& question, std::uint16_t port);
// Returns one instance for each address and port, as Envoy and gRPC demand. If several share them, the
// one that gets clients first stands for all, with the sum of the weights of its equals.
// The list is empty if all drain. Otherwise its first priority is not that of the backups.
std::vector<DesiredInstance> list_endpoints(const DesiredService& service);
// Whether the change may alter the result of desire(). A check's new output usually does not.
bool concerns_sinks(const catalog::Instances::Change& change);

// Returns the service with `count` instances: drops some, or makes some up.
DesiredService resize(DesiredService service, std::size_t count);

// {"services": [{"name": "web", "instances": [{"id": "web-1", …}], "addresses": ["10.0.0.1"], …}]}
boost::json::object to_json(const DesiredSet& set);
// Reads the output of to_json(). Returns nothing if an instance has no IP address or no port.
std::optional<DesiredSet> parse_desired_set(const boost::json::object& json);

}  // namespace agent::sinks
