#pragma once
// How an agent ends.
//
// Fed by:  signals and the HTTP API, through Agent.
// Read by: parts that leave something for the next process.
// Thread:  any.

#include <cstdint>

namespace agent::host {

enum class Ending : std::uint8_t {
    restarts,  // the next process goes on with the session, the sockets and the links
    leaves,    // the host's services go at once
};

}  // namespace agent::host
