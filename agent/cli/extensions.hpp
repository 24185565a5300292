#pragma once
// What modules add to the command line: commands, tests for `roster validate`, and duties of the
// root helper.
//
// Fed by:  each module's attach().
// Thread:  main's.

#include "agent/base/config/config_fwd.hpp"
#include "agent/base/host/root_helper.hpp"
#include "coord/base/executor.hpp"

#include <boost/asio/io_context.hpp>

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace CLI {
class App;
}

namespace agent::cli {

struct Choice;

struct HelpGroups {
    static constexpr const char* look = "See what is running";
    static constexpr const char* services = "Register and drain services";
    static constexpr const char* programs = "Coordinate programs";
    static constexpr const char* fleet = "Act on many hosts";
    static constexpr const char* cluster = "Manage the cluster";
    static constexpr const char* host = "Manage this host";
    static constexpr const char* hidden = "";  // for packages and scripts
};

struct ModuleCommand {
    const char* group;       // one of HelpGroups
    std::string_view after;  // the core's command that it follows in `roster --help`
    void (*add)(CLI::App& app, Choice& choice);
};

// Takes what the agent starts with, but what cannot work. Both ignore an empty `fault`.
struct Validation {
    // It is only a warning if this user cannot read one of the files: the agent has another user.
    std::function<void(const std::string& fault, const std::vector<std::filesystem::path>& files)>
        report;
    std::function<void(const std::string& fault)> warn;
};

// The root helper, before it starts.
struct RootHelperSetup {
    boost::asio::io_context& io;
    coord::Executor& pool;  // for duties that wait for systemd or a disk
    std::filesystem::path config;
    std::string user;                                            // the agent's
    std::function<std::int64_t()> clock_ms;                      // since 1970
    std::map<std::string, host::RootDuty, std::less<>>& duties;  // by name
};

struct Extensions {
    std::vector<ModuleCommand> commands;
    std::map<std::string_view, std::string_view>
        missing;  // the module that is left out, by command
    std::vector<void (*)(const config::Config&, const Validation&)> validations;
    std::vector<void (*)(const RootHelperSetup&)> root_duties;
};

}  // namespace agent::cli
