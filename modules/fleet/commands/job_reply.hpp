#pragma once
// Jobs and progress as the agent reports them, and their parts in words.
//
// Fed by:  the commands that show jobs or locks.
// Thread:  any; pure functions.

#include "agent/base/model/field_reader.hpp"
#include "agent/cli/console.hpp"
#include "modules/fleet/jobs/job.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace agent::cli::fleet {

struct ShownProgress {
    std::string name;
    std::string node;
    std::string state;
    std::int64_t percent = 0;
    std::string text;
    std::int64_t updated_ms = 0;
};

struct ShownTask {
    std::string node;
    std::string step;
    jobs::TaskState state{};
    std::string why;
    std::string output;
    std::int64_t output_bytes = 0;
    std::optional<std::int64_t> percent;
    std::string text;  // of its progress
    std::string warning = {};
};

struct ShownJob {
    std::int64_t id = 0;
    std::string title;  // "restart-web instance=a", "files web version=7"
    std::string state;
    std::string step;  // empty if it has only one
    std::string why;
    std::string by;
    std::string reason;
    std::int64_t hosts = 0;
    std::int64_t batch = 0;
    std::int64_t created_ms = 0;
    std::map<jobs::TaskState, std::int64_t> counts;
    std::vector<std::string> nodes;  // only in the reply to a new job
    std::vector<std::string> away;
    std::vector<ShownTask> tasks;
    std::vector<std::string> left_out = {};
};

ShownJob read_job(const JsonReader& in);
ShownProgress read_progress(const JsonReader& in);

// "[########------------]  40%"
std::string format_bar(std::int64_t percent);
// The same, with its text.
std::string format_progress(std::int64_t percent, const std::string& text);
// "3 done, 1 running, 6 waiting"
std::string format_counts(const ShownJob& job);
// The share of the hosts whose task is over.
std::int64_t percent_of(const ShownJob& job);
// Paints the state of a job, a task or progress.
std::string paint_job_state(const Console& console, std::string_view state);

}  // namespace agent::cli::fleet
