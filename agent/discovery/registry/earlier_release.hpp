#pragma once
// Finds changes that the first release made to this host's maintenance mode: before an upgrade from
// it, or after a downgrade to it.
//
// Fed by:  Registrar, with registrations.json as found at the start, and the ensemble's drains.
// Read by: Registrar, at its start.
// Thread:  agent. Its file is written like registrations.json.
// Holds:   the first release rewrites registrations.json at each start, and keeps maintenance only
//          there: in each service's line, and the host's in the line `node`. It does not touch
//          drains.json, which has the drains known to the last agent of this release.
// Errors:  none. A malformed drains.json is ignored.

#include "agent/discovery/registry/drained.hpp"
#include "agent/discovery/registry/local_services_file.hpp"

#include <boost/asio/io_context.hpp>

#include <filesystem>
#include <map>
#include <optional>
#include <string>

namespace agent::registry {

// Returns the maintenance in registrations.json; nothing if a later release wrote any of the lines.
std::optional<Drained> read_maintenance(const std::map<std::string, std::string>& lines);

class EarlierRelease {
public:
    EarlierRelease(boost::asio::io_context& io,
                   host::Threads& threads,
                   const std::filesystem::path& data_dir);

    // Returns the drains before and after the first release ran. Returns nothing unless it ran
    // last, or its changes are not confirmed yet. Call it once, at the start.
    std::optional<DrainChange> take_over(const std::map<std::string, std::string>& lines);
    // Call it when the ensemble has all changes. `drained`: the drains that it has.
    void confirm(const Drained& drained);

private:
    [[nodiscard]] bool has_run_last() const;
    void read_file();

    std::filesystem::path data_dir_;
    Drained known_;
    std::optional<Drained> wanted_;  // until it is confirmed
    RegistrationsFile file_;
};

}  // namespace agent::registry
