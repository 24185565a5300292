#include "modules/containers/followed_containers.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/model/shell_word.hpp"
#include "agent/base/model/tag_check.hpp"
#include "agent/base/model/unit_transition.hpp"
#include "agent/discovery/checks/reach.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "modules/containers/container.hpp"
#include "modules/containers/declaration.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::containers {
namespace {

constexpr int silences_max = 3;          // of a held service
constexpr std::int64_t signalled = 128;  // plus the signal: the exit code of a killed process

// Docker also sets its flag if only a child was killed, and Podman never clears it.
bool has_run_out_of_memory(const Container& container) {
    return container.is_oom_killed && container.exit_code == signalled + SIGKILL &&
           container.told_to_stop_ms == 0;
}

// Empty if its last run ended as somebody wanted.
std::string find_crash(const Container& container) {
    if (has_run_out_of_memory(container)) return "killed: out of memory";
    const auto code = container.exit_code;
    const bool is_orderly =
        code == 0 || code == signalled + SIGTERM || code == signalled + container.stop_signal;
    return is_orderly || container.told_to_stop_ms != 0 ? "" : fmt::format("exit code {}", code);
}

CheckStatus out_because(std::string why, const std::string& detail = {}) {
    if (!detail.empty()) why += ": " + detail;
    return {Health::critical, std::move(why)};
}

bool can_be_probed(const ServiceDefinition& service) {
    return service.port != 0 && std::ranges::find(service.tags, "udp") == service.tags.end() &&
           sources::find_label(service.meta, "check-listener") != "false";
}

}  // namespace

void FollowedContainers::restore(const ServiceDefinition& service, const CheckStatus& status) {
    auto& offer = offers_[service.id];
    offer.service = service;
    offer.of_container = status;
    offer.is_registered = true;
    offer.ordered = status;
}

void FollowedContainers::take(const ContainerNews& news, std::int64_t now_ms, SteadyTime now) {
    const Now at{std::chrono::floor<std::chrono::milliseconds>(now), now_ms};
    const bool was_away = !std::exchange(engine_fault_, news.fault).empty();
    engine_refusal_ = news.refusal;
    const bool is_complete = news.is_whole && news.fault.empty();
    if (is_complete) remove_all_but(news.changed, now);
    for (const auto& id : news.gone) remove(id);
    for (const auto& container : news.changed) put(container, at);
    for (const auto& id : std::exchange(unsettled_, {}))
        if (containers_.contains(id)) review(containers_.at(id), at);
    end_holds(now);
    if (!is_complete && was_away == !news.fault.empty()) return;

    std::vector<std::string> unclaimed;
    for (auto& [id, offer] : offers_) {
        if (was_away && offer.port == PortState::closed) offer.port = PortState::untried;
        if (is_complete && offer.owner.empty() && !held_.contains(id))
            unclaimed.push_back(id);
        else
            refresh(offer);
    }
    for (const auto& id : unclaimed) withdraw(id, {});
}

void FollowedContainers::remove_all_but(const std::vector<Container>& containers, SteadyTime now) {
    std::set<std::string> gone;
    for (const auto& [id, followed] : containers_) gone.insert(id);
    std::set<std::string> listed;  // services
    for (const auto& container : containers) {
        gone.erase(container.id);
        if (const auto known = containers_.find(container.id); known != containers_.end())
            listed.insert(known->second.ids.begin(), known->second.ids.end());
        sources::LeftOut ignored;
        const auto declared = read_declaration(container, rules_, ignored);
        if (!declared.value) continue;
        for (const auto& service : declared.value->services) listed.insert(service.id);
    }
    hold_missing(listed, now);
    for (const auto& id : gone) remove(id);
}

