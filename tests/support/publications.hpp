#pragma once
// Creates publications of nodes and services, like those of the catalog.

#include "agent/discovery/catalog/catalog.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace support {

inline std::shared_ptr<const agent::catalog::NodeView>
make_node(const std::string& name, const std::string& address, agent::NodeRecord record = {}) {
    record.name = name;
    record.address = address;
    record.datacenter = "dc1";
    return std::make_shared<const agent::catalog::NodeView>(
        agent::catalog::NodeView{std::move(record)});
}

// Gives the instance this health, whatever checks it has.
inline void set_health(agent::catalog::InstanceView& instance, agent::Health health) {
    using agent::catalog::Reason;
    for (const auto reason : {Reason::stopped, Reason::flapping}) instance.set(reason, false);
    instance.set(Reason::warning, health == agent::Health::warning);
    instance.set(Reason::failed, health == agent::Health::critical);
}

// Creates an instance on a node. An empty `address` means the node's.
struct Instance {
    std::shared_ptr<const agent::catalog::NodeView> node;
    std::string address = {};
    std::uint16_t port = 8080;
    std::vector<std::string> tags = {};
    agent::Health health = agent::Health::passing;
    bool maintenance = false;
    bool draining = false;
    agent::catalog::Hold hold = agent::catalog::Hold::none;
    agent::Weights weights = {};
    std::map<std::string, std::string> meta = {};
    std::string zone = {};
    std::map<std::string, agent::TaggedAddress> tagged_addresses = {};
};

inline std::shared_ptr<const agent::catalog::ServiceView>
make_service(const std::string& name, const std::vector<Instance>& instances) {
    std::vector<agent::catalog::InstanceView> views;
    for (const auto& from : instances) {
        agent::InstanceRecord record;
        record.service.id = name + "-" + std::to_string(views.size() + 1);
        record.service.name = name;
        record.service.address = from.address;
        record.service.port = from.port;
        record.service.tags = from.tags;
        record.service.weights = from.weights;
        record.service.meta = from.meta;
        record.service.zone = from.zone;
        record.service.tagged_addresses = from.tagged_addresses;
        record.datacenter = "dc1";
        if (from.node) {
            record.node = from.node->record.name;
            record.node_address = from.node->record.address;
        }
        auto& view = views.emplace_back(agent::PackedRecord(record));
        view.node = from.node;
        set_health(view, from.health);
        view.set(agent::catalog::Reason::maintenance, from.maintenance);
        view.set(agent::catalog::Reason::draining, from.draining);
        view.set_hold(from.hold);
    }
    return std::make_shared<const agent::catalog::ServiceView>(
        agent::catalog::ServiceView{.name = name, .instances = std::move(views)});
}

// Lets a test change the instances of a view; they are written back at the end of its life:
//   edit(web)->front().set(Reason::draining);
class InstanceEditor {
public:
    explicit InstanceEditor(agent::catalog::ServiceView& view)
        : view_(view), instances_(view.instances.to_vector()) {}
    InstanceEditor(const InstanceEditor&) = delete;
    InstanceEditor& operator=(const InstanceEditor&) = delete;
    ~InstanceEditor() { view_.instances = std::move(instances_); }

    std::vector<agent::catalog::InstanceView>* operator->() { return &instances_; }
    auto begin() { return instances_.begin(); }
    auto end() { return instances_.end(); }

private:
    agent::catalog::ServiceView& view_;
    std::vector<agent::catalog::InstanceView> instances_;
};
inline InstanceEditor edit(agent::catalog::ServiceView& view) { return InstanceEditor(view); }

// Returns the instance as if `edit` had changed its znode.
template <class Edit>
void change_record(agent::catalog::InstanceView& instance, Edit edit) {
    auto record = instance.record.unpack();
    edit(record);
    instance.record = agent::PackedRecord(record);  // Its znode may have another name now.
    instance.replace(record);
}

inline agent::catalog::Publication publication(std::uint64_t index) {
    agent::catalog::Publication result;
    result.index = agent::CatalogIndex{index};
    result.synced = true;
    result.connected = true;
    result.exact = true;
    result.changed_at = result.index;
    return result;
}

// Fills in the previous publication, like the catalog.
class LastPublished {
public:
    agent::catalog::Publication complete(agent::catalog::Publication step) {
        for (auto& [before, after] : step.services) {
            auto& last = services_[(after ? after : before)->name];
            before = std::exchange(last, after);
        }
        for (auto& [before, after] : step.nodes) {
            auto& last = nodes_[(after ? after : before)->record.name];
            before = std::exchange(last, after);
        }
        std::erase_if(step.services, [](const auto& one) { return !one.before && !one.after; });
        std::erase_if(step.nodes, [](const auto& one) { return !one.before && !one.after; });
        return step;
    }

private:
    std::map<std::string, std::shared_ptr<const agent::catalog::ServiceView>> services_;
    std::map<std::string, std::shared_ptr<const agent::catalog::NodeView>> nodes_;
};

inline agent::catalog::Change<agent::catalog::ServiceView> gone_service(const std::string& name) {
    return {.before = make_service(name, {})};
}
inline agent::catalog::Change<agent::catalog::NodeView> gone_node(const std::string& name) {
    return {.before = make_node(name, "")};
}

}  // namespace support
