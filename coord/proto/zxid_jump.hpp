#pragma once
// How far zxids jump ahead when a server is restored from a snapshot or recovered without the
// others.
//
// Read by: StateMachine; UniqueIds, whose numbers jump as well; readers of the tree.

#include "coord/proto/records.hpp"

#include <cstdint>

namespace coord {

// A client refuses a server with a lower zxid than it has seen. So this must exceed the number of
// writes since any backup. It is small enough for JSON to represent a sum of such jumps exactly.
inline constexpr std::int64_t zxid_jump = std::int64_t{1} << 40U;

// How often the core has been restored or recovered. The zxids of Apache ZooKeeper advance as far in
// 256 elections.
inline std::int64_t count_restores(Zxid zxid) {
    return static_cast<std::int64_t>(zxid) / zxid_jump;
}

// Whether the core may have lost writes between these two states.
inline bool was_restored(Zxid before, Zxid now) {
    return before != Zxid{} && (now < before || count_restores(now) != count_restores(before));
}

}  // namespace coord
