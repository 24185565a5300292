// Runs, reloads and stops the Agent that agent.cpp has built.
#include "agent/base/config/coord.hpp"
#include "agent/base/host/program_rights.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/discovery/registry/retired_host.hpp"
#include "agent/discovery/sinks/root_sink.hpp"
#include "agent/discovery/sinks/template_sink.hpp"
#include "agent/main/agent.hpp"
#include "coord/base/log.hpp"

#include <boost/pfr/ops.hpp>
#include <fmt/format.h>

#include <cstdlib>
#include <utility>

namespace agent::main {
namespace {

using std::chrono_literals::operator""s;
using std::chrono_literals::operator""ms;
namespace asio = boost::asio;

// EX_TEMPFAIL: the unit restarts the agent.
constexpr int start_again_code = 75;

constexpr const char* cannot_work = "reloaded, but this cannot work: ";

// Returns a line for each template and command that cannot work.
std::string list_file_faults(const config::Config& config) {
    std::string lines;
    if (const auto fault = host::find_command_fault("[alerts]", config.alerts.command);
        !fault.empty())
        lines = cannot_work + fault + "\n";
    for (const auto& sink : config.sinks) {
        const auto fault = sinks::find_template_fault(sink);
        if (!fault) continue;
        if (sink.as_root && fault->kind == sinks::TemplateFault::Kind::forbidden)
            coord::logger("agent").warn("{}", fault->text);
        else
            lines += cannot_work + fault->text + "\n";
    }
    return lines;
}

}  // namespace

Agent::End Agent::run() {
    await_signals();
    checks::Quarantine::watch_crashes();
    membership_.start(
        {client_,
         [this] { return core_.member(); },
         [this](const auto& why) { start_again(why); },
         [this] { return clock_.now_ms(); },
         [this](std::string node) { return registry::retire_host(client_, std::move(node)); },
         [this] { return core_.list_servers(); }});
    parts_.start();
    config_files_.keep();
    status_.start(dns_ && (!restored_ || following_));
    try {
        io_.run();
    } catch (...) {  // A part that cannot start has thrown earlier: this is a crash.
        coord::abort_on_escape("agent", std::current_exception());
    }
    // DNS stops last. After a restart, the next process answers the queries that arrived since.
    disk_.join();
    core_.end();
    if (dns_) dns_->stop();
    // Skip the destructors: freeing a large catalog would only delay the next process.
    const bool is_service = sockets_ && !config_files_.is_dev();
    if (is_service && !replaces_itself_) std::_Exit(end_ == End::exit ? 0 : start_again_code);
    host::ServiceManager::forget_sockets(stored_sockets_);
    return end_;
}

void Agent::on_session_state(coord::SessionState state) {
    status_.on_session_state(state);
    parts_.on_session_state(state);
    catalog_.set_connected(status_.is_connected());
}

void Agent::became_ready() {
    if (!status_.became_ready()) return;
    const auto http = with_ports(config_.http.listen, http_.ports());
    const auto dns = dns_ ? dns_listen() : std::vector<std::string>{"off"};
    coord::logger("agent").info("ready node={} http={} dns={} coord={}",
                                node_.name,
                                fmt::join(http, ","),
                                fmt::join(dns, ","),
                                core_.address());
}

// On loopback, it is the operator's choice.
void Agent::note_open_access() {
    auto places = config::has_plain_clients(config_.coord) ? config_.coord.listen
                                                           : std::vector<std::string>();
    places.insert(places.end(), config_.http.listen.begin(), config_.http.listen.end());
    places.insert(places.end(), config_.http.tls_listen.begin(), config_.http.tls_listen.end());
    std::erase_if(places, [](const auto& listen) {
        const auto place = net::parse_host_port(listen);
        return listen.starts_with("unix:") || !place || net::is_loopback_host(place->host);
    });
    if (places.empty() || config_.access_control == config::AccessControl::on)
        open_access_.clear();
    else
        open_access_.raise(fmt::format(
            "access_control is not \"on\", so any host that reaches {} can change everything",
            fmt::join(places, " or ")));
}

// Returns why it failed, or nothing.
coord::Task<std::string> Agent::reload() {
    status_.reloading();
    // Certificates are reloaded from the known paths, even if the new configuration is refused.
    client_.reload_tls();
    core_.reload_tls();
    const auto configured = config_files_.read();
    std::string failure;
    if (const auto* errors = std::get_if<std::vector<config::ConfigError>>(&configured)) {
        for (const auto& error : *errors) {
            coord::logger("agent").error("{}", config::format(error));
            failure += config::format(error) + "\n";
        }
        coord::logger("agent").error("configuration not reloaded: the old one stays");
        status_.set_refused(failure.substr(0, failure.find('\n')));
    } else {
        auto next = std::get<config::Config>(configured);
        config::complete(next);
        failure = co_await take(next);
        const auto faults =
            co_await coord::on_disk(disk_, [&next] { return list_file_faults(next); });
        failure += faults;
    }
    status_.reloaded();
    co_return failure;
}

coord::Task<std::string> Agent::take(const config::Config& next) {
    config_files_.keep();
    status_.set_refused({});
    config_.access_control = next.access_control;
    note_open_access();
    config_.grants = next.grants;
    const auto rights = permissions(config_);
    http_.publish(rights);
    core_.reload(rights);
    coord::set_log_levels(next.log.level, next.log.levels);
    observation_.configure(next.alerts);
    std::string of_modules;
    for (const auto& apply : hooks_.reloads)
        for (const auto& fault : apply(next)) of_modules += cannot_work + fault + "\n";
    declared_.configure({next.services, next.node_checks, next.repairs}, next.repair_commands);
    declared_.reload();
    auto failure = co_await take_sinks(next.sinks);
    if (dns_) dns_->reload();
    failure += co_await declared_.apply();
    coord::logger("agent").info("services, checks, sinks, rights and log levels reloaded "
                                "services={}",
                                next.services.size());
    auto keys = fmt::format("{}", fmt::join(config_files_.awaiting_restart(), ","));
    if (!keys.empty()) coord::logger("agent").warn("changes await a restart keys={}", keys);
    status_.set_awaiting_restart(std::move(keys));
    co_return failure + of_modules;
}

coord::Task<std::string> Agent::take_sinks(std::vector<config::SinkConfig> next) {
    const auto is_same = [](const auto& a, const auto& b) { return boost::pfr::eq(a, b); };
    const auto& now = config_.sinks;
    if (std::equal(now.begin(), now.end(), next.begin(), next.end(), is_same)) {
        sinks_.retry();
        co_return std::string();
    }
    // A sink would take a service that has not been read for one without instances.
    if (following_ && !co_await following_->read_for(now, next))
        co_return "the sinks stay as they were: the core has not sent the new ones' services\n";
    config_.sinks = next;
    co_await sinks_.replace(std::move(next));
    if (following_) following_->follow_sinks(config_.sinks);
    sinks_.publish(everything(catalog::Scope::all));
    co_return std::string();
}

// ---- stopping

void Agent::await_signals() {
    signals_.async_wait([this](const auto& error, int signal) {
        if (error) return;
        await_signals();
        if (signal == SIGHUP && !config_files_.is_dev()) {
            return coord::spawn(
                io_, "reload", [this]() -> coord::Task<void> { co_await reload(); });
        }
        const auto* why = signal == SIGINT   ? "interrupted"
                          : signal == SIGHUP ? "its terminal is closed"
                                             : "terminated";
        end_ = End::exit;  // also if a restart is in progress
        replaces_itself_ = false;
        restart_.cancel();
        stop(why, ending());
    });
}

host::Ending Agent::ending() const {
    const bool leaves = config_.leave_on_terminate == config::Leave::unless_restarted
                            ? !host::ServiceManager::is_restart()
                            : config_.leave_on_terminate == config::Leave::always;
    return leaves ? host::Ending::leaves : host::Ending::restarts;
}

// A second request ends the process at once, unless it comes within a second of the first:
// timeout(1) and others signal the process and then its group, but mean one request.
void Agent::stop(const std::string& why, host::Ending ending) {
    const auto now = std::chrono::steady_clock::now();
    if (stopping_since_ && now - *stopping_since_ < 1s) return;
    if (stopping_since_) std::_Exit(128 + SIGTERM);
    stopping_since_ = now;
    coord::logger("agent").info(
        "stopping why=\"{}\" leave={}", why, ending == host::Ending::leaves);
    // Some units lack the settings of ours that restart the agent.
    replaces_itself_ = end_ == End::start_again && sockets_ &&
                       !host::ServiceManager::restarts_after(start_again_code);
    if (replaces_itself_)
        status_.reloading();
    else
        status_.stopping(ending);
    coord::spawn(io_, "stop", take_down(ending));
}

// Waits a moment, so that the response that announces the restart is sent first.
void Agent::start_again(const std::string& why) {
    if (stopping_since_) return;
    end_ = End::start_again;
    restart_.expires_after(200ms);
    restart_.async_wait([this, why](const auto& cancelled) {
        if (!cancelled) stop("starting again: " + why, host::Ending::restarts);
    });
}

coord::Task<void> Agent::take_down(host::Ending ending) {
    co_await parts_.stop(ending);
    status_.stop();
    signals_.cancel();
    io_.stop();
}

}  // namespace agent::main
