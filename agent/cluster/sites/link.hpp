#pragma once
// One connection between two sites, after each has proved to the other who it is.
//
// Fed by:  Links, on the server that has dialled it or accepted it.
// Read by: Exchange, which gives the frames their meaning.
// Thread:  agent.
// Holds:   frames arrive whole and in order. There is one read and one write at a time. Nothing here
//          has a timeout: the reader closes a link that is silent.

#include "coord/base/async.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace agent::sites {

inline constexpr std::size_t frame_bytes_max = std::size_t{2} << 20U;

// The instances that this site gives to another.
struct ExportTerms {
    std::vector<std::string> services = {};  // names and "prefix*"; empty: all
    bool wan = false;                        // only the tagged addresses `wan`

    bool operator==(const ExportTerms&) const = default;
};

class Link {
public:
    Link() = default;
    Link(const Link&) = delete;
    Link& operator=(const Link&) = delete;
    virtual ~Link() = default;

    // Returns nothing once the link has ended. A frame above frame_bytes_max ends it.
    virtual coord::Task<std::optional<std::string>> read() = 0;
    // Returns false once the link has ended.
    virtual coord::Task<bool> write(std::string frame) = 0;
    // Ends a read and a write that are waiting. It may be called twice.
    virtual void close() = 0;
};

// Uses the link to `site` until it ends.
using LinkUser = std::function<coord::Task<void>(
    std::string site, ExportTerms terms, std::shared_ptr<Link> link)>;

}  // namespace agent::sites