void FollowedContainers::hold_missing(const std::set<std::string>& listed, SteadyTime now) {
    const auto is_missing = [&](const auto& one) {
        return !listed.contains(one.first) && !held_.contains(one.first);
    };
    const auto missing = static_cast<std::size_t>(std::ranges::count_if(offers_, is_missing));
    if (!guard_.doubts(missing, offers_.size() - held_.size())) return;
    for (auto& one : offers_) {
        auto& [id, offer] = one;
        const bool serves = offer.ordered && offer.ordered->health == Health::passing;
        if (!is_missing(one) || !serves || !can_be_probed(offer.service)) continue;
        if (const auto owner = containers_.find(std::exchange(offer.owner, {}));
            owner != containers_.end())
            owner->second.ids.erase(id);
        if (std::erase_if(offer.service.tags, is_role) > 0) offer.is_registered = false;
        offer.held_until = now + guard_.hold_max;
        offer.probe = 0;  // The next one begins at once.
        held_.insert(id);
    }
}

void FollowedContainers::end_holds(SteadyTime now) {
    std::erase_if(held_, [this](const auto& id) { return !offers_.at(id).owner.empty(); });
    if (held_.empty()) return;
    std::set<std::pair<std::string, std::uint16_t>> taken;
    for (const auto& [id, offer] : offers_)
        if (!held_.contains(id)) taken.emplace(offer.service.address, offer.service.port);
    for (const auto& id : std::set(held_)) {
        const auto& offer = offers_.at(id);
        if (now >= offer.held_until || taken.contains({offer.service.address, offer.service.port}))
            withdraw(id, "its engine no longer lists its container");
    }
}

void FollowedContainers::put(const Container& container, Now now) {
    const auto [found, is_new] = containers_.try_emplace(container.id);
    auto& followed = found->second;
    const auto& before = is_new ? container : followed.container;
    const auto restarts = container.restart_count - (is_new ? 0 : before.restart_count);
    const bool was_short = container.finished_ms - before.started_ms < stable_after_ms;
    if (restarts != 0)
        followed.short_runs = restarts > 0 && was_short ? followed.short_runs + restarts : 0;
    followed.container = container;
    review(followed, now);
}

void FollowedContainers::remove(const std::string& id) {
    const auto gone = containers_.extract(id);
    if (!gone) return;
    const auto& container = gone.mapped().container;
    const auto crash = container.status == "running" ? "" : find_crash(container);
    for (const auto& service : gone.mapped().ids)
        withdraw(service, crash.empty() ? "" : "its container ended: " + crash);
    faults_.erase(id);
}

// Returns nothing if the container should not be registered.
std::optional<CheckStatus> FollowedContainers::judge(Followed& followed, Now now) {
    const auto& container = followed.container;
    followed.ages.forget_unused();
    const auto lasts = [&](std::int64_t since_ms, std::int64_t span_ms) {
        const bool does = since_ms != 0 && followed.ages.note(since_ms, now).count() < span_ms;
        if (does) unsettled_.insert(container.id);
        return does;
    };
    const bool loops = followed.short_runs >= 2;
    const auto crash = find_crash(container);
    auto restarts = out_because(loops ? "restarts in a loop" : "restarts", crash);
    if (container.status == "restarting") return restarts;
    if (container.status == "stopping") return out_because(stopping_output);
    if (container.status == "paused") return out_because("paused");
    if (container.status != "running") {
        // Podman has no state for a container that it is about to restart.
        const bool may_restart = container.has_restart_policy && !crash.empty();
        if (may_restart && lasts(container.finished_ms, restarts_within_ms)) return restarts;
        if (has_run_out_of_memory(container)) return out_because(crash);
        return std::nullopt;
    }
    if (lasts(container.told_to_stop_ms, stops_within_ms)) return out_because(stopping_output);
    if (loops && lasts(container.started_ms, stable_after_ms)) return restarts;
    // Podman still lists the published ports of a container that has left its last network.
    if (container.network_mode == "bridge" && container.addresses.empty())
        return out_because("it is connected to no network");
    if (container.health == "unhealthy") return out_because("unhealthy", container.health_output);
    // Podman also has "reset" after a pause.
    if (!container.health.empty() && container.health != "healthy")
        return out_because(starting_output, "its health check has not passed yet");
    return CheckStatus{Health::passing, {}};
}

