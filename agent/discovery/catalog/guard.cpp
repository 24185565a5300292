#include "agent/discovery/catalog/guard.hpp"

#include "agent/base/model/tag_check.hpp"
#include "coord/base/log.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace agent::catalog {
namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

constexpr auto window = 60s;          // losses within it count together
constexpr std::size_t hosts_min = 2;  // losing a single host is normal
// Three failures take 5 s, even if each lasts for the whole timeout.
constexpr unsigned failures_max = 3;
constexpr auto probe_again_after = 1750ms;
constexpr auto confirm_after = 10s;
constexpr auto confirm_after_each = 2ms;  // held instance, so that the last ones get their probes
constexpr std::size_t probes_max = 256;   // at the same time
constexpr auto agent_registers_within = 10s;

using Place = std::pair<std::string_view, std::uint16_t>;

Place place_of(const InstanceView& instance) {
    return {instance.address(), instance.record.port()};
}

}  // namespace

InstanceView as_missing(InstanceView instance) {
    instance.set_hold(Hold::missing);
    if (std::ranges::none_of(instance.record.tags(), is_role)) return instance;
    auto record = instance.record.unpack();
    std::erase_if(record.service.tags, is_role);
    instance.replace(record);
    return instance;
}

std::vector<InstanceView> Guard::apply(const std::string& service,
                                       const Instances& living,
                                       const Instances& before,
                                       std::vector<InstanceView> lost,
                                       TimePoint now) {
    std::erase_if(lost, [](const auto& instance) {
        return !instance.is_healthy() || instance.record.port() == 0;
    });
    if (config_.hold_max.count() == 0) lost.clear();
    if (lost.empty() && !services_.contains(service)) return {};
    const bool has_lost = !std::ranges::all_of(lost, &InstanceView::is_held);
    auto& losses = services_[service];
    for (auto& instance : lost) {
        std::string znode(instance.record.znode());
        if (instance.hold() == Hold::missing)
            hold(service, std::move(instance), now);
        else
            losses.insert_or_assign(std::move(znode), Loss{std::move(instance), now, now});
    }
    const Instances none;  // New losses are compared with all.
    forget_returned(losses, living.changes_since(lost.empty() ? before : none));
    const auto left = has_lost ? std::ranges::count_if(living, &InstanceView::is_healthy) : 0;
    const auto why = has_lost ? judge(losses, static_cast<std::size_t>(left), now) : Hold::none;
    if (why != Hold::none) hold(losses, why, now);

    std::vector<InstanceView> held;
    for (const auto& [znode, loss] : losses)
        if (loss.is_held) held.push_back(loss.instance);
    if (why != Hold::none)
        coord::logger("agent.guard")
            .warn("instances held though their hosts are lost service={} held={} left={}",
                  escape_component(service),
                  held.size(),
                  left);
    if (losses.empty()) services_.erase(service);
    return held;
}

// Forgets instances that are registered again, or whose address and port another instance has now.
void Guard::forget_returned(Losses& losses, const std::vector<Instances::Change>& changes) {
    std::set<Place> places;
    for (const auto& [znode, loss] : losses) places.insert(place_of(loss.instance));
    std::set<std::string_view> returned;
    std::set<Place> taken;
    for (const auto& [before, after] : changes) {
        if (after == nullptr) continue;
        if (losses.contains(after->record.znode())) returned.insert(after->record.znode());
        if (places.contains(place_of(*after))) taken.insert(place_of(*after));
    }
    std::erase_if(losses, [&](const auto& entry) {
        const auto& [znode, loss] = entry;
        const bool is_over = returned.contains(znode) || taken.contains(place_of(loss.instance));
        if (is_over && loss.is_held) held_.add(-1);
        return is_over;
    });
}

// Whether the service has lost too much within the window.
Hold Guard::judge(const Losses& losses, std::size_t living, TimePoint now) const {
    if (living == 0) return Hold::last;
    std::size_t recent = 0;
    std::set<std::string_view> hosts;
    for (const auto& [znode, loss] : losses) {
        if (now - loss.since >= window) continue;
        ++recent;
        hosts.insert(loss.instance.record.node());
    }
    const bool is_large = recent * 100 > config_.share_percent * (recent + living);
    return is_large && hosts.size() >= hosts_min ? Hold::many : Hold::none;
}

// Instances that vanished seconds before the others are already out of the answers. They come back
// after their first successful connection.
void Guard::hold(Losses& losses, Hold why, TimePoint now) {
    for (auto& [znode, loss] : losses) {
        if (loss.instance.is_held() || now - loss.since >= window) continue;
        loss.instance.set_hold(why);
        loss.next_probe = now;
        loss.is_held = loss.since == now;
        if (loss.is_held) held_.add(1);
    }
}

void Guard::hold(const std::string& service,
                 InstanceView instance,
                 TimePoint now,
                 bool awaits_probe) {
    std::string znode(instance.record.znode());
    instance.set_hold(Hold::missing);
    places_.emplace(service, instance.address(), instance.record.port(), znode);
    Loss loss{.instance = std::move(instance), .since = now, .next_probe = now};
    auto& known = services_[service].try_emplace(std::move(znode), loss).first->second;
    known.instance = std::move(loss.instance);
    if (!awaits_probe && !std::exchange(known.is_held, true)) held_.add(1);
}

