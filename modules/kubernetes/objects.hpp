#pragma once
// Kubernetes' objects with the fields that Roster needs, and their parsers for lists and watches.
//
// Fed by:  PodServices, with the API server's replies.
// Read by: FollowedSlices.
// Thread:  any; values and pure functions.
// Fails:   an error message: see Parsed. Unknown fields are skipped.
// Source:  Kubernetes' API: EndpointSlice (discovery.k8s.io/v1), Service, Node; "API Concepts".

#include "agent/discovery/sources/labels.hpp"
#include "coord/base/parsed.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace agent::kubernetes {

inline constexpr const char* service_name_label = "kubernetes.io/service-name";

enum class Resource { slices, services, nodes };

struct NamedNumber {
    std::string name = {};
    std::uint16_t number = 0;  // of a slice: the pod's port; of a Service: the node port, or 0

    bool operator==(const NamedNumber&) const = default;
};

struct Endpoint {
    std::string pod = {};  // empty for an address that is not a pod
    std::string address = {};
    std::string node = {};
    std::string zone = {};
    bool is_ready = true;
    bool is_terminating = false;
    bool is_serving = true;  // With publishNotReadyAddresses, all are called ready.

    bool operator==(const Endpoint&) const = default;
};

// An EndpointSlice, a Service or a Node.
struct Object {
    std::string space = {};  // its namespace
    std::string name = {};
    sources::Labels labels = {};  // only ours, and the name of a slice's Service
    std::vector<NamedNumber> ports = {};
    std::vector<Endpoint> endpoints = {};
    std::string address = {};       // of a node
    bool is_external_name = false;  // of a Service
    bool needs_port = false;        // of a slice: Kubernetes has made it for a Service with ports

    [[nodiscard]] std::string key() const { return space + "/" + name; }
    bool operator==(const Object&) const = default;
};

struct ObjectPage {
    std::vector<Object> objects;
    std::string version;  // from which to watch
    std::string next;     // the token of the next page; empty: this is the last
};

struct WatchEvent {
    enum class Kind { put, removed, bookmark, error };
    Kind kind = Kind::bookmark;
    Object object = {};
    std::string version = {};
    std::int64_t code = 0;  // of an error, as in HTTP
    std::string message = {};
};

coord::Parsed<ObjectPage> parse_page(std::string_view json);
coord::Parsed<WatchEvent> parse_watch_event(std::string_view json);

}  // namespace agent::kubernetes
