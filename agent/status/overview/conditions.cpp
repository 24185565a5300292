#include "agent/status/overview/conditions.hpp"

#include "agent/base/model/field_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>

namespace agent::overview {
namespace {

constexpr std::int64_t second_ms = 1000;

// Free space must grow by as much before a disk no longer counts as nearly full.
constexpr std::uint64_t spare_percent = 2;

Disk with_spare(Disk disk) {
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
        to.emplace(disk_is_full, "the disk of its data has no room for the core");
    for (const auto& disk : notes.disks) {
        auto text = "the disk of " + disk.path + " is nearly full";
        const auto known = before.find(std::string(disk_fills));
        const bool was_so = known != before.end() && known->second == text;
        if (room_on(disk) == Room::none) continue;
        if (room_on(was_so ? with_spare(disk) : disk) == Room::enough) continue;
        to.emplace(disk_fills, std::move(text));
    }
}

// At the cluster's own limit the difference may be measured as 0 and as 2 seconds in turn.
void note_clock(const HostNotes& notes, const Conditions& before, Conditions& to) {
    const bool was_wrong = before.contains(std::string(clock_is_wrong));
    const auto limit = (was_wrong ? 3 : 5) * second_ms;
    if (std::abs(notes.clock_ahead_ms) < limit) return;
    to.emplace(clock_is_wrong,
               notes.clock_ahead_ms > 0 ? "its clock is ahead of the core's"
                                        : "its clock is behind the core's");
}

void note_sinks(const HostNotes& notes, Conditions& to) {
    if (notes.failing_sinks.empty()) return;
    auto names = notes.failing_sinks;
    std::sort(names.begin(), names.end());
    to.emplace(sink_fails, fmt::format("sinks fail: {}", fmt::join(names, ", ")));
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
        use = metric.name.starts_with("roster_http_") ? "HTTPS" : "the core";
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
    const auto last = find_metric(notes.metrics, "roster_backup_last_success_timestamp_seconds");
    const auto interval = find_metric(notes.metrics, "roster_backup_interval_seconds");
    const auto now = static_cast<double>(notes.now_ms) / second_ms;
    if (last > 0 && interval > 0 && now - last > 2 * interval)
        to.emplace(backup_is_late, "it has saved no backup of the core for two intervals");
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
    note_sinks(notes, now);
    note_certificates(notes, now);
    note_backup(notes, now);
    if (!notes.refused.empty())
        now.emplace(configuration_is_refused, "its configuration is refused: " + notes.refused);
    if (!notes.failed_repair.empty()) now.emplace(repair_has_failed, notes.failed_repair);
    for (auto& [name, text] : now) text = valid_utf8(text, condition_bytes_max);
    return now;
}

bool is_wrong_now(std::string_view condition) {
    constexpr std::array wrong{
        disk_is_full, clock_is_wrong, sink_fails, configuration_is_refused, repair_has_failed};
    return std::find(wrong.begin(), wrong.end(), condition) != wrong.end();
}

}  // namespace agent::overview
