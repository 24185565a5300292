// Tested by: tests/system/units_test.py

#include "agent/discovery/sources/systemd_units.hpp"

#include "coord/base/log.hpp"
#include "coord/base/tick.hpp"

#include <algorithm>
#include <fstream>
#include <utility>

namespace agent::sources {
namespace {

namespace asio = boost::asio;

constexpr std::size_t file_bytes_max = std::size_t{64} << 10U;
constexpr std::chrono::seconds settled_ports_pause{2};

// systemd has read the file before. A file that we cannot read declares nothing.
std::string read_file(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    std::string text(file_bytes_max, '\0');
    in.read(text.data(), static_cast<std::streamsize>(text.size()));
    text.resize(static_cast<std::size_t>(in.gcount()));
    return text;
}

}  // namespace

SystemdUnits::SystemdUnits(asio::io_context& io,
                           host::Systemd& systemd,
                           const host::Network& network,
                           Carry carry)
    : network_(network),
      carry_(std::move(carry)),
      units_(systemd.make_units(io,
                                {.loaded = [this](const auto& unit) { load(unit); },
                                 .changed = [this](const auto& unit) { followed_.change(unit); },
                                 .unloaded = [this](const auto& name) { followed_.unload(name); },
                                 .listed = [this] { followed_.listed(); },
                                 .settled = [this] { carry_out(); }})),
      looking_(io, "ports of units", {}, [this] { look_for_ports(); }) {}

void SystemdUnits::start(const std::vector<ServiceDefinition>& registered,
                         std::chrono::steady_clock::time_point saved) {
    const std::int64_t saved_us = saved.time_since_epoch() / std::chrono::microseconds(1);
    followed_.set_followed_until(static_cast<std::uint64_t>(std::max<std::int64_t>(saved_us, 0)));
    for (const auto& service : registered) followed_.restore(service);
    looking_.start_asleep();
    units_->start();
}

void SystemdUnits::stop() {
    units_->stop();
    looking_.stop();
}

void SystemdUnits::set_rules(std::vector<ServiceDefinition> rules, bool are_all) {
    followed_.set_rules(std::move(rules), are_all);
    carry_out();
}

void SystemdUnits::set_checks(const std::vector<Check>& checks) {
    followed_.set_checks(checks);
    carry_out();
}

void SystemdUnits::hold(const std::string& name, bool is_held) {
    followed_.hold(name, is_held);
    carry_out();
}

void SystemdUnits::load(const host::Unit& unit) {
    const auto searched = without_port_.find(unit.name);
    if (searched != without_port_.end()) {
        searched->second = unit.control_group;
        // The unit has already ended. Its ports are looked up again when it next starts.
        if (unit.control_group.empty() && unit.active_state != "active")
            without_port_.erase(searched);
    }
    std::vector<config::UnitFile> files;
    for (const auto& path : unit.files) files.push_back({path, read_file(path)});
    auto declared = config::read_unit_files(unit.name, files);
    declared.drain_remover = config::find_drain_remover(files);
    followed_.load(unit, std::move(declared));
}

void SystemdUnits::carry_out() {
    const auto orders = followed_.take_orders();
    for (const auto& complaint : orders.complaints)
        coord::logger("agent.units").warn("{}", complaint);
    for (const auto& unit : orders.without_port) {
        with_port_.erase(unit);
        if (!without_port_.emplace(unit, std::string()).second) continue;
        units_->look_at(unit);  // Reports do not include the control group.
        backoff_.reset();
        looking_.wake_after(backoff_.next());
    }
    for (const auto& unit : orders.without_container) {
        if (!without_container_.insert(unit).second) continue;
        backoff_.reset();
        looking_.wake_after(backoff_.next());
    }
    carry_(orders);
}

void SystemdUnits::look_for_ports() {
    std::erase_if(with_port_,
                  [this](const auto& unit) { return !followed_.needs_ports(unit.first); });
    if (!with_port_.empty()) {
        auto listeners = network_.list_listeners(host::Transport::tcp);
        if (listeners && *listeners != listeners_) {
            listeners_ = std::move(*listeners);
            without_port_.merge(with_port_);
            backoff_.reset();
        }
    }
    std::erase_if(without_port_, [this](const auto& unit) {
        const bool has_settled =
            !unit.second.empty() &&
            followed_.take_ports(unit.first, network_.listening_ports(unit.second));
        if (has_settled) with_port_.insert(unit);
        return has_settled;
    });
    if (!without_container_.empty()) {
        std::erase_if(without_container_, [this, ports = network_.open_ports()](const auto& unit) {
            return ports && followed_.take_open_ports(unit, *ports);
        });
    }
    if (!without_port_.empty() || !without_container_.empty())
        looking_.wake_after(backoff_.next());
    else if (!with_port_.empty())
        looking_.wake_at(coord::next_tick(settled_ports_pause, std::chrono::steady_clock::now()));
    carry_out();
}

}  // namespace agent::sources
