#include "modules/fleet/commands/share_tables.hpp"

#include "agent/cli/reply.hpp"
#include "agent/cli/table.hpp"
#include "modules/fleet/commands/job_lines.hpp"
#include "modules/fleet/shares/records.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace agent::cli::fleet {
namespace {

using Percents = std::map<std::string, std::int64_t>;  // by the name of the progress

ShownWorker read_worker(const JsonReader& in) {
    std::vector<shares::Part> parts;
    if (const auto* list = in.find("Parts")) read_value(in, "Parts", *list, parts);
    return {in.text("Host"), in.number("PID"), {parts.begin(), parts.end()}};
}

void add_share_rows(const ShownShare& share, const Percents& percents, std::vector<Row>& rows) {
    const auto top = rows.size();
    rows.emplace_back();
    std::int64_t all_percent = 100 * share.done;
    std::size_t running = 0;
    for (const auto& [host, pid, parts] : share.workers) {
        std::int64_t sum = 0;
        bool has_reported = false;
        for (const auto part : parts) {
            const auto found = percents.find(shares::progress_name(share.name, part));
            has_reported = has_reported || found != percents.end();
            if (found != percents.end()) sum += found->second;
        }
        all_percent += sum;
        running += parts.size();
        rows.push_back({"",
                        or_dash(printable(host)) + (pid == 0 ? "" : ", pid " + std::to_string(pid)),
                        has_reported ? format_bar(sum / std::ssize(parts)) : "-",
                        or_dash(shares::format_ranges(parts))});
    }
    rows[top] = {
        printable(share.name),
        share.workers.empty() ? "none" : "all",
        all_percent == 0 ? "-" : format_bar(all_percent / std::max<std::int64_t>(share.parts, 1)),
        std::to_string(share.done) + " done, " + std::to_string(running) + " running, " +
            std::to_string(share.waiting) + " waiting"};
}

}  // namespace

ShownShare read_share(const JsonReader& in) {
    return {in.text("Name"),
            in.number("Parts"),
            in.number("Done", 0, shares::parts_max),
            in.number("Waiting"),
            read_list(in, "Workers", read_worker)};
}

std::string format_shares(const std::vector<ShownShare>& all,
                          const std::vector<ShownProgress>& progress) {
    Percents percents;
    for (const auto& one : progress)
        if (one.state == "running") percents[one.name] = one.percent;
    std::vector<Row> rows{{"SHARE", "WORKER", "PROGRESS", "PARTS"}};
    for (const auto& share : all) add_share_rows(share, percents, rows);
    return all.empty() ? "" : format_table(std::move(rows));
}

void thin_out_parts(std::vector<ShownProgress>& progress, std::size_t parts_max) {
    std::size_t kept = 0;
    std::erase_if(progress, [&](const ShownProgress& one) {
        if (!one.name.starts_with(shares::progress_prefix)) return false;
        return one.state == "done" || one.state == "lost" || ++kept > parts_max;
    });
}

}  // namespace agent::cli::fleet
