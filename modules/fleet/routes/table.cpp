// Tested by: tests/system/rights_test.py
#include "modules/fleet/routes/table.hpp"

#include "http/needs.hpp"
#include "modules/fleet/routes/coordination.hpp"
#include "modules/fleet/routes/files.hpp"
#include "modules/fleet/routes/jobs.hpp"
#include "modules/fleet/routes/progress.hpp"
#include "modules/fleet/routes/shares.hpp"

namespace http::fleet {
namespace {

constexpr Inputs a_body{.has_body = true};
constexpr Inputs an_entry{.has_body = true, .is_body_opaque = true};
constexpr Inputs waiting{.values = "index wait max_stale", .flags = "consistent cached"};
constexpr Inputs a_version{.values = "version"};
constexpr Inputs a_count{.values = "count"};
constexpr Inputs job_query{.values = "index wait max_stale", .flags = "changes consistent cached"};

constexpr Route table[] = {
    {.pattern = "/v1/roster/commands", .get = {needs::show_commands, get_commands, waiting}},
    {.pattern = "/v1/roster/commands/", .put = {needs::run_command, put_command, a_body}},
    {.pattern = "/v1/roster/files", .get = {needs::show_sets, get_file_sets}},
    {.pattern = "/v1/roster/files/",
     .get = {needs::read_set, get_file_set, a_version},
     .put = {needs::push_set, put_file_set, a_body}},
    {.pattern = "/v1/roster/ids/", .put = {needs::use_sessions, put_ids, a_count}},
    {.pattern = "/v1/roster/jobs", .get = {needs::list_jobs, get_jobs, waiting}},
    {.pattern = "/v1/roster/jobs/",
     .get = {needs::list_jobs, get_job, job_query},
     .remove = {needs::list_jobs, delete_job}},
    {.pattern = "/v1/roster/locks", .get = {needs::read_locks, get_locks}},
    {.pattern = "/v1/roster/locks/",
     .get = {needs::read_sessions, get_lock},
     .remove = {needs::operate, break_lock}},
    {.pattern = "/v1/roster/progress/", .put = {needs::use_sessions, put_progress, a_body}},
    {.pattern = "/v1/roster/progress/job/", .put = {needs::anybody, put_job_progress, a_body}},
    {.pattern = "/v1/roster/queue/",
     .get = {needs::read_sessions, get_queue},
     .put = {needs::use_sessions, put_queue, an_entry},
     .remove = {needs::use_sessions, take_from_queue}},
    {.pattern = "/v1/roster/shares", .get = {needs::read_sessions, get_shares}},
    {.pattern = "/v1/roster/shares/",
     .get = {needs::read_sessions, get_share},
     .put = {needs::use_sessions, put_share, a_body},
     .remove = {needs::operate, delete_share}},
};

}  // namespace

std::span<const Route> route_table() { return table; }

}  // namespace http::fleet
