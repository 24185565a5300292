#pragma once
// Messages from followers to the leader, in addition to Raft's.
//
// Fed by:  ServerCore of a follower.
// Read by: ServerCore of the leader.
// Fails:   decode_server_message returns nullopt for malformed bytes.

#include "coord/proto/records.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace coord {

// An entry that the leader of this term should propose. It is void in any other term.
struct ForwardedEntry {
    std::uint64_t term = 0;
    std::string_view entry;
};

// The sessions from which a follower has received something since its last report.
struct Touches {
    std::uint64_t term = 0;
    std::vector<SessionId> sessions;
};
// Among the sessions, it says that clients are waiting for the follower. Release 0.5.0 ignores it.
inline constexpr SessionId is_behind_mark{0};

using ServerMessage = std::variant<ForwardedEntry, Touches>;

std::string encode_server_message(const ServerMessage& message);
// The entry of a ForwardedEntry points into `bytes`.
std::optional<ServerMessage> decode_server_message(std::string_view bytes);

}  // namespace coord
