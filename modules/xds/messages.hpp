#pragma once
// Reads and writes the few messages of xDS v3 that Roster needs, in the encoding of Protocol Buffers.
//
// Thread:  any; pure functions.
// Holds:   every client that tests/system/xds_clients.py has accepts what is written here.
// Source:  the .proto files in Envoy's api/envoy; gRFC A27, A28 and A32.

#include "agent/discovery/sinks/desired_set.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::xds {

// In the order in which Envoy needs them.
enum class ResourceType : std::uint8_t { clusters, endpoints, listeners };
inline constexpr std::size_t resource_type_count = 3;

// It points into the message.
struct DiscoveryRequest {
    std::optional<ResourceType> type = {};       // nothing: one that Roster does not have
    std::vector<std::string_view> names = {};    // sorted, each once
    std::string_view version = {};               // the last that the client has accepted
    std::string_view nonce = {};                 // of the response that this one answers
    std::optional<std::string_view> error = {};  // why the client rejects that response
};

// Returns nothing if the message is malformed.
std::optional<DiscoveryRequest> parse_request(std::string_view message);

class ResponseWriter {
public:
    // The number is both the version and the nonce.
    ResponseWriter(ResourceType type, std::uint64_t number);

    // It sends all calls of a gRPC channel to the cluster with the same name.
    void add_listener(std::string_view name);
    void add_grpc_cluster(std::string_view name);
    void add_envoy_cluster(std::string_view name, bool has_http2);
    // `list` is the result of one of the two functions below.
    void add_endpoints(std::string_view name, std::string_view list);

    [[nodiscard]] std::size_t size() const { return message_.size(); }
    std::string finish() { return std::move(message_); }

private:
    void add(std::string_view resource, std::string_view more = {});

    ResourceType type_;
    std::string message_;
};

// `endpoints` come from list_endpoints().
std::string encode_endpoints(std::vector<sinks::DesiredInstance> endpoints);
// Makes every call fail at once, with this text.
std::string encode_failure(std::string_view why);

}  // namespace agent::xds
