#pragma once
// registrations.json: keyed JSON lines. The last line of a key wins. A line with all drains also
// replaces those of single drains, which earlier releases do not know.
//
// Fed by:  Registrar, one line per change.
// Read by: Registrar, at its start.
// Thread:  agent. A separate thread waits for the disk; concurrent writers share one fdatasync.
// Holds:   a line survives a crash of the agent once flush() returns (it is in the page cache), and a
//          power failure once durable() completes. When most lines are outdated, the file is
//          replaced atomically: a new file is written, synced and renamed. An incomplete last line
//          was never durable and is dropped.
// Fails:   load() throws std::runtime_error, which names the file, and changes nothing. durable()
//          returns later errors. The next line after at least a second rewrites the whole file.

#include "agent/base/host/threads.hpp"
#include "coord/base/async.hpp"
#include "coord/base/result.hpp"

#include <boost/asio/io_context.hpp>

#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace agent::registry {

// The keys, or their prefixes.
inline constexpr std::string_view service_key = "service/";  // and its id
inline constexpr std::string_view check_key = "check/";      // and its id
inline constexpr std::string_view leaving_key = "leaving/";  // and the path of a znode
inline constexpr std::string_view drained_key = "drained";
inline constexpr std::string_view recent_drain_key = "drained/";  // and a service's id
inline constexpr std::string_view node_key =
    "node";  // for the first release: see earlier_release.hpp

inline std::string to_key(std::string_view kind, std::string_view id) {
    return std::string(kind).append(id);
}

class RegistrationsFile {
public:
    using Write = std::function<void(std::string_view key, std::string_view json)>;
    // Passes every current line to `write`, to rewrite the file.
    using Everything = std::function<void(const Write& write)>;

    // With an empty path nothing is stored, and everything succeeds. `stamp` is called after a write
    // that the last stamp does not cover: see host::stamp_file().
    RegistrationsFile(
        boost::asio::io_context& io,
        host::Threads& threads,
        std::filesystem::path path,
        Everything everything,
        std::function<void()> stamp = [] {});
    ~RegistrationsFile();
    RegistrationsFile(const RegistrationsFile&) = delete;
    RegistrationsFile& operator=(const RegistrationsFile&) = delete;

    // The lines by key, without erased keys. Each is valid JSON.
    std::map<std::string, std::string> load();
    // Call it after the change: everything() must already include it.
    void put(std::string_view key, std::string_view json);
    void erase(std::string_view key);
    // Writes the lines of these calls together. Call it before the next change.
    void flush();
    coord::Task<coord::Result<void>> durable();

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::registry
