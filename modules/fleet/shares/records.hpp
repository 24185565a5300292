#pragma once
// The znodes of a share of work, and their limits.
//
//   /roster/shares/<name>                  {"parts":100}
//                        /workers/<worker>   ephemeral: the process, and the parts that it holds
//                        /parts/<number>   ephemeral: the part's lock. Persistent: the part is done
//                        /done             its version counts the parts that are done
//
// Thread:  any; pure functions.
// Fails:   decoding returns nothing for what is malformed or too large.

#include "agent/base/model/process_label.hpp"
#include "modules/fleet/shares/plan.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace agent::shares {

inline constexpr std::string_view shares_root = "/roster/shares";
inline constexpr std::size_t shares_max = 1000;
inline constexpr std::size_t name_bytes_max = 100;
inline constexpr std::uint32_t parts_max = 100'000;
inline constexpr std::size_t workers_max = 1000;     // of one share
inline constexpr std::uint32_t capacity_max = 1000;  // the changes of all parts fit one request
inline constexpr std::uint32_t default_capacity = 200;

bool is_share_name(std::string_view name);

// The program of a part reports its progress as "share/index/17".
inline constexpr std::string_view progress_prefix = "share/";
std::string progress_name(const std::string& share, Part part);

struct SharePaths {
    explicit SharePaths(std::string_view name);
    [[nodiscard]] std::string part(Part number) const;

    std::string root;
    std::string workers;
    std::string parts;
    std::string done;
};

std::string encode_size(std::uint32_t parts);
std::optional<std::uint32_t> decode_size(std::string_view znode);

struct WorkerRecord {
    ProcessLabel process = {};
    Parts parts = {};
};

std::string encode(const WorkerRecord& record);
std::optional<WorkerRecord> decode_worker(std::string_view znode);

}  // namespace agent::shares
