// Tested by: tests/system/reach_test.py

#include "agent/discovery/checks/reach_watch.hpp"

#include "agent/base/model/tag_check.hpp"
#include "agent/base/net/target.hpp"
#include "coord/base/backoff.hpp"
#include "coord/base/log.hpp"
#include "coord/base/tick.hpp"

#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace agent::checks {
namespace {

constexpr std::chrono::milliseconds reach_every{2'000};
constexpr std::chrono::milliseconds reach_soon{25};  // also the age of a list of sockets at most
constexpr std::chrono::milliseconds listeners_pause{100};  // twice that if the list is long
constexpr std::chrono::seconds refused_for{3};
constexpr std::size_t reach_probes_max = 64;   // at the same time
constexpr std::size_t reach_problems_max = 4;  // of each kind

bool is_listening(const registry::SeenPort& seen) { return seen.was_open && seen.closed_ms == 0; }

// A reload leaves no line.
void log_port(const std::string& id,
              const registry::SeenPort& before,
              const registry::SeenPort& now) {
    const auto is_closed = [](const auto& seen) {
        return seen.closed_ms != 0 && !seen.has_just_closed;
    };
    if (now.has_expired && !before.has_expired)
        coord::logger("agent.checks")
            .info("deregistered: ephemeral, and nothing listens service={}", id);
    else if (is_closed(now) != is_closed(before))
        coord::logger("agent.checks")
            .info("port {} service={}", is_closed(now) ? "closed" : "open again", id);
}

}  // namespace

ReachWatch::ReachWatch(boost::asio::io_context& io,
                       registry::Registrar& registrar,
                       CheckRunner& runner,
                       ReachWatchOptions options)
    : io_(io),
      registrar_(registrar),
      runner_(runner),
      options_(std::move(options)),
      is_on_loopback_(net::is_loopback_host(registrar.node().address)) {}

void ReachWatch::start() {
    registrar_.on_registered([this](const auto& id) {
        unexamined_.insert(id);
        if (probers_ == 0) looking_.wake_after(4 * reach_soon);
        if (options_.watches_listeners) unreviewed_.insert(id);
        watching_.wake();
    });
    if (options_.watches_listeners) watching_.start_asleep();
    looking_.start();
    started_ = std::chrono::steady_clock::now();
    for (const auto& [id, service] : registrar_.services())
        if (registrar_.has_booted() && service.seen_port.was_open) from_earlier_boot_.insert(id);
    // Before the registrar writes: a program may have died while no agent ran.
    network();
    watch_listeners();
    if (!options_.watches_listeners)
        for (const auto& [id, service] : registrar_.services()) registrar_.set_seen_port(id, {});
    for (const auto& id : std::set(from_earlier_boot_)) {
        const auto service = registrar_.services().get(id);
        if (service && is_listening(service->seen_port)) follow_first_start(id);
    }
}

void ReachWatch::stop() {
    looking_.stop();
    watching_.stop();
}

void ReachWatch::tell(const std::string& id) {
    if (!looking_.is_started()) return;
    const auto start = starts_.find(id);
    constexpr std::chrono::seconds start_period{30};
    const auto fault = faults_.find(id);
    if (start != starts_.end() && fault == faults_.end())
        return registrar_.set_unreachable(id, start->second.why, start_period);
    registrar_.set_unreachable(id, fault == faults_.end() ? std::string() : fault->second);
}

void ReachWatch::read_tcp_listeners() {
    auto listed = options_.network.list_listeners(host::Transport::tcp);
    tcp_error_ = listed ? coord::Error() : listed.error();
    if (!listed) return;
    tcp_read_ = {std::chrono::steady_clock::now(), options_.clocks.wall_ms()};
    if (*listed == tcp_) return;
    tcp_ = std::move(*listed);
    index_listeners();
}

void ReachWatch::index_listeners() {
    network_.listeners.clear();
    for (const auto* list : {&tcp_, &udp_})
        for (const auto& listener : *list) network_.listeners[listener.port].push_back(listener);
    is_review_due_ = true;
}

// UDP sockets and NAT to loopback matter only for a service that has no TCP listener.
void ReachWatch::read_other_ways() {
    const auto& node = registrar_.node().address;
    const auto& services = registrar_.services();
    const bool is_needed = std::any_of(services.begin(), services.end(), [&](const auto& one) {
        const auto found = find_socket(one.second.definition, node, network_);
        return found != Socket::tcp && found != Socket::not_judged;
    });
    coord::Result<std::vector<host::Listener>> udp = std::vector<host::Listener>();
    if (is_needed) udp = options_.network.list_listeners(host::Transport::udp);
    udp_error_ = udp ? coord::Error() : udp.error();
    if (udp && *udp != udp_) {
        udp_ = std::move(*udp);
        index_listeners();
    }
    auto& routed = network_.routed_to_loopback;
    routed.clear();
    if (!is_needed) return;
    if (options_.network.routes_to_loopback("all")) routed.insert("all");
    const auto* own = net::find_address(network_.addresses, node);
    if (own != nullptr && options_.network.routes_to_loopback(own->interface))
        routed.insert(own->interface);
}

const HostNetwork* ReachWatch::network() {
    if (std::chrono::steady_clock::now() - network_read_ >= reach_soon) {
        read_tcp_listeners();
        auto addresses = options_.network.list_addresses();
        if (!addresses.empty() && addresses != network_.addresses) {
            network_.addresses = std::move(addresses);
            is_review_due_ = true;
        }
        network_.lost = options_.lost_addresses();
        read_other_ways();
        // Only now: with many sockets, the reading takes longer than `reach_soon`.
        network_read_ = std::chrono::steady_clock::now();
    }
    return tcp_error_ || udp_error_ ? nullptr : &network_;
}

coord::Task<bool> ReachWatch::accepts(net::HostPort at) {
    const auto to = net::parse_target(net::format(at));
    if (!to) co_return false;
    const host::PortTest test{*to, std::chrono::milliseconds(500)};
    const auto result = co_await options_.prober.test(test);
    co_return result.answer == host::PortAnswer::open;
}

// ---- ports that close

// This takes 0.5 % of the thread's time if it can keep its pauses with that. However many sockets
// there are, it takes 5 % at most, and a quarter while they change.
void ReachWatch::watch_listeners() {
    using std::chrono::nanoseconds;
    const auto& clocks = options_.clocks;
    const auto before = clocks.thread_time();
    if (!registrar_.services().empty()) read_tcp_listeners();
    const auto cost = clocks.thread_time() - before;
    const bool is_idle = !is_review_due_ && unreviewed_.empty();
    review_ports();
    const auto now = std::chrono::steady_clock::now();
    watching_.rest(std::max<nanoseconds>(reach_soon, 3 * (clocks.thread_time() - before)));
    if (registrar_.services().empty()) return;
    const auto pause = 200 * cost <= listeners_pause ? listeners_pause : 2 * listeners_pause;
    const auto regular = std::max(coord::next_tick(pause, now), now + (is_idle ? 20 : 0) * cost);
    watching_.wake_at(tcp_error_ ? regular : std::min(regular, closed_ports_.due()));
}

void ReachWatch::review_ports() {
    auto ids = std::exchange(unreviewed_, {});
    if (tcp_error_) is_review_due_ = true;
    if (!options_.watches_listeners || tcp_error_) return;
    const auto& services = registrar_.services();
    const auto& node = registrar_.node().address;
    const auto changes =
        std::exchange(is_review_due_, false)
            ? closed_ports_.review(services, node, network_, tcp_read_)
            : closed_ports_.review(std::move(ids), services, node, network_, tcp_read_);
    for (const auto& [id, seen] : changes) {
        const auto before = services.at(id).seen_port;
        log_port(id, before, seen);
        if (is_listening(seen)) follow_first_start(id);
        registrar_.set_seen_port(id, seen);
        if (!is_listening(seen) || is_listening(before)) continue;
        const auto check_ids = registrar_.checks_of(id);
        for (const auto& check_id : check_ids) {
            // The registrar tells the runner of a new check only in a later turn.
            const auto check = registrar_.checks().get(check_id);
            if (check && is_polled(check->definition.kind)) runner_.put(*check);
        }
        runner_.retry_early(check_ids);
    }
}

// ---- all instances

bool ReachWatch::is_unit_active(const std::string& id) const {
    const auto check = registrar_.checks().find("systemd:" + id);
    return check != registrar_.checks().end() && check->second.status.health == Health::passing;
}

// Adds it to the suspects if it seems unreachable for its clients.
void ReachWatch::examine(const registry::LocalService& local) {
    const auto& service = local.definition;
    const auto& id = service.id;
    const auto& node = registrar_.node().address;
    const auto at = published_at(service, node);
    if (on_loopback_.size() < reach_problems_max && (!distant_hosts_.empty() || !is_on_loopback_) &&
        net::is_loopback_host(at.host)) {
        const bool is_meant = !service.address.empty();
        on_loopback_.push_back(
            {.name = "address_loopback",
             .text = fmt::format("{} is published with {}, which other hosts cannot reach{}",
                                 id,
                                 at.host,
                                 is_meant ? "" : ": set \"address\" in roster.toml"),
             .severity = is_meant ? Severity::notice : Severity::problem,
             .about = id,
             .service = service.name});
    }
    const bool must_listen = !service.unit.empty() && is_unit_active(id);
    if (network_.lost.empty() && !network_.listeners.contains(at.port) && !must_listen) return;
    auto reach = judge_reach(service, node, network_);
    if (reach.listening == Listening::there) seen_open_.insert(at.port);
    // A starting unit needs time to listen. If it listens elsewhere, waiting does not help.
    const bool is_closed = reach.listening == Listening::nowhere && must_listen &&
                           !starts_.contains(id) && !local.seen_port.was_open;
    if (is_closed || reach.listening == Listening::not_there) suspects_[id] = std::move(reach);
}

void ReachWatch::examine_all() {
    all_due_ = Time::max();
    unexamined_.clear();
    on_loopback_.clear();
    for (const auto& [id, local] : registrar_.services()) examine(local);
    earlier_attempts_ = std::exchange(attempts_, {});
    std::vector<std::string> well;
    for (const auto& [id, why] : faults_)
        if (!suspects_.contains(id)) well.push_back(id);
    for (const auto& id : well) {
        faults_.erase(id);
        tell(id);
    }
    std::erase_if(silent_, [&](const auto& id) { return !suspects_.contains(id); });
}

void ReachWatch::examine_registered() {
    const auto ids = std::exchange(unexamined_, {});
    std::erase_if(on_loopback_, [&](const auto& problem) { return ids.contains(problem.about); });
    for (const auto& id : ids) {
        if (const auto local = registrar_.services().get(id)) examine(*local);
        if (suspects_.contains(id)) continue;
        silent_.erase(id);
        if (faults_.erase(id) > 0) tell(id);
    }
}

void ReachWatch::look() {
    if (probers_ > 0) return;
    if (!registrar_.services().empty() && network() == nullptr) {
        unexamined_.clear();
        all_due_ = {};
        return looking_.wake_after(reach_every);
    }
    if (std::chrono::steady_clock::now() >= all_due_)
        examine_all();
    else
        examine_registered();
    probers_ = std::min(suspects_.size(), reach_probes_max);
    if (probers_ == 0) return look_again();
    for (auto left = probers_; left > 0; --left)
        coord::spawn(io_, "reach", try_suspects(looking_.run()));
}

void ReachWatch::look_again() {
    const auto now = std::chrono::steady_clock::now();
    if (all_due_ == Time::max()) all_due_ = coord::next_tick(reach_every, now);
    looking_.wake_at(unexamined_.empty() ? all_due_ : now + 4 * reach_soon);
}

coord::Task<void> ReachWatch::try_suspects(coord::Loop::Run run) {
    if (run.has_ended()) co_return;
    while (!suspects_.empty()) {
        const auto suspect = suspects_.extract(suspects_.begin());
        const auto service = registrar_.services().find(suspect.key());
        if (service == registrar_.services().end()) continue;
        const auto at = published_at(service->second.definition, registrar_.node().address);
        const auto key = net::format(at) + suspect.mapped().why;
        auto attempt = earlier_attempts_[key];
        const auto now = std::chrono::steady_clock::now();
        if (!attempt.is_accepted && (attempt.at == Time() || now - attempt.at >= refused_for)) {
            attempt.at = now;
            attempt.is_accepted = co_await accepts(at);
            if (run.has_ended()) co_return;
        }
        attempts_[key] = earlier_attempts_[key] = attempt;
        judge_suspect(suspect.key(), suspect.mapped(), at.port, attempt.is_accepted);
    }
    if (--probers_ == 0) look_again();
}

void ReachWatch::judge_suspect(const std::string& id,
                               const Reach& reach,
                               std::uint16_t port,
                               bool is_accepted) {
    const bool is_in_doubt = reach.listening == Listening::nowhere && !seen_open_.contains(port);
    silent_.erase(id);
    if (is_in_doubt && !is_accepted) silent_.insert(id);
    if (is_accepted || is_in_doubt)
        faults_.erase(id);
    else if (faults_.insert_or_assign(id, reach.why).second)
        coord::logger("agent.checks")
            .warn("cannot be reached service={} why=\"{}\"", id, reach.why);
    tell(id);
}

// ---- the start of a program

// A program may listen long before it is ready, and a result from before the boot says nothing.
void ReachWatch::follow_first_start(const std::string& id) {
    if (from_earlier_boot_.erase(id) == 0 || starts_.contains(id)) return;
    if (!registrar_.checks_of(id).empty()) unit_started(id, started_);
}

void ReachWatch::unit_started(const std::string& service_id, Time since) {
    const auto known = starts_.find(service_id);
    const bool is_followed = known != starts_.end() && known->second.since == since;
    if (is_followed) return;
    starts_[service_id] = {since, "it has started, but is not listening yet"};
    silent_.erase(service_id);
    faults_.erase(service_id);
    tell(service_id);
    coord::spawn(io_, "follow start", follow_start(looking_.run(), service_id, since));
}

coord::Task<void> ReachWatch::follow_start(coord::Loop::Run run, std::string id, Time since) {
    const auto is_current = [&] {
        if (run.has_ended()) return false;
        const auto start = starts_.find(id);
        return start != starts_.end() && start->second.since == since;
    };
    const auto patient_until = std::chrono::steady_clock::now() + options_.patience;
    coord::Backoff backoff(reach_soon, std::chrono::seconds(1));
    boost::asio::steady_timer pause(io_);
    for (;;) {
        pause.expires_after(backoff.next());
        co_await pause.async_wait(coord::use_tuple);
        if (!is_current()) co_return;
        auto why = co_await find_listener_fault(id, pause.expiry() < patient_until);
        if (why.empty()) why = co_await find_old_result(id, since);
        if (!is_current()) co_return;
        if (why.empty()) break;
        starts_[id].why = std::move(why);
        tell(id);
    }
    review_ports();  // Otherwise its port would count as closed for another moment.
    runner_.retry_early(registrar_.checks_of(id));
    starts_.erase(id);
    faults_.erase(id);
    tell(id);
}

coord::Task<std::string> ReachWatch::find_listener_fault(std::string id, bool is_patient) {
    const auto found = registrar_.services().find(id);
    if (found == registrar_.services().end()) co_return std::string();
    const auto at = published_at(found->second.definition, registrar_.node().address);
    // Without a list, only a connection tells.
    auto reach = Reach{Listening::unknown};
    if (const auto* now = network())
        reach = judge_reach(found->second.definition, registrar_.node().address, *now);
    bool is_open = reach.listening == Listening::there;
    if (!is_open) is_open = co_await accepts(at);
    const bool is_here = reach.listening != Listening::unknown;
    if (is_open && is_here) seen_open_.insert(at.port);
    if (is_open) co_return std::string();
    if (reach.listening == Listening::not_there) co_return reach.why;
    if (is_patient || (is_here && seen_open_.contains(at.port)))
        co_return fmt::format("it has started, but is not listening on port {} yet", at.port);
    co_return std::string();
}

// Runs that fail here do not count, so that a slow start is not repaired any sooner. A check that
// is critical keeps the instance out by itself.
coord::Task<std::string> ReachWatch::find_old_result(std::string id, Time since) {
    const auto ids = registrar_.checks_of(id);
    for (const auto& check_id : ids) {
        const auto found = registrar_.checks().find(check_id);
        if (found == registrar_.checks().end()) continue;
        const auto& check = found->second.definition;
        const bool is_out = found_health(found->second) == Health::critical;
        bool is_old = false;
        if (check.kind == CheckKind::ttl) {
            const auto age = check.ttl - registrar_.ttl_left(check_id);
            is_old = age > std::chrono::steady_clock::now() - since;
        } else if (!check.tag.empty()) {
            is_old = !runner_.confirm(check_id, since);
        } else if (is_polled(check.kind) && !runner_.has_passed(check_id, since)) {
            const auto status = co_await runner_.try_once(check_id);
            is_old = status.health == Health::critical;
            if (!is_old) runner_.confirm(check_id, since);
        }
        if (is_old && !is_out)
            co_return "it has started, but check " + check_id + " has not passed since";
    }
    co_return std::string();
}

// ---- problems

void ReachWatch::publish(const catalog::Publication& publication) {
    if (!is_on_loopback_) return;
    for (const auto& [before, after] : publication.nodes) {
        if (before) distant_hosts_.erase(before->record.name);
        if (!after || after->record.external || distant_hosts_.size() >= reach_problems_max)
            continue;
        if (!net::is_loopback_host(after->record.address))
            distant_hosts_.insert(after->record.name);
    }
}

Problems ReachWatch::problems() const {
    auto problems = on_loopback_;
    if (const auto error = tcp_error_ ? tcp_error_ : udp_error_;
        error && !registrar_.services().empty())
        problems.push_back({.name = "listeners_unknown",
                            .text = "it cannot see which programs listen: the kernel does not "
                                    "list its sockets: " +
                                    error.message(),
                            .severity = Severity::notice,
                            .next_here = "ss -tuln"});
    for (const auto& id : silent_) {
        const auto found = registrar_.services().find(id);
        if (found == registrar_.services().end()) continue;
        const auto& service = found->second.definition;
        problems.push_back({.name = "port_closed",
                            .text = fmt::format("the unit of {} is active, but nothing listens "
                                                "on its port {}",
                                                id,
                                                service.port),
                            .about = id,
                            .service = service.name,
                            .next_here = "ss -tulpn"});
        if (problems.size() >= 2 * reach_problems_max) break;
    }
    return problems;
}

}  // namespace agent::checks
