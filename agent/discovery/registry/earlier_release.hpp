#pragma once
// Keeps the changes of this host's drains that the ensemble lacks, in drains.json: those made without
// the core, and those that the first release made to maintenance mode, before an upgrade from it or
// after a downgrade to it.
//
// Fed by:  Registrar, with registrations.json as found at the start, changes made without the core,
//          and the ensemble's drains.
// Read by: Registrar, at its start.
// Thread:  agent. Its file is written like registrations.json.
// Holds:   the first release rewrites registrations.json at each start, and keeps maintenance only
//          there: in each service's line, and the host's in the line `node`. It does not touch
//          drains.json, which has the drains known to the last agent of this release.
// Fails:   durable() returns the error of a write. A malformed drains.json is ignored.

#include "agent/base/host/boot_time.hpp"
#include "agent/discovery/registry/drained.hpp"
#include "agent/discovery/registry/local_services_file.hpp"

#include <boost/asio/io_context.hpp>

#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace agent::registry {

// Returns the maintenance in registrations.json; nothing if a later release wrote any of the lines.
std::optional<Drained> read_maintenance(const std::map<std::string, std::string>& lines);

class EarlierRelease {
public:
    EarlierRelease(
        boost::asio::io_context& io,
        host::Threads& threads,
        const std::filesystem::path& data_dir,
        std::function<host::BootStamp()> now = [] { return host::BootStamp(); });

    // Returns the change that the first release has made if it ran last, or else the one that is not
    // confirmed yet. Call it once, at the start. The time since keep() counts for its drains, unless
    // the host has booted meanwhile.
    std::optional<DrainChange> take_over(const std::map<std::string, std::string>& lines);
    // Keeps the change for take_over(), until confirm().
    void keep(const DrainChange& change);
    [[nodiscard]] bool has_change() const { return wanted_.has_value(); }
    coord::Task<coord::Result<void>> durable() { return file_.durable(); }
    // Call it when the ensemble has all changes. `drained`: the drains that it has.
    void confirm(const Drained& drained);

private:
    [[nodiscard]] bool has_run_last() const;
    void read_file();

    std::filesystem::path data_dir_;
    std::function<host::BootStamp()> now_;
    host::BootStamp kept_at_;
    Drained known_;
    std::optional<Drained> wanted_;  // until it is confirmed
    RegistrationsFile file_;
};

}  // namespace agent::registry
