#pragma once
// How far a program is. Its ephemeral znode is /roster/progress/<name>@<node>, and holds a line
// that any client of ZooKeeper can write: "40 copying", or with a result, "failed 40 copying".
//
// Thread:  any; values and pure functions.
// Fails:   parse_progress() returns nothing for any other content.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace agent::jobs {

inline constexpr std::string_view progress_root = "/roster/progress";
inline constexpr std::size_t progress_name_bytes_max = 300;
inline constexpr std::size_t progress_text_bytes_max = 200;
// The name of a job's progress is this and its number.
inline constexpr std::string_view job_progress = "job/";

enum class ProgressState : std::uint8_t { running, done, failed, lost };
constexpr std::array<std::string_view, 4> words(ProgressState) {
    return {"running", "done", "failed", "lost"};
}

struct Progress {
    ProgressState state{};
    unsigned percent = 0;
    std::string text = {};

    bool operator==(const Progress&) const = default;
};

std::string format(const Progress& progress);
// 100 percent without a result is done.
std::optional<Progress> parse_progress(std::string_view line);

struct ProgressName {
    std::string name;
    std::string node = {};  // empty: its client has not said

    auto operator<=>(const ProgressName&) const = default;
};
std::string progress_path(const ProgressName& of);
ProgressName read_progress_name(std::string_view znode);

}  // namespace agent::jobs
