#include "modules/xds/messages.hpp"

#include "agent/base/model/field_json.hpp"

#include <algorithm>
#include <array>
#include <protozero/exception.hpp>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>
#include <span>
#include <utility>

namespace agent::xds {
namespace {

constexpr std::array<std::string_view, resource_type_count> type_urls{
    "type.googleapis.com/envoy.config.cluster.v3.Cluster",
    "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment",
    "type.googleapis.com/envoy.config.listener.v3.Listener"};
// With more, the sum of their weights could overflow.
constexpr std::size_t endpoints_max = 30'000;

// A message is its fields, one after the other. Both functions return one field, even if it is empty.
std::string field(std::uint32_t number, std::string_view bytes) {
    std::string out;
    protozero::pbf_writer(out).add_bytes(number, bytes.data(), bytes.size());
    return out;
}

std::string field(std::uint32_t number, std::uint32_t value) {
    std::string out;
    protozero::pbf_writer(out).add_uint32(number, value);
    return out;
}

std::string wrapped(std::uint32_t value) { return field(1, value); }  // a UInt32Value

std::string any_of_type(const std::string& type, std::string_view message) {
    return field(1, "type.googleapis.com/envoy.extensions." + type) + field(2, message);
}

// Calls `visit` with the number and the content of each field that has bytes, and skips all others.
template <class Visit>
void visit_fields(std::string_view message, Visit visit) {
    for (protozero::pbf_reader in(message.data(), message.size()); in.next();) {
        if (in.wire_type() != protozero::pbf_wire_type::length_delimited) {
            in.skip();
            continue;
        }
        const auto number = in.tag();
        const auto view = in.get_view();
        visit(number, std::string_view(view.data(), view.size()));
    }
}

std::string_view read_status_message(std::string_view status) {
    std::string_view text;
    visit_fields(status, [&](auto number, auto bytes) {
        if (number == 2) text = bytes;
    });
    return text;
}

std::optional<ResourceType> find_type(std::string_view url) {
    const auto* const found = std::ranges::find(type_urls, url);
    if (found == type_urls.end()) return std::nullopt;
    return static_cast<ResourceType>(found - type_urls.begin());
}

// Its endpoints come on the same stream.
std::string encode_cluster(std::string_view name) {
    constexpr std::uint32_t type_eds = 3;
    constexpr std::uint32_t api_v3 = 2;
    const auto from_ads = field(3, "") + field(6, api_v3);
    return field(1, name) + field(2, type_eds) + field(3, field(1, from_ads));
}

std::string encode_locality(std::uint32_t priority,
                            std::size_t rank,
                            std::span<const sinks::DesiredInstance> endpoints) {
    constexpr std::uint32_t healthy = 1;
    const auto name = (priority == 0 ? "" : "backup ") + std::to_string(rank);
    auto locality = field(1, field(3, name)) + field(5, priority);
    std::uint32_t sum = 0;
    for (const auto& one : endpoints) {
        const auto address = field(1, field(1, field(2, one.address) + field(3, one.port)));
        locality += field(2, field(1, address) + field(2, healthy) + field(4, wrapped(one.weight)));
        sum += one.weight;
    }
    return field(2, locality + field(3, wrapped(sum)));
}

}  // namespace

std::optional<DiscoveryRequest> parse_request(std::string_view message) try {
    DiscoveryRequest request;
    visit_fields(message, [&](auto number, auto bytes) {
        if (number == 1) request.version = bytes;
        if (number == 3) request.names.push_back(bytes);
        if (number == 4) request.type = find_type(bytes);
        if (number == 5) request.nonce = bytes;
        if (number == 6) request.error = read_status_message(bytes);
    });
    auto& names = request.names;
    std::ranges::sort(names);
    names.erase(std::unique(names.begin(), names.end()), names.end());
    return request;
} catch (const protozero::exception&) {
    return std::nullopt;
}

ResponseWriter::ResponseWriter(ResourceType type, std::uint64_t number)
    : type_(type),
      message_(field(1, std::to_string(number)) +
               field(4, type_urls.at(static_cast<std::size_t>(type))) +
               field(5, std::to_string(number))) {}

void ResponseWriter::add(std::string_view resource, std::string_view more) {
    const auto url = type_urls.at(static_cast<std::size_t>(type_));
    message_ += field(2, field(1, url) + field(2, std::string(resource).append(more)));
}

void ResponseWriter::add_listener(std::string_view name) {
    const auto any_path = field(1, field(1, ""));
    const auto route = any_path + field(2, field(1, name));
    const auto routes = field(1, name) + field(2, field(1, name) + field(2, "*") + field(3, route));
    const auto router =
        field(1, "router") + field(4, any_of_type("filters.http.router.v3.Router", ""));
    const auto manager =
        any_of_type("filters.network.http_connection_manager.v3.HttpConnectionManager",
                    field(4, routes) + field(5, router));
    add(field(1, name) + field(19, field(1, manager)));
}

// Without a circuit breaker of its own, a cluster allows only 1,024 calls at a time.
void ResponseWriter::add_grpc_cluster(std::string_view name) {
    constexpr std::uint32_t calls_max = INT32_MAX;
    add(encode_cluster(name), field(10, field(1, field(4, wrapped(calls_max)))));
}

void ResponseWriter::add_envoy_cluster(std::string_view name, bool has_http2) {
    if (!has_http2) return add(encode_cluster(name));
    const std::string options = "upstreams.http.v3.HttpProtocolOptions";
    const auto explicit_http2 = any_of_type(options, field(3, field(2, "")));
    add(encode_cluster(name),
        field(36, field(1, "envoy.extensions." + options) + field(2, explicit_http2)));
}

void ResponseWriter::add_endpoints(std::string_view name, std::string_view list) {
    add(field(1, name), list);
}

// gRPC honours only the weights of localities, and Envoy only those of endpoints. So each locality has
// the endpoints of one weight. Its name is its rank, because gRPC connects again if a name changes.
std::string encode_endpoints(std::vector<sinks::DesiredInstance> endpoints) {
    std::erase_if(endpoints, [](const auto& one) { return one.draining; });
    const auto order_of = [](const auto& one) { return std::pair(one.backup, -one.weight); };
    std::ranges::stable_sort(endpoints, {}, order_of);
    if (endpoints.size() > endpoints_max) endpoints.resize(endpoints_max);
    std::string list;
    std::array<std::size_t, 2> counts{};  // by priority
    for (auto first = endpoints.begin(); first != endpoints.end();) {
        const auto end = std::ranges::upper_bound(endpoints, order_of(*first), {}, order_of);
        const std::uint32_t priority = first->backup ? 1 : 0;
        list += encode_locality(priority, counts.at(priority)++, {first, end});
        first = end;
    }
    return list;
}

// Java goes on calling its last instance after an empty list. So the list has one endpoint, on a port
// that only root could open.
std::string encode_failure(std::string_view why) {
    sinks::DesiredInstance nobody;
    nobody.address = "127.0.0.1";
    nobody.port = 1;
    const auto drop_all = field(1, valid_utf8(why)) + field(2, field(1, 100U));
    return encode_locality(0, 0, {&nobody, 1}) + field(4, field(2, drop_all));
}

}  // namespace agent::xds
