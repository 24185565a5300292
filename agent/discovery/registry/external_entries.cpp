#include "agent/discovery/registry/external_entries.hpp"

#include "agent/base/model/external_check.hpp"
#include "agent/discovery/registry/drained_znodes.hpp"
#include "agent/discovery/registry/tag_request.hpp"
#include "coord/proto/path.hpp"
#include "coord/recipe/container.hpp"
#include "coord/recipe/update_znode.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <utility>

namespace agent::registry {
namespace {

using coord::Errc;
using coord::Error;

constexpr std::size_t listed_at_once = 128;  // services whose instances are listed in one request

Rejection unavailable(const Error& error) {
    return {Rejection::Kind::unavailable,
            "the coordination core refused the write: " + error.message()};
}

// `is_of_agent`: the change was left undone, because a running agent holds the entry.
Verdict to_verdict(const Error& error, bool is_of_agent = false) {
    if (error) return unavailable(error);
    if (!is_of_agent) return {};
    return Rejection{Rejection::Kind::invalid,
                     "This entry belongs to a running agent, so the catalog cannot change it. On "
                     "its host, use 'roster register' and 'roster deregister', or the routes below "
                     "/v1/agent/. Only its tags can change here, if it has EnableTagOverride"};
}

template <class Record>
Parsed<Record> decode(std::string_view json);
template <>
Parsed<InstanceRecord> decode(std::string_view json) {
    return decode_instance(json);
}
template <>
Parsed<NodeRecord> decode(std::string_view json) {
    return decode_node(json);
}

bool is_persistent(const coord::Stat& stat) { return stat.ephemeral_owner == coord::SessionId{}; }

// A repeated registration without a status must not take a checked machine out of the answers.
bool keeps_result(const Check& held, const Check& again) {
    return runs_from_afar(held.definition) && held.definition == again.definition &&
           !again.definition.initial_status && again.status == CheckStatus() &&
           held.status.health != Health::critical;
}

// A client may report another status, but it must not change what the check does.
bool is_unchanged(const CheckDefinition& held, CheckDefinition again) {
    again.source = held.source;
    again.initial_status = held.initial_status;
    return again == held;
}

void put_check(std::vector<Check>& checks, Check check) {
    const auto same = [&](const Check& c) { return c.definition.id == check.definition.id; };
    const auto found = std::find_if(checks.begin(), checks.end(), same);
    if (found == checks.end()) return checks.push_back(std::move(check));
    auto& source = check.definition.source;
    if (found->definition.source == Source::api &&
        is_unchanged(found->definition, check.definition))
        source = Source::api;
    found->definition.source = source;
    if (!keeps_result(*found, check)) *found = std::move(check);
}

void remove_check(std::vector<Check>& checks, const std::string& id) {
    std::erase_if(checks, [&](const Check& check) { return check.definition.id == id; });
}

// Returns the new entry, given the current one (null if there is none). Empty: no change.
template <class Record>
using Change = std::function<std::optional<Record>(const Record* before)>;

// Refuses to change the entries of a live agent.
template <class Record>
coord::Task<Verdict> update(coord::Client& client, std::string path, Change<Record> change) {
    bool is_of_agent = false;
    const auto edit = [&](std::optional<std::string>& content, const coord::Stat& stat) {
        const auto before = content ? decode<Record>(*content) : Parsed<Record>{};
        const auto after = change(before.value ? &*before.value : nullptr);
        is_of_agent = after && content && !is_persistent(stat);
        if (after && !is_of_agent) content = encode(*after);
    };
    const auto parent = parent_mode(path);
    const auto error = co_await coord::update_znode(client, std::move(path), edit, parent);
    co_return to_verdict(error, is_of_agent);
}

// Removes an entry if `belongs` returns true. Refuses if a live agent holds it.
template <class Record>
coord::Task<Verdict> remove(coord::Client& client,
                            std::string path,
                            std::function<bool(const Parsed<Record>& record)> belongs) {
    bool is_of_agent = false;
    const auto edit = [&](std::optional<std::string>& content, const coord::Stat& stat) {
        is_of_agent = false;
        if (!content) return;
        const auto record = decode<Record>(*content);
        if (!belongs(record)) return;
        const bool is_removable = is_persistent(stat) || (record.value && record.value->external);
        is_of_agent = !is_removable && record.value;
        if (is_removable) content.reset();
    };
    const auto error = co_await coord::update_znode(client, std::move(path), edit);
    co_return to_verdict(error, is_of_agent);
}

// Returns the paths below /services whose znode name `matches`. Reads the ensemble, not the
// catalog.
coord::Task<coord::Result<std::vector<std::string>>>
find_instances(coord::Client& client, std::function<bool(std::string_view name)> matches) {
    std::vector<std::string> found;
    const auto services = co_await client.get_children(std::string(services_root));
    if (!services && services.error() == Errc::no_node) co_return found;
    if (!services) co_return services.error();
    const auto& names = services->names;
    for (std::size_t first = 0; first < names.size(); first += listed_at_once) {
        std::vector<std::string> paths;
        const auto last = std::min(names.size(), first + listed_at_once);
        for (auto i = first; i < last; ++i)
            paths.push_back(std::string(services_root) + "/" + names[i]);
        const auto lists = co_await client.get_children_of(paths);
        if (!lists) co_return lists.error();
        for (std::size_t i = 0; i < paths.size(); ++i) {
            if (!(*lists)[i]) continue;  // It is gone already.
            for (const auto& name : *(*lists)[i])
                if (matches(name)) found.push_back(paths[i] + "/" + name);
        }
    }
    co_return found;
}

coord::Task<Verdict> put_node(coord::Client& client, NodeRecord node, std::vector<Check> checks) {
    const Change<NodeRecord> change = [&](const NodeRecord* before) {
        auto after = node;
        after.external = true;
        if (before != nullptr) after.checks = before->checks;
        // Only another value ends the checks, not a registration that lacks the key.
        if (before != nullptr && asks_for_checks(*before))
            after.meta.emplace(asks_for_checks_key, "true");
        for (const auto& check : checks) put_check(after.checks, check);
        return std::optional(after);
    };
    co_return co_await update(client, node_path(node.name), change);
}

coord::Task<Verdict> put_instance(coord::Client& client,
                                  coord::Changes& tag_answers,
                                  InstanceRecord instance,
                                  std::vector<Check> checks) {
    bool allows_tags = false;
    const Change<InstanceRecord> change = [&](const InstanceRecord* before) {
        allows_tags = before != nullptr && !before->external && before->service.enable_tag_override;
        auto after = instance;
        after.external = true;
        if (before != nullptr) {
            after.checks = before->checks;
            after.drain = before->drain;
            after.registered_ms = before->registered_ms;
        }
        for (const auto& check : checks) put_check(after.checks, check);
        return std::optional(after);
    };
    const auto path = instance_path(instance.service.name, instance.service.id, instance.node);
    auto refused = co_await update(client, path, change);
    if (!refused || refused->kind != Rejection::Kind::invalid || !allows_tags) co_return refused;
    co_return co_await ask_for_tags(client, tag_answers, std::move(instance));
}

// Changes the checks of an existing entry.
template <class Record>
coord::Task<Verdict> edit_checks(coord::Client& client,
                                 std::string path,
                                 std::function<void(std::vector<Check>&)> edit) {
    const Change<Record> change = [&](const Record* before) {
        auto after = before == nullptr ? std::nullopt : std::optional(*before);
        if (after) edit(after->checks);
        return after && after->checks != before->checks ? after : std::nullopt;
    };
    co_return co_await update(client, std::move(path), change);
}

coord::Task<Verdict> put_checks_of_instance(coord::Client& client,
                                            std::string node,
                                            std::string service_id,
                                            std::vector<Check> checks) {
    const auto wanted = instance_name(service_id, node);
    const auto paths =
        co_await find_instances(client, [&](std::string_view name) { return name == wanted; });
    if (!paths) co_return unavailable(paths.error());
    if (paths->empty())
        co_return Rejection{Rejection::Kind::not_found,
                            "Missing service '" + service_id + "' registration"};
    for (const auto& path : *paths) {
        auto refused =
            co_await edit_checks<InstanceRecord>(client, path, [&](std::vector<Check>& held) {
                for (const auto& check : checks) put_check(held, check);
            });
        if (refused) co_return refused;
    }
    co_return Verdict{};
}

coord::Task<Verdict> put_node_and_checks(coord::Client& client,
                                         std::optional<NodeRecord> node,
                                         std::vector<Check> checks) {
    if (!node) co_return Verdict{};
    if (!node->address.empty())
        co_return co_await put_node(client, std::move(*node), std::move(checks));
    if (checks.empty()) co_return Verdict{};
    co_return co_await edit_checks<NodeRecord>(
        client, node_path(node->name), [&](std::vector<Check>& held) {
            for (const auto& check : checks) put_check(held, check);
        });
}

// Returns the znodes of all instances that may be on the node. Instances that Curator wrote have no
// node in their name: only their data tells.
coord::Task<coord::Result<std::vector<std::string>>>
find_instances_of(coord::Client& client, const std::string& node, std::string_view service_id) {
    const auto ours = instance_name(service_id, node);
    const auto any = instance_name("", node);
    const auto bare = escape_component(service_id);
    co_return co_await find_instances(client, [&](std::string_view name) {
        const bool is_bare = name.find('@') == std::string_view::npos;
        if (!service_id.empty()) return name == ours || (is_bare && name == bare);
        return is_bare || name.ends_with(any);
    });
}

coord::Task<Verdict>
remove_check_everywhere(coord::Client& client, std::string node, std::string id) {
    const auto edit = [&](std::vector<Check>& checks) { remove_check(checks, id); };
    if (auto refused = co_await edit_checks<NodeRecord>(client, node_path(node), edit))
        co_return refused;
    const auto paths = co_await find_instances_of(client, node, "");
    if (!paths) co_return unavailable(paths.error());
    for (const auto& path : *paths) {
        if (!path.ends_with(instance_name("", node))) continue;
        if (auto refused = co_await edit_checks<InstanceRecord>(client, path, edit))
            co_return refused;
    }
    co_return Verdict{};
}

// An empty id stands for the node.
coord::Task<Verdict>
end_external_drains(coord::Client& client, std::string node, std::vector<std::string> ids) {
    if (ids.empty()) co_return Verdict{};
    KnownDrains known;
    const auto edit = [&](Drained& drained) {
        for (const auto& id : ids) drained.set(id, std::nullopt);
    };
    co_return co_await change_drains(client, drained_path(node), known, edit);
}

coord::Task<Verdict>
remove_instances(coord::Client& client, std::string node, std::string service_id) {
    const auto paths = co_await find_instances_of(client, node, service_id);
    if (!paths) co_return unavailable(paths.error());
    std::vector<std::string> ids;
    const auto is_on_node = [&](const Parsed<InstanceRecord>& record) {
        if (record.value && record.value->node == node) ids.push_back(record.value->service.id);
        return !record.value || record.value->node == node;
    };
    for (const auto& path : *paths) {
        if (auto refused = co_await remove<InstanceRecord>(client, path, is_on_node))
            co_return refused;
        co_await coord::remove_if_unused(client, std::string(coord::parent_path(path)));
    }
    co_return co_await end_external_drains(client, node, std::move(ids));
}

}  // namespace

coord::CreateMode parent_mode(std::string_view path) {
    const bool is_instance = coord::parent_path(coord::parent_path(path)) == services_root;
    return is_instance ? coord::CreateMode::container : coord::CreateMode::persistent;
}

coord::Task<Verdict> put_external(coord::Client& client,
                                  coord::Changes& tag_answers,
                                  std::optional<NodeRecord> node,
                                  std::optional<InstanceRecord> instance,
                                  std::vector<Check> checks) {
    std::map<std::string, std::vector<Check>> by_service;
    for (auto& check : checks) by_service[check.definition.service_id].push_back(std::move(check));
    const auto name = node ? node->name : instance ? instance->node : std::string{};
    if (name.empty()) co_return Rejection{Rejection::Kind::invalid, "Must provide node"};

    auto of_node = std::exchange(by_service[""], {});
    by_service.erase("");
    if (!of_node.empty() && !node) node.emplace().name = name;
    // An agent's node keeps its own address and checks, but it can have external services.
    auto of_entry = co_await put_node_and_checks(client, node, std::move(of_node));
    if (of_entry &&
        (of_entry->kind != Rejection::Kind::invalid || (!instance && by_service.empty())))
        co_return of_entry;
    if (instance) {
        auto own = std::exchange(by_service[instance->service.id], {});
        by_service.erase(instance->service.id);
        if (auto refused =
                co_await put_instance(client, tag_answers, std::move(*instance), std::move(own)))
            co_return refused;
    }
    for (auto& [service_id, of_service] : by_service) {
        auto refused =
            co_await put_checks_of_instance(client, name, service_id, std::move(of_service));
        if (refused) co_return refused;
    }
    co_return Verdict{};
}

coord::Task<Verdict>
replace_external(coord::Client& client, std::string path, std::optional<InstanceRecord> instance) {
    if (!instance) {
        const auto any = [](const auto&) { return true; };
        auto refused = co_await remove<InstanceRecord>(client, path, any);
        co_await coord::remove_if_unused(client, std::string(coord::parent_path(path)));
        co_return refused;
    }
    const Change<InstanceRecord> change = [&](const InstanceRecord* before) {
        instance->external = true;
        if (before != nullptr) instance->registered_ms = before->registered_ms;
        return before != nullptr && *before == *instance ? std::nullopt : instance;
    };
    co_return co_await update(client, std::move(path), change);
}

coord::Task<Verdict> set_external_status(coord::Client& client,
                                         std::string path,
                                         std::string check_id,
                                         CheckStatus status) {
    const auto edit = [&](std::vector<Check>& checks) {
        for (auto& check : checks)
            if (check.definition.id == check_id) check.status = status;
    };
    if (coord::parent_path(path) == nodes_root)
        co_return co_await edit_checks<NodeRecord>(client, path, edit);
    co_return co_await edit_checks<InstanceRecord>(client, path, edit);
}

coord::Task<Verdict>
remove_external_if_critical(coord::Client& client, std::string path, std::string check_id) {
    const auto is_critical = [&](const Parsed<InstanceRecord>& record) {
        return record.value && std::ranges::any_of(record.value->checks, [&](const Check& check) {
                   return check.definition.id == check_id &&
                          check.status.health == Health::critical;
               });
    };
    auto refused = co_await remove<InstanceRecord>(client, path, is_critical);
    co_await coord::remove_if_unused(client, std::string(coord::parent_path(path)));
    co_return refused;
}

coord::Task<Verdict> remove_external(coord::Client& client,
                                     std::string node,
                                     std::string service_id,
                                     std::string check_id) {
    if (!service_id.empty()) co_return co_await remove_instances(client, node, service_id);
    if (!check_id.empty()) co_return co_await remove_check_everywhere(client, node, check_id);
    // The node comes first: if it has an agent, nothing is removed.
    std::vector<std::string> ids;
    const std::function<bool(const Parsed<NodeRecord>&)> any = [&](const auto&) {
        ids.emplace_back();
        return true;
    };
    if (auto refused = co_await remove<NodeRecord>(client, node_path(node), any)) co_return refused;
    if (auto refused = co_await remove_instances(client, node, "")) co_return refused;
    co_return co_await end_external_drains(client, node, std::move(ids));
}

}  // namespace agent::registry
