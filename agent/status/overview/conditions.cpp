#include "agent/status/overview/conditions.hpp"

#include "agent/base/model/field_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <tuple>

namespace agent::overview {
namespace {

constexpr std::int64_t second_ms = 1000;

constexpr const char* disk_fills = "disk_nearly_full";
constexpr const char* certificate_ends = "certificate_ending";
constexpr const char* backup_is_late = "backup_overdue";

// Free space must grow by as much before a disk no longer counts as nearly full.
constexpr std::uint64_t spare_percent = 2;

host::Disk with_spare(host::Disk disk) {
    const auto less = [](std::uint64_t free, std::uint64_t all) {
        return free - std::min(free, all / 100 * spare_percent);
    };
    disk.free_bytes = less(disk.free_bytes, disk.bytes);
    disk.free_files = less(disk.free_files, disk.files);
    return disk;
}

void note_disks(const HostNotes& notes, const Conditions& before, Conditions& to) {
    if (auto full = describe_full(notes.disks); !full.empty())
        to.emplace(disk_is_full, std::move(full));
    else if (find_metric(notes.metrics, "roster_raft_disk_full") != 0)
        to.emplace(disk_is_full, "the disk of its data directory has no room for the core");
    for (const auto& disk : notes.disks) {
        auto text = "the disk of " + disk.path + " is nearly full";
        const auto known = before.find(disk_fills);
        const bool was_so = known != before.end() && known->second == text;
        if (room_on(disk) == host::Room::none) continue;
        if (room_on(was_so ? with_spare(disk) : disk) == host::Room::enough) continue;
        to.emplace(disk_fills, std::move(text));
    }
}

// At the cluster's own limit the difference may be measured as 0 and as 2 seconds in turn.
void note_clock(const HostNotes& notes, const Conditions& before, Conditions& to) {
    const bool was_wrong = before.contains(clock_is_wrong);
    const auto limit = (was_wrong ? 3 : 5) * second_ms;
    if (std::abs(notes.clock_ahead_ms) < limit) return;
    to.emplace(clock_is_wrong,
               notes.clock_ahead_ms > 0 ? "its clock is ahead of the core's"
                                        : "its clock is behind the core's");
}

// The certificates of a cluster's own authority are renewed long before.
void note_certificates(const HostNotes& notes, Conditions& to) {
    constexpr std::chrono::seconds notice = std::chrono::hours(24 * 14);
    double first = 0;
    std::string_view use = "the core";
    for (const auto& metric : notes.metrics) {
        const bool is_end = metric.name.ends_with("_certificate_expiry_seconds");
        if (!is_end || metric.value <= 0 || (first != 0 && metric.value >= first)) continue;
        first = metric.value;
        use = metric.name.starts_with("roster_http_")  ? "HTTPS"
              : metric.name.starts_with("roster_dns_") ? "DNS"
                                                       : "the core";
    }
    const auto now = static_cast<double>(notes.now_ms) / second_ms;
    if (first == 0 || first - now > static_cast<double>(notice.count())) return;
    const std::chrono::sys_seconds end{std::chrono::seconds(static_cast<std::int64_t>(first))};
    const std::chrono::year_month_day day{std::chrono::floor<std::chrono::days>(end)};
    to.emplace(certificate_ends,
               fmt::format("its certificate for {} expires on {}-{:02}-{:02}",
                           use,
                           static_cast<int>(day.year()),
                           static_cast<unsigned>(day.month()),
                           static_cast<unsigned>(day.day())));
}

// A server that has never saved a backup has begun lately, or has reported an error.
void note_backup(const HostNotes& notes, Conditions& to) {
    const auto interval = find_metric(notes.metrics, "roster_backup_interval_seconds");
    if (interval > 0 && notes.backup_age > std::chrono::duration<double>(2 * interval))
        to.emplace(backup_is_late, "it has saved no backup of the core for two intervals");
}

Problems as_problems(const Conditions& conditions, std::int64_t since_ms) {
    constexpr std::array wrong{
        disk_is_full, clock_is_wrong, sink_fails, configuration_is_refused, repair_has_failed};
    Problems problems;
    for (const auto& [name, text] : conditions) {
        const bool is_wrong = std::find(wrong.begin(), wrong.end(), name) != wrong.end();
        problems.push_back({.name = name,
                            .text = text,
                            .severity = is_wrong ? Severity::problem : Severity::soon,
                            .since_ms = since_ms});
    }
    return problems;
}

// The last line stands for all that find no room.
void limit_problems(Problems& problems) {
    if (problems.size() > problems_max) {
        const auto more = problems.size() - problems_max + 1;
        problems.resize(problems_max);
        problems.back() = {.name = "more_problems",
                           .text = "its agent knows of " + std::to_string(more) +
                                   " more problems: see its log",
                           .severity = problems.back().severity};
    }
    for (auto& problem : problems) {
        for (auto* text : {&problem.text, &problem.about, &problem.service})
            *text = valid_utf8(*text, problem_bytes_max);
        if (problem.next.size() > problem_bytes_max) problem.next.clear();
    }
}

}  // namespace

double find_metric(const std::vector<coord::Metric>& metrics, std::string_view name) {
    const auto found =
        std::find_if(metrics.begin(), metrics.end(), [&](auto& one) { return one.name == name; });
    return found == metrics.end() ? 0 : found->value;
}

Conditions note_conditions(const HostNotes& notes, const Conditions& before) {
    Conditions now;
    note_disks(notes, before, now);
    note_clock(notes, before, now);
    note_certificates(notes, now);
    note_backup(notes, now);
    return now;
}

Problems list_problems(const Conditions& conditions,
                       Problems of_parts,
                       const Problems& before,
                       std::int64_t now_ms) {
    auto all = as_problems(conditions, 0);
    std::sort(of_parts.begin(), of_parts.end(), [](const auto& a, const auto& b) {
        return std::tie(a.name, a.about, a.text) < std::tie(b.name, b.about, b.text);
    });
    add_problems(all, of_parts);
    all.erase(std::unique(all.begin(), all.end()), all.end());
    std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
        return a.severity < b.severity;
    });
    limit_problems(all);
    for (auto& problem : all) {
        const auto known = std::find_if(
            before.begin(), before.end(), [&](const auto& one) { return one.is_same(problem); });
        problem.since_ms = known == before.end() ? now_ms : known->since_ms;
    }
    return all;
}

Conditions sum_up(const Problems& problems) {
    Conditions conditions;
    for (const auto& problem : problems)
        if (conditions.size() < conditions_max)
            conditions.emplace(problem.name, valid_utf8(problem.text, condition_bytes_max));
    return conditions;
}

Problems problems_of(const NodeRecord& host, std::int64_t since_ms) {
    return host.problems.empty() ? as_problems(host.conditions, since_ms) : host.problems;
}

bool is_of_host(const Problem& problem) {
    constexpr std::array names{disk_is_full,
                               disk_fills,
                               clock_is_wrong,
                               certificate_ends,
                               backup_is_late,
                               name_is_taken,
                               host_is_revoked};
    return std::find(names.begin(), names.end(), problem.name) != names.end();
}

}  // namespace agent::overview
