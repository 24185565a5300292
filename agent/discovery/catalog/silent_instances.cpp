// Tested by: tests/system/silent_hosts_test.py
#include "agent/discovery/catalog/silent_instances.hpp"

#include "agent/discovery/catalog/abroad.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace agent::catalog {
namespace {

bool are_many(const SilentHosts& silent, const Instances& all) {
    const auto count_healthy = [](const auto& some) {
        return static_cast<std::size_t>(std::ranges::count_if(some, &InstanceView::is_healthy));
    };
    std::size_t hosts = 0;
    std::size_t instances = 0;
    for (const auto& name : silent.names) {
        const auto there = count_healthy(all.on_node(name));
        instances += there;
        if (there > 0) ++hosts;
    }
    return hosts > 1 && silent.guard.doubts(instances, count_healthy(all));
}

}  // namespace

Instances SilentHosts::mark(Instances now, const Instances& before, std::int64_t now_ms) const {
    if (names.empty()) return now;
    const bool takes_more = !are_many(*this, now);
    std::vector<const InstanceView*> goes;
    std::vector<InstanceView> comes;
    for (const auto& name : names) {
        const auto earlier = before.on_node(name);
        const auto marked = std::ranges::find_if(earlier, &InstanceView::is_silent);
        if (marked == earlier.end() && !takes_more) continue;
        for (const auto& instance : now.on_node(name)) {
            if (instance.is_silent() || instance.record.external()) continue;
            goes.push_back(&instance);
            auto& changed = comes.emplace_back(instance);
            changed.set(Reason::silent);
            if (changed.is_healthy())
                changed.since_ms = marked == earlier.end() ? now_ms : marked->since_ms;
        }
    }
    return goes.empty() ? now : now.changed(goes, std::move(comes));
}

void SilentHosts::mark(SavedCatalog& excerpt, std::int64_t now_ms) const {
    if (names.empty()) return;
    const auto mark_view = [&](std::shared_ptr<const ServiceView>& view) {
        auto marked = std::make_shared<ServiceView>(*view);
        marked->instances = mark(view->instances, {}, now_ms);
        view = std::move(marked);
    };
    std::ranges::for_each(excerpt.services, mark_view);
    for (auto& whole : excerpt.remote) {
        auto abroad = *whole->abroad;
        if (abroad.here) mark_view(abroad.here);
        whole = make_whole(whole->name, std::move(abroad), whole->index);
    }
}

}  // namespace agent::catalog
