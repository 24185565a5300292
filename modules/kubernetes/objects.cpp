#include "modules/kubernetes/objects.hpp"

#include "agent/base/model/field_reader.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "coord/base/parsed.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace agent::kubernetes {
namespace {

// All addresses of an endpoint are the same pod, and only the first has a meaning.
void add_endpoint(const JsonReader& in, std::vector<Endpoint>& endpoints) {
    const auto addresses = in.get<std::vector<std::string>>("addresses");
    if (addresses.empty()) return;
    const auto conditions = in.inner("conditions");
    endpoints.push_back({.pod = in.inner("targetRef").text("name"),
                         .address = addresses.front(),
                         .node = in.text("nodeName"),
                         .zone = in.text("zone"),
                         .is_ready = conditions.flag("ready", true),
                         .is_terminating = conditions.flag("terminating"),
                         .is_serving = conditions.flag("serving", true)});
}

std::string read_node_address(const JsonReader& status) {
    for (const auto* type : {"InternalIP", "ExternalIP"}) {
        for (const auto& each : status.list("addresses")) {
            const JsonReader address(each, status.error());
            if (address.text("type") == type) return address.text("address");
        }
    }
    return {};
}

// The three kinds have different fields, so one function reads them all.
Object read_api_object(const JsonReader& in) {
    const auto metadata = in.inner("metadata");
    Object out{.space = metadata.text("namespace"),
               .name = metadata.text("name"),
               .labels = metadata.get<sources::Labels>("labels"),
               .address = read_node_address(in.inner("status"))};
    if (out.name.empty()) in.wrong("metadata.name", "a name");
    out.is_external_name = in.inner("spec").text("type") == "ExternalName";
    // Only a headless Service can do without ports.
    out.needs_port = !out.labels.contains("service.kubernetes.io/headless") &&
                     sources::find_label(out.labels, "endpointslice.kubernetes.io/managed-by") ==
                         "endpointslice-controller.k8s.io";
    std::erase_if(out.labels, [](const auto& label) {
        return !sources::is_roster_label(label.first) && label.first != service_name_label;
    });
    const auto add_ports = [&](const JsonReader& owner, std::string_view key) {
        for (const auto& each : owner.list("ports")) {
            const JsonReader port(each, in.error());
            // Kubernetes does not check the numbers in a slice.
            std::string ignored;
            out.ports.push_back({port.text("name"), JsonReader(each, ignored).port(key)});
        }
    };
    add_ports(in, "port");
    add_ports(in.inner("spec"), "nodePort");
    for (const auto& each : in.list("endpoints"))
        add_endpoint(JsonReader(each, in.error()), out.endpoints);
    return out;
}

std::string read_resource_version(const JsonReader& in) {
    auto version = in.inner("metadata").text("resourceVersion");
    if (version.empty()) in.wrong("metadata.resourceVersion", "a version");
    return version;
}

}  // namespace

coord::Parsed<ObjectPage> parse_page(std::string_view json) {
    return decode_json<ObjectPage>(json, [](const JsonReader& in) {
        ObjectPage page{{}, read_resource_version(in), in.inner("metadata").text("continue")};
        for (const auto& each : in.list("items"))
            page.objects.push_back(read_api_object(JsonReader(each, in.error())));
        return page;
    });
}

coord::Parsed<WatchEvent> parse_watch_event(std::string_view json) {
    return decode_json<WatchEvent>(json, [](const JsonReader& in) {
        using Kind = WatchEvent::Kind;
        const auto type = in.text("type");
        const auto object = in.inner("object");
        if (type == "ERROR")
            return WatchEvent{.kind = Kind::error,
                              .code = object.number("code"),
                              .message = object.text("message")};
        if (type == "BOOKMARK") return WatchEvent{.version = read_resource_version(object)};
        if (type != "ADDED" && type != "MODIFIED" && type != "DELETED")
            in.wrong("type", "that of an event");
        return WatchEvent{.kind = type == "DELETED" ? Kind::removed : Kind::put,
                          .object = read_api_object(object),
                          .version = read_resource_version(object)};
    });
}

}  // namespace agent::kubernetes