void FollowedContainers::review(Followed& followed, Now now) {
    const auto& container = followed.container;
    const auto status = judge(followed, now);
    sources::LeftOut left_out;
    auto declared = read_declaration(container, rules_, left_out);
    if (!status || !declared.value) declared.value.emplace();
    auto former = std::exchange(followed.ids, {});
    const auto& check_faults = declared.value->check_faults;
    for (auto& service : declared.value->services) {
        if (!claim(container, service.id)) {
            declared.error = "another container has the id " + service.id;
            unsettled_.insert(container.id);
            continue;
        }
        former.erase(service.id);
        followed.ids.insert(service.id);
        auto& offer = offers_[service.id];
        // An engine forgets the address and the ports of a container that does not run.
        const bool keeps = offer.owner == container.id && container.status != "running";
        const bool is_changed = !keeps && offer.service != service;
        if (is_changed || offer.started_ms != container.started_ms) {
            offer.port = PortState::untried;
            offer.has_listened = false;
            offer.probe = 0;
        }
        if (is_changed) offer.service = std::move(service);
        offer.is_registered =
            offer.is_registered && !is_changed && offer.started_ms == container.started_ms;
        offer.owner = container.id;
        offer.started_ms = container.started_ms;
        const auto fault = check_faults.find(offer.service.id);
        const bool lacks_check = fault != check_faults.end() && status->health == Health::passing;
        offer.of_container = lacks_check ? out_because(fault->second) : *status;
        aim(offer, container);
        refresh(offer);
    }
    const auto crash = status ? "" : find_crash(container);
    for (const auto& id : former)
        withdraw(id, crash.empty() ? "" : "its container ended: " + crash);
    faults_.erase(container.id);
    if (status && (!declared.error.empty() || !followed.ids.empty()))
        note_faults(container, declared.error, left_out);
}

void FollowedContainers::note_faults(const Container& container,
                                     const std::string& refusal,
                                     const sources::LeftOut& left_out) {
    if (refusal.empty() && left_out.empty()) return;
    auto& problem = faults_[container.id];
    problem = {.name = "container_refused",
               .text = "container " + container.name + " is not registered: " + refusal,
               .about = container.name,
               .next_here = engine_command() + " inspect " + shell_word(container.name)};
    if (!refusal.empty()) return;
    problem.name = "container_left_out";
    problem.text = "container " + container.name +
                   " is registered, but not with all labels: " + left_out.text();
    problem.severity = left_out.severity();
}

// The addresses of a rootless engine's containers may be those of others on the host.
void FollowedContainers::aim(Offer& offer, const Container& container) const {
    const auto port = std::ranges::find_if(container.ports, [&](const auto& one) {
        return !one.is_udp && one.host_port == offer.service.port;
    });
    offer.may_be_proxied = !rules_.config.uses_own_address && port != container.ports.end();
    std::vector<net::HostPort> inside;
    if (offer.may_be_proxied && !rules_.config.socket.starts_with("/run/user/")) {
        for (const auto& [network, address] : container.addresses)
            inside.push_back({address, port->number});
    }
    if (std::exchange(offer.inside, inside) != inside) offer.probe = 0;
}

// A container that runs takes the id from one that does not.
bool FollowedContainers::claim(const Container& container, const std::string& id) {
    const auto offer = offers_.find(id);
    if (offer == offers_.end() || offer->second.owner == container.id) return true;
    const auto owner = containers_.find(offer->second.owner);
    if (owner == containers_.end()) return true;
    if (owner->second.container.status == "running" || container.status != "running") return false;
    owner->second.ids.erase(id);
    return true;
}

