#pragma once
// A check that runs a command in a container, and the root helper's duty for it.
//
// Fed by:  CheckRunner.
// Thread:  the one that runs `io`.
// Holds:   the root helper runs a command only if a file of root's declares it for that container,
//          or sets checks.enable_script_checks. These checks take at most half of its places.
// Fails:   a critical status that says why.

#include "agent/base/host/root_helper.hpp"
#include "agent/base/model/check.hpp"
#include "agent/discovery/checks/probe.hpp"
#include "coord/base/async.hpp"
#include "modules/containers/exec.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

namespace agent::containers {

inline constexpr const char* command_duty_name = "container-command";

host::RootDuty make_command_duty(boost::asio::io_context& io, const std::filesystem::path& config);

// What the checks of one agent share.
class CommandChecks {
public:
    // `socket`: the engine's; empty: there is none.
    CommandChecks(boost::asio::io_context& io, std::string socket, bool is_systemd_service)
        : io_(io), socket_(std::move(socket)), is_systemd_service_(is_systemd_service), exec_(io) {}

    std::unique_ptr<checks::Probe> make_probe(const CheckDefinition& check);
    coord::Task<checks::ProbeResult> run(CheckDefinition check);

private:
    coord::Task<checks::ProbeResult> ask_helper(CheckDefinition check);

    boost::asio::io_context& io_;
    std::string socket_;
    bool is_systemd_service_;
    Exec exec_;
    std::size_t at_helper_ = 0;
    // It is cancelled to wake a check that waits for a place at the helper.
    boost::asio::steady_timer turn_{io_, std::chrono::steady_clock::time_point::max()};
};

}  // namespace agent::containers
