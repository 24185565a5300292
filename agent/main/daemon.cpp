#include "agent/main/daemon.hpp"

#include "agent/base/host/service_manager.hpp"
#include "agent/discovery/connections/root_duty.hpp"
#include "agent/main/core_thread.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/signal_set.hpp>
#include <fmt/format.h>

#include <csignal>
#include <cstdlib>
#include <utility>
#include <variant>

namespace agent::main {
namespace {

using std::chrono_literals::operator""s;
using std::chrono_literals::operator""ms;

// EX_TEMPFAIL: the unit restarts the agent.
constexpr int start_again_code = 75;

// Adds the names of the sockets that systemd keeps to `stored`.
std::unique_ptr<net::KeptSockets> take_sockets(std::set<std::string>& stored) {
    if (!host::ServiceManager::is_present()) return nullptr;
    auto store = host::ServiceManager::socket_store();
    store.keep = [&stored, keep = store.keep](const auto& name, int descriptor) {
        stored.insert(name);
        keep(name, descriptor);
    };
    return std::make_unique<net::KeptSockets>(host::ServiceManager::take_sockets(),
                                              std::move(store));
}

void pass_signals(boost::asio::signal_set& signals, Daemon& daemon) {
    signals.async_wait([&](const auto& error, int signal) {
        if (error) return;
        pass_signals(signals, daemon);
        daemon.take_signal(signal);
    });
}

}  // namespace

Daemon::Daemon(const host::Environment& environment,
               const extension::Program& program,
               config::ConfigFiles config_files,
               config::Config config,
               std::string refused)
    : config_files_(std::move(config_files)),
      io_(environment.io),
      sockets_(take_sockets(stored_sockets_)),
      faces_(sockets_.get(), std::bind_front(&Daemon::add_commands, this)),
      agent_(build_agent(environment,
                         {.program = program,
                          .faces = faces_,
                          .embed_core = start_core_thread,
                          .restart = std::bind_front(&Daemon::start_again, this),
                          .config_file = config_files_.path(),
                          .is_dev = config_files_.is_dev(),
                          .has_root_helper = is_service()},
                         std::move(config))) {
    agent_.status().set_refused(std::move(refused));
    if (sockets_) sockets_->settle();
}

void Daemon::add_commands(http::ServerOptions& options) {
    options.leave = [this] {
        boost::asio::post(io_, [this] {
            if (!host::ServiceManager::is_present()) agent_.note_host_stays_up();
            stop("told to leave", host::Ending::leaves);
        });
    };
    options.restart = [this] {
        boost::asio::post(io_, [this] {
            if (end_ == End::exit && !stopping_since_) start_again("the configuration has changed");
        });
    };
    options.reload = std::bind_front(&Daemon::reload, this);
}

Daemon::End Daemon::run() {
    agent_.start();
    config_files_.keep();
    agent_.report_start();
    try {
        io_.run();
    } catch (...) {  // A part that cannot start has thrown earlier: this is a crash.
        coord::abort_on_escape("agent", std::current_exception());
    }
    // DNS stops last. After a restart, the next process answers the queries that arrived since.
    agent_.join();
    faces_.stop_dns();
    // Skip the destructors: freeing a large catalog would only delay the next process.
    if (is_service() && !replaces_itself_) std::_Exit(end_ == End::exit ? 0 : start_again_code);
    host::ServiceManager::forget_sockets(stored_sockets_);
    return end_;
}

coord::Task<http::Reloaded> Daemon::reload() {
    auto& status = agent_.status();
    status.reloading();
    // Certificates are reloaded from the known paths, even if the new configuration is refused.
    agent_.reload_certificates();
    auto configured = config_files_.read();
    http::Reloaded done;
    if (const auto* errors = std::get_if<std::vector<config::ConfigError>>(&configured)) {
        for (const auto& error : *errors) {
            coord::logger("agent").error("{}", config::format(error));
            done.failure += config::format(error) + "\n";
        }
        coord::logger("agent").error("configuration not reloaded: the old one stays");
        status.set_refused(done.failure.substr(0, done.failure.find('\n')));
    } else {
        auto& next = std::get<config::Config>(configured);
        config::complete(next);
        config_files_.keep();
        status.set_refused({});
        coord::set_log_levels(next.log.level, next.log.levels);
        done = co_await agent_.reload(std::move(next));
        auto keys = fmt::format("{}", fmt::join(config_files_.awaiting_restart(), ","));
        if (!keys.empty()) coord::logger("agent").warn("changes await a restart keys={}", keys);
        status.set_awaiting_restart(std::move(keys));
    }
    status.reloaded();
    done.awaiting_restart = config_files_.awaiting_restart();
    co_return done;
}

// ---- stopping

void Daemon::take_signal(int signal) {
    if (signal == SIGHUP && !config_files_.is_dev())
        return coord::spawn(io_, "reload", [this]() -> coord::Task<void> { co_await reload(); });
    const auto* why = signal == SIGINT   ? "interrupted"
                      : signal == SIGHUP ? "its terminal is closed"
                                         : "terminated";
    end_ = End::exit;  // also if a restart is in progress
    replaces_itself_ = false;
    restart_.cancel();
    stop(why, ending());
}

host::Ending Daemon::ending() const {
    const bool leaves = agent_.config().leave_on_terminate == config::Leave::unless_restarted
                            ? !host::ServiceManager::is_restart()
                            : agent_.config().leave_on_terminate == config::Leave::always;
    return leaves ? host::Ending::leaves : host::Ending::restarts;
}

// A second request ends the process at once, unless it comes within a second of the first:
// timeout(1) and others signal the process and then its group, but mean one request.
void Daemon::stop(const std::string& why, host::Ending ending) {
    const auto now = std::chrono::steady_clock::now();
    if (stopping_since_ && now - *stopping_since_ < 1s) return;
    if (stopping_since_) std::_Exit(128 + SIGTERM);
    stopping_since_ = now;
    coord::logger("agent").info(
        "stopping why=\"{}\" leave={}", why, ending == host::Ending::leaves);
    // A signal does not tell whether the whole host is going down, and the bus may be gone by then.
    if (ending == host::Ending::leaves && host::ServiceManager::host_stays_up())
        agent_.note_host_stays_up();
    // Some units lack the settings of ours that restart the agent.
    replaces_itself_ = end_ == End::start_again && sockets_ &&
                       !host::ServiceManager::restarts_after(start_again_code);
    if (replaces_itself_)
        agent_.status().reloading();
    else
        agent_.status().stopping(ending);
    coord::spawn(io_, "stop", take_down(ending));
}

// Waits a moment, so that the response that announces the restart is sent first.
void Daemon::start_again(const std::string& why) {
    if (stopping_since_) return;
    end_ = End::start_again;
    restart_.expires_after(200ms);
    restart_.async_wait([this, why](const auto& cancelled) {
        if (!cancelled) stop("starting again: " + why, host::Ending::restarts);
    });
}

coord::Task<void> Daemon::take_down(host::Ending ending) {
    co_await agent_.stop(ending);
    io_.stop();
}

Daemon::End run_on_linux(const extension::Program& program,
                         config::ConfigFiles config_files,
                         config::Config config,
                         std::string refused) {
    boost::asio::io_context io{1};
    boost::asio::signal_set signals{io};
    const auto prober = host::make_linux_prober(io);
    connections::RootWork hook_table(io, {config.connections, config.data_dir});
    Daemon daemon({.io = io,
                   .clocks = host::linux_clocks(),
                   .threads = host::linux_threads(),
                   .network = host::linux_network(),
                   .prober = *prober,
                   .disks = host::linux_disks(),
                   .programs = host::linux_programs(),
                   .systemd = host::linux_systemd(),
                   .hook_table = hook_table},
                  program,
                  std::move(config_files),
                  std::move(config),
                  std::move(refused));
    for (const int signal : {SIGINT, SIGTERM, SIGHUP}) signals.add(signal);
    pass_signals(signals, daemon);
    checks::Quarantine::watch_crashes();
    return daemon.run();
}

}  // namespace agent::main
