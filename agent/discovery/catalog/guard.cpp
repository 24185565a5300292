#include "agent/discovery/catalog/guard.hpp"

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
constexpr std::size_t probes_max = 256;  // at the same time

bool is_in_service(const InstanceView& instance) {
    return instance.health != Health::critical && !instance.maintenance && !instance.draining;
}

using Place = std::pair<std::string_view, std::uint16_t>;

Place place_of(const InstanceView& instance) {
    return {instance.address(), instance.record.port()};
}

}  // namespace

std::vector<InstanceView> Guard::apply(const std::string& service,
                                       const Instances& living,
                                       const Instances& before,
                                       std::vector<InstanceView> lost,
                                       TimePoint now) {
    std::erase_if(lost, [](const auto& instance) {
        return !is_in_service(instance) || instance.record.port() == 0;
    });
    const bool is_new = !lost.empty() && config_.hold_max.count() > 0;
    if (!is_new && !services_.contains(service)) return {};
    auto& losses = services_[service];
    for (auto& instance : lost) {
        std::string znode(instance.record.znode());
        losses.insert_or_assign(std::move(znode), Loss{std::move(instance), now, now});
    }
    const Instances none;  // New losses are compared with all.
    forget_returned(losses, living.changes_since(is_new ? none : before));
    const auto left = is_new ? std::count_if(living.begin(), living.end(), is_in_service) : 0;
    const auto why = is_new ? judge(losses, static_cast<std::size_t>(left), now) : Hold::none;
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
        if (loss.instance.hold != Hold::none || now - loss.since >= window) continue;
        loss.instance.hold = why;
        loss.next_probe = now;
        loss.is_held = loss.since == now;
        if (loss.is_held) held_.add(1);
    }
}

void Guard::release(std::string_view node) {
    for (auto& [service, losses] : services_) {
        std::erase_if(losses, [&, &name = service](const auto& entry) {
            const bool is_there = entry.second.instance.record.node() == node;
            if (is_there) let_go(name, entry.second, released_);
            return is_there;
        });
    }
}

void Guard::forget(const std::string& service) {
    const auto losses = services_.extract(service);
    changed_.erase(service);
    if (losses.empty()) return;
    for (const auto& [znode, loss] : losses.mapped())
        if (loss.is_held) held_.add(-1);
}

std::vector<Guard::Probe> Guard::take_due(TimePoint now) {
    std::vector<Probe> due;
    for (auto& [service, losses] : services_) {
        std::erase_if(losses, [&, &name = service](const auto& entry) {
            const auto& loss = entry.second;
            const bool is_watched = loss.instance.hold != Hold::none;
            if (now - loss.since < (is_watched ? config_.hold_max : window)) return false;
            let_go(name, loss, expired_);
            return true;
        });
        for (auto& [znode, loss] : losses) {
            if (loss.instance.hold == Hold::none || loss.is_probed || loss.next_probe > now)
                continue;
            if (probes_ == probes_max) break;
            ++probes_;
            loss.is_probed = true;
            loss.next_probe = now + probe_again_after;
            const auto [host, port] = place_of(loss.instance);
            due.push_back({service, znode, {std::string(host), port}});
        }
    }
    std::erase_if(services_, [](const auto& entry) { return entry.second.empty(); });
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
        losses->second.erase(found);
        return;
    }
    loss.failures = 0;
    loss.next_probe = now + confirm_after;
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
