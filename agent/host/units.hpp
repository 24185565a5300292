#pragma once
// The services of systemd on this host, as its bus reports them.
//
// Fed by:  systemd's signals, and its answers to our questions.
// Read by: sources/systemd_units.
// Thread:  agent; no call waits for the bus.
// Holds:   a state is reported once all messages of the bus have been processed, because systemd
//          first repeats the last state whenever a unit starts. KnownUnits decides what the
//          messages mean.
// Fails:   without a bus, nothing is reported. The connection is retried every second.

#include <boost/asio/io_context.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::host {

struct Unit {
    std::string name;                // "web@1.service"
    std::string active_state;        // "active", "deactivating", …
    std::string result;              // why it failed: "exit-code", "signal", "timeout", …
    int exit_status = 0;             // the exit code or the signal of its process
    std::string control_group;       // as of load or look_at()
    std::vector<std::string> files;  // its unit file and its drop-ins; later ones win
    std::string type = {};           // "simple", "notify", …
    std::string program = {};        // of its ExecStart=, the last one
    bool has_job = false;            // systemd has been told to start or stop it
    bool was_stopped = false;        // on purpose, since it last started; it may still have failed
};

struct UnitReports {
    std::function<void(const Unit&)> loaded;  // its files may have changed
    std::function<void(const Unit&)> changed;
    std::function<void(const std::string& name)> unloaded;
    std::function<void()> listed;   // all units were reported
    std::function<void()> settled;  // all reports so far have been made
};

class Units {
public:
    Units(boost::asio::io_context& io, UnitReports reports);
    ~Units();
    Units(const Units&) = delete;
    Units& operator=(const Units&) = delete;

    void start();
    void stop();
    // Asks for everything about a unit, and reports it as loaded.
    void look_at(const std::string& name);

private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace agent::host
