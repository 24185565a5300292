#include "agent/cli/services/instances.hpp"

#include "agent/cli/reply.hpp"

#include <algorithm>
#include <utility>

namespace agent::cli {
namespace {

struct CheckState {
    std::string id;
    std::string status;
};

// As Consul aggregates: maintenance first, then draining, then the worst status.
std::string health_of(const std::vector<CheckState>& checks) {
    std::string worst = "passing";
    bool is_draining = false;
    for (const auto& [id, status] : checks) {
        if (id == "_node_maintenance" || id.starts_with("_service_maintenance:")) {
            return "maintenance";
        }
        is_draining = is_draining || id == "_node_draining" || id.starts_with("_service_draining:");
        if (status == "critical" || (status == "warning" && worst == "passing")) worst = status;
    }
    return is_draining ? "draining" : worst;
}

void read_selection(const JsonReader& selection, Instance& instance) {
    instance.why = selection.text("Why");
    if (const auto* share = selection.find("Share"); share != nullptr && share->is_number())
        instance.share = share->to_number<double>();
    if (selection.text("Rule") == "chosen") return;
    instance.rule = selection.text("Rule");
    instance.since_ms = selection.number("SinceMs");
    instance.until_ms = selection.number("UntilMs");
}

void read_service(const JsonReader& service, Instance& instance) {
    instance.id = service.text("ID");
    if (const auto address = service.text("Address"); !address.empty()) instance.address = address;
    instance.port = service.port("Port");
    instance.tags = read_texts(service, "Tags");
    if (const auto* meta = service.find("Meta")) read_value(service, "Meta", *meta, instance.meta);
}

bool same_identity(const Instance& a, const Instance& b) {
    return a.node == b.node && a.id == b.id;
}

const Instance* find(const std::vector<Instance>& all, const Instance& wanted) {
    const auto found = std::find_if(
        all.begin(), all.end(), [&](const auto& one) { return same_identity(one, wanted); });
    return found == all.end() ? nullptr : &*found;
}

std::string difference(const Instance& before, const Instance& after) {
    std::string what;
    const auto add = [&](const std::string& word) { what += (what.empty() ? "" : ", ") + word; };
    if (before.health != after.health) add(before.health + " -> " + after.health);
    if (before.address != after.address || before.port != after.port) add("address");
    if (before.tags != after.tags) add("tags");
    if (before.meta != after.meta) add("meta");
    return what;
}

}  // namespace

Instance read_instance(const JsonReader& in) {
    Instance instance;
    require(in, "Node");
    require(in, "Service");
    read_inner(in, "Node", [&](const JsonReader& node) {
        instance.node = node.text("Node");
        instance.address = node.text("Address");
    });
    read_inner(in, "Service", [&](const JsonReader& service) { read_service(service, instance); });
    instance.health = health_of(read_list(in, "Checks", [](const JsonReader& check) {
        return CheckState{check.text("CheckID"), check.text("Status")};
    }));
    read_inner(in, "Selection", [&](const JsonReader& one) { read_selection(one, instance); });
    instance.site = in.text("Site");
    return instance;
}

std::optional<std::vector<Instance>> parse_instances(std::string_view json) {
    return decode_list(json, read_instance).value;
}

std::vector<InstanceChange> compare(const std::vector<Instance>& before,
                                    const std::vector<Instance>& after) {
    using Kind = InstanceChange::Kind;
    std::vector<InstanceChange> changes;
    for (const auto& old : before) {
        if (find(after, old) == nullptr) changes.push_back({Kind::removed, old, {}});
    }
    for (const auto& now : after) {
        const auto* old = find(before, now);
        if (old == nullptr) {
            changes.push_back({Kind::added, now, {}});
        } else if (*old != now) {
            changes.push_back({Kind::changed, now, difference(*old, now)});
        }
    }
    return changes;
}

}  // namespace agent::cli
