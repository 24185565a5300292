#pragma once
// Decides what systemd's signals and answers say about its units.
//
// Fed by:  Units, in the order of the bus.
// Read by: Units, which has it make the reports.
// Thread:  any; it uses no bus and no clock.
// Holds:   systemd removes all units when it reloads or restarts, and a new connection may have
//          missed the signal that says so. It answers no question in the meantime. So a removal
//          counts only if a list has come since the last reload, on this connection.
//          Before Restart= acts, a signal calls the unit inactive or failed. Only an answer proves
//          that it stays so.

#include "agent/base/host/unit.hpp"

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace agent::host {

class KnownUnits {
public:
    // The connection is lost, or systemd begins to reload. The units keep their state.
    void await_list();
    [[nodiscard]] bool awaits_list() const { return awaits_list_; }

    // The names of all loaded units. The caller asks systemd about each.
    void take_list(const std::set<std::string>& names);
    // Everything about one unit.
    void take_answer(Unit unit);
    // A unit that find() has returned, with the properties of a signal. Returns true if the caller
    // must ask systemd about it.
    bool take_change(Unit unit);
    // A job of the unit has ended. `result`: "done", "failed", "canceled", …
    void take_job_end(const std::string& name, std::string_view result);
    void take_removal(const std::string& name);

    // Null: not loaded.
    [[nodiscard]] const Unit* find(const std::string& name) const;
    [[nodiscard]] std::size_t size() const { return units_.size(); }

    // Reports what has happened since the last call. Returns true if that completes a list.
    bool report(const UnitReports& reports, bool has_open_questions);

private:
    void unload(const std::string& name);

    bool awaits_list_ = true;
    bool is_listing_ = false;  // from a list until each of its units has answered
    std::map<std::string, Unit> units_;
    // Since the last report:
    std::set<std::string> loaded_;
    std::set<std::string> changed_;
    std::set<std::string> unloaded_;
};

}  // namespace agent::host