void FollowedContainers::withdraw(const std::string& id, std::string failure) {
    const auto gone = offers_.extract(id);
    held_.erase(id);
    if (gone && gone.mapped().ordered)
        orders_.services.push_back({.id = id, .failure = std::move(failure)});
}

void FollowedContainers::refresh(Offer& offer) {
    const auto& service = offer.service;
    auto status = offer.of_container;
    const bool is_away = !engine_fault_.empty();
    const bool depends_on_port = status.health == Health::passing && can_be_probed(service);
    if (!depends_on_port) {
        offer.probe = 0;
    } else if (offer.probe == 0) {
        offer.probe = ++probes_;
        orders_.probes.push_back({service.id,
                                  offer.probe,
                                  checks::published_at(service, rules_.node_address),
                                  offer.may_be_proxied,
                                  offer.inside});
    }
    if (depends_on_port && offer.port == PortState::untried) return;
    const auto* const stage = offer.has_listened ? "it has stopped listening" : starting_output;
    if (depends_on_port && offer.port == PortState::closed)
        status = out_because(is_away ? "its engine is unreachable" : stage,
                             fmt::format("port {} accepts no connection", service.port));
    if (offer.is_registered && offer.ordered == status) return;
    offer.ordered = status;
    orders_.services.push_back({.id = service.id, .status = std::move(status)});
    if (!std::exchange(offer.is_registered, true)) orders_.services.back().definition = service;
}

bool FollowedContainers::wants(const PortProbe& probe) const {
    const auto offer = offers_.find(probe.id);
    return offer != offers_.end() && offer->second.probe == probe.number;
}

bool FollowedContainers::take(const PortProbe& probe, PortState found) {
    if (!wants(probe)) return false;
    const auto offer = offers_.find(probe.id);
    auto& silences = offer->second.silences;
    silences = found == PortState::unclear ? silences + 1 : 0;
    if (held_.contains(probe.id) && (found == PortState::closed || silences >= silences_max)) {
        withdraw(probe.id, {});
        return false;
    }
    auto& port = offer->second.port;
    // Silence changes nothing that a reply has shown. But while the engine is away, it may be all
    // that tells of the container's end.
    const bool is_away = !engine_fault_.empty();
    if (found != PortState::unclear || (port == PortState::untried && !is_away))
        port = found;
    else if (is_away && port != PortState::unclear)
        port = PortState::closed;
    if (found == PortState::open) offer->second.has_listened = true;
    refresh(offer->second);
    return offer->second.probe == probe.number;
}

void FollowedContainers::order_again(const std::function<bool(const std::string&)>& is_missing) {
    for (auto& [id, offer] : offers_) {
        if (offer.owner.empty() || !offer.is_registered || !is_missing(id)) continue;
        offer.is_registered = false;
        refresh(offer);
    }
}

std::string FollowedContainers::engine_command() const {
    return rules_.config.socket.find("podman") == std::string::npos ? "docker" : "podman";
}

Problems FollowedContainers::problems() const {
    Problems all;
    if (!engine_fault_.empty())
        all.push_back(
            {.name = "container_engine_away",
             .text = "its containers are not followed: " + engine_fault_,
             .next_here = "systemctl status " + engine_command() + ".socket roster-host"});
    if (!held_.empty())
        all.push_back(
            {.name = "source_shrunk",
             .text = "its engine suddenly lists far fewer containers. The missing ones, such as " +
                     *held_.begin() + ", stay in the answers while they accept connections",
             .about = "containers",
             .next_here = engine_command() + " ps"});
    if (!engine_refusal_.empty())
        all.push_back({.name = "container_unreadable",
                       .text = "its engine cannot inspect " + engine_refusal_,
                       .next_here = engine_command() + " ps"});
    Problems refusals;
    for (const auto& [id, problem] : faults_) refusals.push_back(problem);
    sources::add_first_problems(all, std::move(refusals), "containers");
    return all;
}

}  // namespace agent::containers
