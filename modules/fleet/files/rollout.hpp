#pragma once
// Decides about a set: which version a host must take, and what a push changes in the records.
//
// Fed by:  Keeper, on each host; VersionStore, on servers.
// Thread:  any; pure functions.
// Holds:   a version becomes decided only if all hosts that voted have staged it, and none has failed
//          to activate it. Otherwise the hosts keep the version before, or go back to it.

#include "modules/fleet/files/records.hpp"
#include "modules/fleet/files/staging_folder.hpp"
#include "modules/fleet/jobs/job.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace agent::files {

inline constexpr std::size_t pushes_max = 50;            // in a history
inline constexpr std::size_t activated_pushes_min = 10;  // stay, however many others follow

// ---- a host

const Label& decided_for(const Decision& decision, const std::string& host);
// Whether the host may have this version now.
bool is_allowed(const Decision& decision, const std::string& host, const Label& label);
// Whether the host may obey a task that says to activate it.
bool may_activate(const Decision& decision, const std::string& host, const Label& label);

struct CatchUp {
    std::optional<Label> take = {};  // activate it without waiting for a task
    bool must_wait = false;          // the host's services must not pass meanwhile

    bool operator==(const CatchUp&) const = default;
};
// `installed`: nothing if it is unknown. `is_returning`: the host has been away, and has not had the
// decided version since.
CatchUp plan_catch_up(const Decision& decision,
                      const std::string& host,
                      const std::optional<InstalledVersion>& installed,
                      bool is_returning);

// ---- a push

// Names the first files that none of the hosts takes: "a, b and 3 more". Empty if there are none.
// `offers`: the hosts' offers of the set. One without names, as of release 0.3.0, may take anything.
std::string name_ignored(const Files& files, const std::vector<const jobs::Offer*>& offers);
// Returns the label of the kept version with these bytes, or the next label.
Label label_for(const History& history, const std::string& digest);
// The version that a rollback takes by default: the one before the last that was activated.
std::optional<Label> find_earlier(const History& history);
// Numbers the push and adds it. Returns the versions that nothing needs any more.
std::vector<Label> add_push(History& history, const Decision& decision, Push push);
// Returns the job for the history's last push.
jobs::Job
make_job(const std::string& set, const History& history, Decision decision, bool overwrites);
std::optional<Label> label_in(const jobs::Params& params);

// Ends the history's last push. `tasks`: by host; they are needed unless the job is done.
void conclude(History& history,
              Decision& decision,
              const jobs::Job& job,
              const std::map<std::string, jobs::HostTask>& tasks);

}  // namespace agent::files
