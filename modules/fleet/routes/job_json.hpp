#pragma once
// Writes jobs, tasks, offers and progress as the API shows them.
//
// Fed by:  the handlers in jobs.cpp.
// Thread:  agent, which owns the index; pure functions.

#include "agent/cluster/rights/rules.hpp"
#include "http/server/gate.hpp"
#include "modules/fleet/jobs/job_index.hpp"

#include <boost/json.hpp>

#include <cstdint>
#include <functional>
#include <string_view>

namespace http::fleet {

// The resource whose right covers jobs of this kind.
agent::rights::Resource resource_of(std::string_view kind);

boost::json::object encode_job_record(agent::jobs::Number number, const agent::jobs::Job& job);
// The newest first, without their tasks; and all progress outside of jobs.
boost::json::object encode_jobs(const agent::jobs::JobIndex& index, const Principal& who);
// With the tasks that have changed after the stamp `since`. `index` must have the job.
boost::json::object encode_job(const agent::jobs::JobIndex& index,
                               agent::jobs::Number number,
                               const Principal& who,
                               std::uint64_t since);
// Hosts that allow a command with the same parameters are one entry.
boost::json::array
encode_commands(const agent::jobs::JobIndex& index,
                const Principal& who,
                const std::function<bool(const std::string& host)>& has_left = {});

}  // namespace http::fleet