const Guard::Loss* Guard::find_loss(std::string_view service, std::string_view znode) const {
    const auto losses = services_.find(service);
    if (losses == services_.end()) return nullptr;
    const auto found = losses->second.find(znode);
    return found == losses->second.end() ? nullptr : &found->second;
}

const InstanceView* Guard::find(std::string_view service, std::string_view znode) const {
    const auto* const loss = find_loss(service, znode);
    return loss != nullptr && loss->is_held ? &loss->instance : nullptr;
}

bool Guard::has(std::string_view service, std::string_view znode) const {
    return find_loss(service, znode) != nullptr;
}

std::string Guard::first_service() const {
    for (const auto& [service, losses] : services_)
        if (std::ranges::any_of(losses, [](const auto& one) { return one.second.is_held; }))
            return service;
    return {};
}

void Guard::release(std::string_view node) {
    release_if([node](const InstanceView& instance) { return instance.record.node() == node; });
}

void Guard::release_replaced(const std::string& service,
                             std::string_view znode,
                             const net::HostPort& place) {
    const auto losses = services_.find(service);
    if (losses == services_.end()) return;
    const auto release_one = [&](std::string_view name) {
        const auto found = losses->second.find(name);
        if (found == losses->second.end()) return;
        let_go(service, found->second, released_);
        losses->second.erase(found);
    };
    release_one(znode);
    for (auto at = places_.lower_bound({service, place.host, place.port, ""}); at != places_.end();
         at = places_.erase(at)) {
        const auto& [name, host, port, held] = *at;
        if (name != service || host != place.host || port != place.port) break;
        release_one(held);
    }
}

void Guard::release_if(const Test& is_released) {
    for (const auto& [service, losses] : services_) release_if(service, is_released);
}

void Guard::release_if(const std::string& service, const Test& is_released) {
    const auto losses = services_.find(service);
    if (losses == services_.end()) return;
    std::erase_if(losses->second, [&](const auto& entry) {
        const bool goes = is_released(entry.second.instance);
        if (goes) let_go(service, entry.second, released_);
        return goes;
    });
}

void Guard::forget(const std::string& service) {
    const auto losses = services_.extract(service);
    changed_.erase(service);
    if (losses.empty()) return;
    for (const auto& [znode, loss] : losses.mapped())
        if (loss.is_held) held_.add(-1);
}

bool Guard::has_ended(const std::string& service, Loss& loss, bool is_agent_back, TimePoint now) {
    loss.agent_back_since =
        is_agent_back ? std::optional(loss.agent_back_since.value_or(now)) : std::nullopt;
    const bool is_watched = loss.instance.is_held();
    const bool is_old = now - loss.since >= (is_watched ? config_.hold_max : window);
    if (!is_old && now - loss.agent_back_since.value_or(now) < agent_registers_within) return false;
    let_go(service, loss, is_old ? expired_ : released_);
    return true;
}

std::vector<Guard::Probe> Guard::take_due(TimePoint now, const Test& is_agent_back) {
    std::vector<Probe> due;
    for (auto& [service, losses] : services_) {
        for (auto at = losses.begin(); at != losses.end();) {
            const bool is_back = is_agent_back && is_agent_back(at->second.instance);
            at = has_ended(service, at->second, is_back, now) ? losses.erase(at) : std::next(at);
        }
        for (auto& [znode, loss] : losses) {
            if (!loss.instance.is_held() || loss.is_probed || loss.next_probe > now) continue;
            if (probes_ == probes_max) break;
            ++probes_;
            loss.is_probed = true;
            loss.next_probe = now + probe_again_after;
            const auto [host, port] = place_of(loss.instance);
            due.push_back({service, znode, {std::string(host), port}});
        }
    }
    std::erase_if(services_, [](const auto& entry) { return entry.second.empty(); });
    std::erase_if(places_,
                  [this](const auto& one) { return !has(std::get<0>(one), std::get<3>(one)); });
    return due;
}

void Guard::report(const Probe& probe, bool is_connected, TimePoint now) {
    --probes_;
    const auto losses = services_.find(probe.service);
    if (losses == services_.end()) return;
    const auto found = losses->second.find(probe.znode);
    if (found == losses->second.end()) return;
    auto& loss = found->second;
    loss.is_probed = false;
    if (!is_connected) {
        if (++loss.failures < failures_max) return;
        let_go(probe.service, loss, dead_);
        if (loss.instance.hold() == Hold::missing) changed_.insert(probe.service);
        losses->second.erase(found);
        return;
    }
    loss.failures = 0;
    loss.next_probe =
        now + std::max<TimePoint::duration>(confirm_after, count() * confirm_after_each);
    if (loss.instance.is_silent()) changed_.insert(probe.service);
    loss.instance.set(Reason::silent, false);
    if (std::exchange(loss.is_held, true)) return;
    held_.add(1);
    changed_.insert(probe.service);
}

void Guard::let_go(const std::string& service, const Loss& loss, coord::Counter& why) {
    if (!loss.is_held) return;
    held_.add(-1);
    why.add();
    changed_.insert(service);
}

}  // namespace agent::catalog
