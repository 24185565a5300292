#pragma once
// How many ephemeral znodes a session can have without harm to its ensemble.
//
// Fed by:  Client.
// Read by: writers of many ephemerals.
// Source:  ZooKeeper's PrepRequestProcessor (closeSession) and BinaryInputArchive.checkLength.

#include <cstddef>
#include <limits>
#include <string_view>

namespace coord {

// Apache ZooKeeper ends a session with one transaction that has the paths of all its ephemerals
// (CloseSessionTxn). It writes one above jute.maxbuffer, but may fail to read it: the ensemble then
// stops, and cannot load its log. So these paths must fit into `bytes_max`.
struct EphemeralRoom {
    std::size_t bytes_max = std::numeric_limits<std::size_t>::max();
    std::size_t per_path = 0;  // its length field, and the chroot

    [[nodiscard]] bool is_limited() const { return per_path != 0; }
    [[nodiscard]] bool holds(std::size_t paths, std::size_t path_bytes) const {
        return path_bytes + paths * per_path <= bytes_max;
    }
};

inline constexpr std::string_view session_is_full =
    "Apache ZooKeeper cannot end a session with more or longer paths. Use fewer or shorter names "
    "and ids, or raise jute.maxbuffer on all its servers and then coord.jute_maxbuffer here";

}  // namespace coord
