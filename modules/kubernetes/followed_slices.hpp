#pragma once
// Decides which instances the EndpointSlices of a Kubernetes cluster stand for.
//
// Fed by:  PodServices, with the objects that it lists and watches.
// Read by: ExternalSource, through take_changes().
// Thread:  any; pure.
// Holds:   a change costs time for its Service, not for all. A pod is one instance, in however many
//          slices it is. With node ports, a node is one instance, and drains when all its pods do.
// Fails:   problems(): a Service without a valid name and port has no instances. Any other wrong
//          label is left out.

#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/sources/external_source.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "coord/base/parsed.hpp"
#include "modules/kubernetes/objects.hpp"
#include "modules/kubernetes/settings.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::kubernetes {

class FollowedSlices {
public:
    explicit FollowedSlices(Settings config) : config_(std::move(config)) {}

    void put(Resource resource, Object object);
    void remove(Resource resource, const std::string& key);
    // Takes a whole list: the other objects of this kind are gone.
    void replace(Resource resource, std::vector<Object> objects);
    [[nodiscard]] std::size_t count(Resource resource) const;

    sources::InstanceChanges take_changes();
    // Returns what take_changes() has found about the pods that are not ready.
    sources::UnreadyChanges take_unready() { return std::exchange(unready_changes_, {}); }
    [[nodiscard]] Problems problems() const;

private:
    using Instances = std::map<std::string, InstanceRecord>;  // by path
    struct Service {
        std::set<std::string> slices;  // keys
        Instances instances;
        std::string name;               // of these, in lower case
        std::set<std::string> unready;  // the paths that its other pods would have
    };
    struct Findings {
        std::string fault;
        std::string awaited;  // the name of a service with a pod that is not ready
        sources::LeftOut left_out;
        std::set<std::string> unready;  // as in Service
    };

    void touch(Resource resource, const Object& object, bool exists);
    [[nodiscard]] const Object* find(Resource resource, const std::string& key) const;
    Instances list_instances(const Service& service, Findings& found) const;
    void note_problem(const std::string& key, const Service& service, Findings found);
    void note_name(const std::string& key, Service& service);
    [[nodiscard]] coord::Parsed<std::uint16_t> choose_port(const Object& slice) const;
    void add_instances(const Object& slice,
                       const ServiceDefinition& service,
                       Instances& to,
                       Findings& found) const;

    Settings config_;
    std::map<Resource, std::map<std::string, Object>> objects_;  // by key
    std::map<std::string, Service> services_;                    // by key, as the next two
    std::set<std::string> changed_;
    std::map<std::string, Problem> problems_;
    std::map<std::string, std::set<std::string>> keys_by_name_;
    std::set<std::string> merged_names_;  // of Services in several namespaces
    bool are_all_changed_ = false;        // a node has changed
    sources::UnreadyChanges unready_changes_;
};

}  // namespace agent::kubernetes
