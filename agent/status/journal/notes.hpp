#pragma once
// Notes in the tree about what people did, so that every agent's journal names the author.
//
// Fed by:  http, with the caller of each request that changes what others have.
// Read by: Journal, on every agent, through a Mirror of /roster/journal.
// Thread:  agent.
// Holds:   a note is committed together with its change if that is one write. The znode's name
//          has the host that wrote it, and agents may only create notes of their own host.
//          Notes stay for an hour, and at most 1,000 of them: by then all agents that run have them.
// Fails:   the change happens in any case. If the ensemble refuses the note, only this agent's journal
//          has it. Above 20 notes a second, and 1,000 at once, the rest are left out, and counted.

#include "agent/status/journal/journal.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/mirror.hpp"
#include "coord/recipe/note.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace agent::journal {

inline constexpr std::string_view notes_root = "/roster/journal";
inline constexpr std::size_t notes_max = 1000;
inline constexpr std::chrono::hours notes_kept{1};

struct NotesOptions {
    std::string node;
    std::function<std::int64_t()> clock_ms;  // the core's, in milliseconds since 1970
    bool may_remove_all = false;             // also those of other hosts: on the core's servers
};

class Notes {
public:
    static constexpr bool has_no_problems = true;

    Notes(coord::Client& client, Journal& journal, NotesOptions options);
    ~Notes();
    Notes(const Notes&) = delete;
    Notes& operator=(const Notes&) = delete;

    void start();
    void stop();

    // For a change that is one write: pass it to that. `entry` needs no time and no index.
    coord::Note make(Entry entry);
    // For all other changes, once they are done.
    void write(Entry entry);
    // Completes when the journal has the notes up to `zxid`; see TreeCache::reached().
    coord::Task<coord::Result<void>> reached(coord::Zxid zxid, std::chrono::milliseconds patience);
    [[nodiscard]] const coord::Mirror<Entry>::Entries& entries() const;
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::journal
