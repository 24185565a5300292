#pragma once
// The records about sets of files, and their znodes.
//
//   /roster/files/<set>                    a Decision; hosts watch it
//   /roster/files/<set>/history            a History
//   /roster/files/<set>/history/<number>   the files of a version; never changed
//   /roster/placed/<node>                  a Report; ephemeral
//
// Thread:  any; these are values.
// Holds:   only agents of servers write below /roster/files, and each host its own report.
// Fails:   decoding returns an error message for a malformed or oversized record.

#include "modules/fleet/files/version.hpp"

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::files {

inline constexpr std::string_view files_root = "/roster/files";
inline constexpr std::string_view reports_root = "/roster/placed";
inline constexpr std::size_t sets_max = 1000;
inline constexpr std::size_t report_bytes_max = 512U << 10U;
inline constexpr std::size_t told_bytes_max = 1024;  // of a reason or an error

// A push is a job with these words. Its parameters are those of its label, and these.
inline constexpr const char* job_kind = "files";
inline constexpr const char* stage_step = "stage";
inline constexpr const char* activate_step = "activate";
inline constexpr const char* version_param = "version";
inline constexpr const char* digest_param = "digest";
inline constexpr const char* push_param = "push";  // Push::serial
inline constexpr const char* overwrite_param = "overwrite";
inline constexpr const char* ignored_param = "ignored";  // see name_ignored()

// Hosts that a push with --on has given another version than the rest.
struct Group {
    Label label = {};
    std::vector<std::string> hosts = {};  // sorted

    bool operator==(const Group&) const = default;
};

struct Decision {
    Label common = {};  // of all hosts that are in no group
    std::vector<Group> groups = {};
    // All hosts have staged it, and now take it in their tasks. Until the push ends, a host may have
    // either version.
    std::optional<Label> rolling = {};
    std::vector<Label> withdrawn = {};  // were rolling, but failed on a host; the newest last

    bool operator==(const Decision&) const = default;
};

enum class Outcome : std::uint8_t {
    running,
    activated,
    refused,    // no host has activated it
    withdrawn,  // the hosts that had activated it go back
};
constexpr std::array<std::string_view, 4> words(Outcome) {
    return {"running", "activated", "refused", "withdrawn"};
}

struct Push {
    std::uint32_t serial = 0;  // within its set; the first is 1
    Label label = {};
    std::uint32_t files = 0;
    bool is_rollback = false;
    std::string on = {};  // the choice of hosts, as typed; empty: all
    std::string by = {};
    std::string reason = {};
    std::int64_t time_ms = 0;  // since 1970
    // These are set when it ends:
    std::uint32_t job = 0;
    Outcome outcome{};
    std::string why = {};

    bool operator==(const Push&) const = default;
};

struct History {
    std::uint32_t last_number = 0;  // of a version; numbers are never used twice
    std::vector<Label> kept = {};   // the versions that have a znode
    std::vector<Push> pushes = {};  // the newest last; only that one may be running

    bool operator==(const History&) const = default;
};

// The state of one set on a host.
struct SetReport {
    Label label = {};
    std::string error = {};  // why it cannot take the decided version
    std::string edits = {};  // which files were edited by hand
    std::string note = {};   // where the last activation has kept such edits

    bool operator==(const SetReport&) const = default;
};
struct Report {
    std::map<std::string, SetReport> sets = {};

    bool operator==(const Report&) const = default;
};

// clang-format off
constexpr auto fields_of(const Group*) {
    return std::tuple{
        Field{&Group::label, {.znode = "version"}},
        Field{&Group::hosts, {.znode = "hosts"}},
    };
}
constexpr auto fields_of(const Decision*) {
    return std::tuple{
        Field{&Decision::common, {.znode = "version"}},
        Field{&Decision::groups, {.znode = "groups"}},
        Field{&Decision::rolling, {.znode = "rolling"}},
        Field{&Decision::withdrawn, {.znode = "withdrawn"}},
    };
}
constexpr auto fields_of(const Push*) {
    return std::tuple{
        Field{&Push::serial, {.consul = "Push", .znode = "serial"}},
        Field{&Push::label, {.znode = "version"}},
        Field{&Push::files, {.consul = "Files", .znode = "files"}},
        Field{&Push::is_rollback, {.consul = "Rollback", .znode = "rollback"}},
        Field{&Push::on, {.consul = "On", .znode = "on"}},
        Field{&Push::by, {.consul = "By", .znode = "by"}},
        Field{&Push::reason, {.consul = "Reason", .znode = "reason"}},
        Field{&Push::time_ms, {.consul = "TimeMs", .znode = "time"}},
        Field{&Push::job, {.consul = "Job", .znode = "order"}},
        Field{&Push::outcome, {.consul = "Outcome", .znode = "outcome"}},
        Field{&Push::why, {.consul = "Why", .znode = "why"}},
    };
}
constexpr auto fields_of(const History*) {
    return std::tuple{
        Field{&History::last_number, {.znode = "last"}},
        Field{&History::kept, {.znode = "kept"}},
        Field{&History::pushes, {.znode = "pushes"}},
    };
}
constexpr auto fields_of(const SetReport*) {
    return std::tuple{
        Field{&SetReport::label, {.znode = "version"}},
        Field{&SetReport::error, {.znode = "error"}},
        Field{&SetReport::edits, {.znode = "edits"}},
        Field{&SetReport::note, {.znode = "note"}},
    };
}
constexpr auto fields_of(const Report*) {
    return std::tuple{Field{&Report::sets, {.znode = "sets"}}};
}
// clang-format on

std::string encode(const Decision& decision);
std::string encode(History history);  // these two cut their texts to the limit
std::string encode(Report report);
Parsed<Decision> decode_decision(std::string_view json);
Parsed<History> decode_history(std::string_view json);
Parsed<Report> decode_report(std::string_view json);

std::string decision_path(std::string_view set);
std::string history_path(std::string_view set);
std::string version_path(std::string_view set, std::uint32_t number);
std::string report_path(std::string_view node);

}  // namespace agent::files
