#pragma once
// Keeps the versions of all sets on a server's agent: submits pushes as jobs, and records how they
// end.
//
// Fed by:  http, once it has checked the caller's right; the cache of jobs; the tree.
// Read by: http.
// Thread:  agent. metrics() may be called from any thread.
// Holds:   a version, its entry in the history and its job are one transaction. A set has one push
//          at a time. Any server may end a push: the result follows from the job alone, and is
//          written only over the records that it was decided on.
// Fails:   JobAnswer::refusal. Ending a push is retried.

#include "agent/status/journal/entry.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/note.hpp"
#include "modules/fleet/files/set_view.hpp"
#include "modules/fleet/jobs/job_engine.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace agent::files {

struct VersionStoreOptions {
    std::function<std::int64_t()> clock_ms;  // the core's, since 1970
    std::function<coord::Note(journal::Entry)> make_note = [](auto) { return coord::Note(); };
};

struct PushRequest {
    std::string set;
    Files files = {};
    bool keeps = false;  // the other files of the decided version
    // Instead of files: an earlier version; 0: the one before the last.
    std::optional<std::uint32_t> rollback = {};
    bool overwrites = false;  // edits
    jobs::Targets targets = {};
    journal::Entry deed = {};  // with `by`
};

struct StoredVersion {
    jobs::Refusal refusal{};
    std::string why = {};
    std::uint32_t number = 0;
    Files files = {};
};

class VersionStore {
public:
    static constexpr bool has_no_problems = true;

    // It does nothing unless `engine` has a cache. Call nothing but start() and stop() then.
    VersionStore(coord::Client& client, jobs::JobEngine& engine, VersionStoreOptions options);
    ~VersionStore();
    VersionStore(const VersionStore&) = delete;
    VersionStore& operator=(const VersionStore&) = delete;

    void start();
    void stop();

    coord::Task<jobs::JobAnswer> push(PushRequest request);
    // 0: the version that is decided for all hosts.
    coord::Task<StoredVersion> read(std::string set, std::uint32_t number);

    // Waits a moment for what was committed before. Returns false if nothing has been read yet.
    coord::Task<bool> catch_up();
    // Returns the sets that were pushed or that hosts take, or only that of this name.
    [[nodiscard]] std::vector<SetView> view(const std::string& only = {}) const;

    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::files
