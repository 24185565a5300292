#include "agent/discovery/dns_updates/store.hpp"

#include "coord/base/log.hpp"
#include "coord/proto/path.hpp"
#include "coord/recipe/container.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <set>
#include <utility>

namespace agent::dns_updates {
namespace {

using coord::Errc;
using coord::Result;

constexpr std::chrono::milliseconds view_patience{1000};

std::string encode_leased(const Timed<InstanceRecord>& record) {
    return with_deadline(encode(record), record.deadline);
}

// Returns the version of the root. Creates the root if it is missing.
coord::Task<Result<std::int32_t>> version_of_root(coord::Client& client) {
    const std::string root(dynamic_root);
    auto stat = co_await client.exists(root);
    if (!stat && stat.error() == Errc::no_node) {
        const auto made = co_await client.ensure_path(root);
        if (!made) co_return made.error();
        stat = co_await client.exists(root);
    }
    if (!stat) co_return stat.error();
    co_return stat->version;
}

coord::Task<Result<std::vector<HeldInstance>>> read_instances(coord::Client& client,
                                                              std::vector<std::string> paths) {
    const auto found = co_await client.get_data_of(paths);
    if (!found) co_return found.error();
    std::vector<HeldInstance> held;
    for (std::size_t i = 0; i < paths.size(); ++i) {
        const auto& znode = (*found)[i];
        if (!znode) continue;  // It is gone already.
        auto read = decode_instance(znode->data);
        if (!read.value) continue;  // The catalog skips it, too.
        const bool is_persistent = znode->stat.ephemeral_owner == coord::SessionId{};
        const auto deadline = read.value->dns ? decode_deadline(znode->data) : Deadline();
        held.push_back(
            {paths[i], znode->stat.version, is_persistent, {std::move(*read.value), deadline}});
    }
    co_return held;
}

coord::Task<Result<void>>
read_service(coord::Client& client, std::string service, DynamicView& view) {
    const auto path = service_path(service);
    const auto children = co_await client.get_children(path);
    if (!children && children.error() == Errc::no_node) co_return Result<void>();
    if (!children) co_return children.error();
    std::vector<std::string> paths;
    for (const auto& name : children->names) paths.push_back(path + "/" + name);
    auto held = co_await read_instances(client, std::move(paths));
    if (!held) co_return held.error();
    view.services.emplace(std::move(service), std::move(*held));
    co_return Result<void>();
}

coord::Task<Result<void>> read_name(coord::Client& client, std::string name, DynamicView& view) {
    const auto found = co_await client.get_data(dynamic_path(name));
    if (!found && found.error() == Errc::no_node) co_return Result<void>();
    if (!found) co_return found.error();
    auto read = decode_dynamic_name(found->data);
    HeldName held{found->stat.version, std::move(read.value).value_or(DynamicName{})};
    held.name.name = name;
    view.names.emplace(std::move(name), std::move(held));
    co_return Result<void>();
}

void add_instances(const DynamicView& view,
                   const DynamicChange& change,
                   std::vector<coord::Op>& ops) {
    std::map<std::string, std::int32_t> versions;
    for (const auto& [service, instances] : view.services) {
        for (const auto& held : instances) versions.emplace(held.path, held.version);
    }
    for (const auto& path : change.remove) {
        ops.emplace_back(coord::RemoveOp{path, versions.at(path)});
    }
    std::set<std::string> parents;
    for (const auto& record : change.put) {
        const auto& service = record.service.name;
        const auto path = instance_path(service, record.service.id, record.node);
        const auto found = versions.find(path);
        if (found != versions.end()) {
            ops.emplace_back(coord::SetDataOp{path, encode_leased(record), found->second});
            continue;
        }
        if (!view.services.contains(service) && parents.insert(service).second) {
            ops.emplace_back(
                coord::CreateOp{service_path(service), "", coord::CreateMode::container});
        }
        ops.emplace_back(coord::CreateOp{path, encode_leased(record)});
    }
}

void add_names(const DynamicView& view, const DynamicChange& change, std::vector<coord::Op>& ops) {
    for (const auto& name : change.names) {
        const auto path = dynamic_path(name.name);
        const auto held = view.names.find(name.name);
        if (held == view.names.end()) {
            if (!name.records.empty()) ops.emplace_back(coord::CreateOp{path, encode(name)});
        } else if (name.records.empty()) {
            ops.emplace_back(coord::RemoveOp{path, held->second.version});
        } else {
            ops.emplace_back(coord::SetDataOp{path, encode(name), held->second.version});
        }
    }
}

// These two remove expired records from a znode's content, and return whether there were any.
bool expire_name(std::optional<std::string>& content, const deadlines::Judge& is_over) {
    const auto stored = decode_dynamic_name(*content).value.value_or(DynamicName());
    DynamicName kept;
    for (auto record : stored.records)
        if (!is_over(record.expires_ms, record.deadline)) kept.records.push_back(std::move(record));
    if (kept != stored) content = kept.records.empty() ? std::nullopt : std::optional(encode(kept));
    return kept.records.size() < stored.records.size();
}

bool expire_instance(std::optional<std::string>& content, const deadlines::Judge& is_over) {
    const Timed<InstanceRecord> stored(decode_instance(*content).value.value_or(InstanceRecord()),
                                       decode_deadline(*content));
    auto record = stored;
    if (record.dns && is_over(record.dns->expires_ms, record.deadline))
        content.reset();
    else if (record != stored)
        content = encode_leased(record);
    return !content;
}

}  // namespace

coord::Task<Result<DynamicView>> DynamicEntries::read(DynamicWanted wanted) {
    DynamicView view;
    const auto version = co_await version_of_root(client_);
    if (!version) co_return version.error();
    view.version = *version;
    for (auto& service : wanted.services) {
        const auto read = co_await read_service(client_, std::move(service), view);
        if (!read) co_return read.error();
    }
    for (auto& name : wanted.names) {
        const auto read = co_await read_name(client_, std::move(name), view);
        if (!read) co_return read.error();
    }
    co_return view;
}

coord::Task<Result<void>> DynamicEntries::commit(DynamicView view, DynamicChange change) {
    std::vector<coord::Op> ops;
    ops.emplace_back(coord::SetDataOp{std::string(dynamic_root), "", view.version});
    if (!change.put.empty()) {
        const auto root = co_await client_.ensure_path(std::string(services_root));
        if (!root) co_return root.error();
    }
    add_instances(view, change, ops);
    add_names(view, change, ops);
    const auto done = co_await client_.multi(std::move(ops));
    if (!done) co_return done.error();
    const auto error = done->first_error();
    if (error != Errc::ok) co_return error;
    std::set<std::string> parents;
    for (const auto& path : change.remove) parents.emplace(coord::parent_path(path));
    for (const auto& parent : parents) co_await coord::remove_if_unused(client_, parent);
    const auto zxid = client_.last_zxid();
    const auto in_catalog = co_await catalog_.reached(zxid, view_patience);
    const auto in_names = co_await names_.reached(zxid, view_patience);
    if (!in_catalog || !in_names)
        coord::logger("agent.dynamic_entries")
            .warn("update committed, but not in this agent's view yet");
    co_return Result<void>();
}

coord::Task<Result<void>> DynamicEntries::sync() {
    co_return co_await client_.sync(std::string(dynamic_root));
}

coord::Task<Result<bool>>
expire_dynamic(coord::Client& client, std::string path, deadlines::Judge is_over) {
    const auto expire = path.starts_with(dynamic_root) ? expire_name : expire_instance;
    bool is_done = false;
    const auto edit = [&](std::optional<std::string>& content, const coord::Stat& stat) {
        is_done = content && expire(content, is_over);
        // Other clients may have children there: then the znode stays, without content.
        if (is_done && !content && stat.num_children > 0) content.emplace();
    };
    const auto failed = co_await coord::update_znode(client, path, edit);
    if (failed) co_return Result<bool>(boost::system::in_place_error, failed);
    if (is_done && expire == expire_instance)
        co_await coord::remove_if_unused(client, std::string(coord::parent_path(path)));
    co_return is_done;
}

}  // namespace agent::dns_updates
