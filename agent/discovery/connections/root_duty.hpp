#pragma once
// Does the work for [connections] that needs privileges: in the root helper, or in an agent that
// runs as root.
//
// Fed by:  Redirector, SilenceWatch and Closer, through RootWork.
// Thread:  that of `io`. The work runs on threads of its own: one for the hook, one for the rest.
// Holds:   a request has a verb and data. The root helper takes the range, the control group and
//          the switches from root's configuration file. To add a request, add a row to `verbs` in
//          root_duty.cpp.
// Fails:   with a message that says what to do. The code is `needs_setup` if that is `setup_command`.
//
// roster-host.socket must be enabled, and roster-host.service needs this drop-in, and a restart:
//
//   [Service]
//   CapabilityBoundingSet=CAP_BPF CAP_NET_ADMIN CAP_SETPCAP
//   SystemCallFilter=bpf
//   ProtectKernelTunables=no       it wins over the next line; use ReadOnlyPaths= instead
//   ReadWritePaths=-/sys/fs/bpf
//
// closing.hpp adds to it. CAP_SETPCAP is needed for either switch: with it the helper hides these
// capabilities from the commands that it runs. roster.service needs nothing. An agent with User=root
// in that sandbox lacks the capabilities, and asks the helper too.

#include "agent/base/config/settings/connections.hpp"
#include "agent/base/host/hook_table.hpp"
#include "agent/base/host/root_helper.hpp"
#include "coord/base/async.hpp"
#include "coord/base/parsed.hpp"

#include <boost/asio/io_context.hpp>

#include <filesystem>
#include <memory>
#include <string>
#include <system_error>

namespace agent::connections {

inline constexpr const char* root_duty_name = "connections";
inline constexpr const char* setup_command = "roster resolver setup --virtual";
inline constexpr std::errc needs_setup = std::errc::operation_not_permitted;

struct DutySettings {
    config::ConnectionsConfig connections;
    std::filesystem::path data_dir;
};

class Duty;

// Asks for such work. It starts no thread before the first request.
class RootWork final : public host::HookTable {
public:
    RootWork(boost::asio::io_context& io, DutySettings settings);
    ~RootWork() override;

    coord::Task<coord::Parsed<std::string>> ask(std::string verb, std::string data) override;

    // Leaves all work to the root helper, even if this process could do it.
    void use_helper() { uses_helper_ = true; }

private:
    boost::asio::io_context& io_;
    DutySettings settings_;
    bool uses_helper_ = false;
    std::unique_ptr<Duty> own_;  // null: the root helper does the work, or there was none
};

// Returns the root helper's duty. Call it before the process has a second thread: it hides the
// capabilities from all commands that the process will run.
host::RootDuty make_root_duty(const std::filesystem::path& config);

}  // namespace agent::connections
