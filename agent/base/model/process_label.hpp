#pragma once
// Describes the process that owns a lock or waits for one, as its znode does.
//
// Fed by:  `roster lock` and similar commands; znodes of any client.
// Read by: /v1/roster/locks, `roster locks`, messages to waiting processes.
// Thread:  any; plain values.
// Holds:   data from other clients is shortened, and its control characters are removed.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace agent {

struct ProcessLabel {
    std::string host = {};
    std::int64_t pid = 0;  // 0: unknown
    std::string user = {};
    std::string command = {};  // of other clients: all their data
};

// The name of a session that locks nothing, but limits the lifetime of a key.
inline constexpr std::string_view expiry_session = "roster kv put --ttl";

// Describes this process, which runs `program`. Without `node`, the system names the host.
ProcessLabel label_of(const std::vector<std::string>& program, const std::string& node = "");

std::string encode(const ProcessLabel& label);
ProcessLabel parse_label(std::string_view znode);

// "host1, pid 4711: rsync -a /srv …"
std::string format(const ProcessLabel& label);

}  // namespace agent
