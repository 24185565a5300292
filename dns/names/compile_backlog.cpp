#include "dns/names/compile_backlog.hpp"

#include "agent/discovery/catalog/abroad.hpp"

#include <utility>

namespace dns {
namespace {

// The changed instances of other sites. `before` and `after` may be null.
std::size_t count_changed_remote(const agent::catalog::ServiceView* before,
                                 const agent::catalog::ServiceView* after) {
    if (after == nullptr || !after->abroad) return 0;
    std::size_t count = 0;
    for (const auto& part : after->abroad->parts) {
        const auto* const was =
            before != nullptr && before->abroad ? before->abroad->find(part.site) : nullptr;
        count += was == nullptr ? part.instances.size()
                                : part.instances.changes_since(was->instances).size();
    }
    return count;
}

}  // namespace

std::size_t
CompileBacklog::work_of(const coord::Change<agent::catalog::ServiceView>& service) const {
    const bool is_waiting = service.after && services_.contains(service.after->name);
    const bool is_whole = compiles_whole_ || !service.before || !service.after || is_waiting;
    return 1 +
           count_changed_remote(is_waiting ? nullptr : service.before.get(), service.after.get()) +
           (is_whole ? service.either().instances.size()
                     : agent::catalog::changed_instances(service).size());
}

std::shared_ptr<const CompileBacklog::Publication>
CompileBacklog::take(std::shared_ptr<const Publication> publication) {
    std::size_t work = 0;
    for (const auto& service : publication->services) work += work_of(service);
    if (is_empty() && work <= slice_) {
        is_synced_ = publication->synced;
        is_connected_ = publication->connected;
        return publication;
    }

    auto slice = newest_ = without_changes(*publication);
    for (const auto& node : publication->nodes) {
        const auto& name = node.either().record.name;
        removed_nodes_.erase(name);
        if (node.after)
            slice.nodes.push_back(node);
        else
            removed_nodes_.emplace(name, node);
    }
    work = 0;
    for (const auto& service : publication->services) {
        const auto& name = service.either().name;
        const auto its_work = work_of(service);
        services_.erase(name);
        if (work < slice_)
            slice.services.push_back(service);
        else
            services_.emplace(name, service);
        work += its_work;
    }
    return finish(std::move(slice));
}

std::shared_ptr<const CompileBacklog::Publication> CompileBacklog::next() {
    auto slice = newest_;
    for (std::size_t work = 0; work < slice_ && !is_empty();) {
        auto service = services_.upper_bound(last_service_);
        if (service == services_.end()) service = services_.begin();
        last_service_ = service->first;
        work += work_of(service->second);
        slice.services.push_back(std::move(service->second));
        services_.erase(service);
    }
    return finish(std::move(slice));
}

std::shared_ptr<const CompileBacklog::Publication> CompileBacklog::finish(Publication slice) {
    if (is_empty()) {
        for (auto& [name, node] : std::exchange(removed_nodes_, {}))
            slice.nodes.push_back(std::move(node));
    }
    slice.synced = is_synced_ = slice.synced && (is_synced_ || is_empty());
    slice.connected = is_connected_ = slice.connected && (is_connected_ || is_empty());
    slice.exact = slice.exact && is_empty();
    return std::make_shared<const Publication>(std::move(slice));
}

}  // namespace dns
