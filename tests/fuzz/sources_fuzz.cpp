// What a container engine, Kubernetes and Consul send, and a kubeconfig: labels come from anybody's images.

#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/field_reader.hpp"
#include "modules/consul_move/bridge/entries.hpp"
#include "modules/consul_move/bridge/plan.hpp"
#include "modules/containers/container.hpp"
#include "modules/containers/followed_containers.hpp"
#include "modules/kubernetes/followed_slices.hpp"
#include "modules/kubernetes/kubeconfig.hpp"
#include "modules/kubernetes/objects.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace {

namespace containers = agent::containers;
namespace kubernetes = agent::kubernetes;

void follow_container(const containers::Container& container, bool is_other_way) {
    containers::FollowedContainers followed({{"", is_other_way, is_other_way}, "n", "10.0.0.1"});
    followed.take({.changed = {container}}, 1, {});
    for (const auto& probe : followed.take_orders().probes)
        followed.take(probe, containers::PortState::open);
    for (const auto& order : followed.take_orders().services)
        fuzz::expect(order.definition && validate(*order.definition).empty());
    followed.take({.is_whole = true}, 2, {});
    fuzz::expect(followed.problems().empty());
}

void follow_slices(const kubernetes::ObjectPage& page, bool uses_node_ports) {
    using kubernetes::Resource;
    kubernetes::FollowedSlices followed({.uses_node_ports = uses_node_ports});
    for (const auto resource : {Resource::slices, Resource::services, Resource::nodes})
        followed.replace(resource, page.objects);
    const auto added = followed.take_changes();
    followed.replace(Resource::slices, {});
    followed.replace(Resource::services, {});
    fuzz::expect(followed.take_changes().size() == added.size() && followed.problems().size() == 1);
}

void follow_consul(std::string_view text) {
    const auto read = agent::bridge::read_consul_nodes(
        {200, "OK", {{"X-Consul-Index", "7"}}, std::string(text)}, "dc1");
    fuzz::expect(read.value || !read.error.empty());
    if (!read.value) return;
    agent::bridge::BridgePlan plan("dc1");
    plan.take_consul(read.value->nodes);
    const auto added = plan.take_changes();
    const auto own = std::ranges::count_if(read.value->nodes,
                                           [](const auto& node) { return node.second->is_own; });
    fuzz::expect(std::ssize(plan.list_writes()) == own);
    plan.take_consul({});
    const auto removed = plan.take_changes();
    fuzz::expect(removed.instances.size() == added.instances.size());
    fuzz::expect(removed.nodes.size() == added.nodes.size());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(bytes), size);
    const auto container = containers::parse_container(text);
    const auto page = kubernetes::parse_page(text);
    for (const bool is_other_way : {false, true}) {
        if (container.value) follow_container(*container.value, is_other_way);
        if (page.value) follow_slices(*page.value, is_other_way);
    }
    follow_consul(text);
    const auto has_result = [](const auto& read) { return read.value || !read.error.empty(); };
    fuzz::expect(has_result(containers::parse_container_list(text)));
    fuzz::expect(has_result(containers::parse_event(text)));
    fuzz::expect(has_result(agent::decode_fields<containers::ContainerNews>(text)));
    fuzz::expect(has_result(kubernetes::parse_watch_event(text)));
    fuzz::expect(has_result(kubernetes::parse_kubeconfig(text, "kubeconfig")));
    return 0;
}
