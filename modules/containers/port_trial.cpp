#include "modules/containers/port_trial.hpp"

#include "agent/base/host/prober.hpp"
#include "agent/base/net/connect.hpp"
#include "agent/base/net/endpoint.hpp"
#include "coord/base/async.hpp"
#include "modules/containers/followed_containers.hpp"

#include <chrono>
#include <functional>
#include <utility>

namespace agent::containers {
namespace {

constexpr std::chrono::milliseconds trial_patience{1'000};
// A new link may have no carrier yet. Linux repeats ARP each second, and gives up after three.
constexpr std::chrono::milliseconds next_door_patience{3'500};

coord::Task<PortTrial> approach(host::Prober* prober, net::HostPort at, host::Approach how) {
    const bool is_next_door = how == host::Approach::knock_next_door;
    host::PortTest test{
        std::move(at), is_next_door ? next_door_patience : trial_patience, how, net::Reach::all};
    const auto found = co_await prober->test(std::move(test));
    if (found.answer == host::PortAnswer::refused) co_return PortTrial{PortState::closed};
    if (found.answer != host::PortAnswer::open) co_return PortTrial{PortState::unclear};
    co_return PortTrial{found.was_closed ? PortState::closed : PortState::open,
                        how == host::Approach::stay,
                        found.has_greeted};
}

}  // namespace

coord::Task<PortTrial>
try_container_port(host::Prober* prober, PortProbe probe, std::function<bool()> is_wanted) {
    // A container with several networks may listen in only one.
    auto inside = probe.inside.empty() ? PortState::unclear : PortState::closed;
    for (const auto& at : probe.inside) {
        if (!is_wanted()) co_return PortTrial();
        const auto found = co_await approach(prober, at, host::Approach::knock_next_door);
        if (found.state != PortState::closed) inside = found.state;
        if (found.state == PortState::open) break;
    }
    if (inside == PortState::closed || !is_wanted()) co_return PortTrial{inside};
    const bool stays =
        probe.may_be_proxied && inside == PortState::unclear && net::is_ip_address(probe.at.host);
    const auto how = stays ? host::Approach::stay : host::Approach::knock;
    auto outside = co_await approach(prober, probe.at, how);
    if (outside.state == PortState::unclear) outside.state = inside;
    co_return outside;
}

}  // namespace agent::containers
