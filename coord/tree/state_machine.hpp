#pragma once
// The replicated state: znodes and sessions. Applies committed commands; returns responses and
// events.
//
// Fed by:  RequestProcessor, with every committed command in log order, the same on every server.
// Read by: RequestProcessor, for local reads and snapshots.
// Thread:  coord. No clock, no lock, no I/O: commands carry the time.
// Holds:   the same commands in the same order give the same snapshot bytes.

#include "coord/base/result.hpp"
#include "coord/tree/command.hpp"
#include "coord/tree/origin.hpp"
#include "coord/tree/outcome.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace coord {

struct SessionView {
    SessionId id{};
    std::chrono::milliseconds timeout{};
    PasswordHash password_hash;
    std::uint64_t owner = 0;  // the server that its client is connected to
};

struct ZnodeView {
    std::string_view data;  // valid until the next command
    Stat stat;
};

class StateMachine {
public:
    StateMachine();
    ~StateMachine();
    StateMachine(StateMachine&&) noexcept;
    StateMachine& operator=(StateMachine&&) noexcept;

    // Starts an entry with this origin, committed in this term. Returns false if it must be skipped
    // as a duplicate.
    bool
    begin(const Origin& origin, std::uint64_t term, std::int32_t version = FormatVersions().oldest);
    // Applies one command of the entry.
    Outcome apply(const Command& command);

    // Supports exists, get_data, get_acl, get_children, get_children2, multi_read, get_ephemerals,
    // get_all_children_number, and follow with the verb `list`. `ids` are the client's; world:anyone
    // is implied.
    [[nodiscard]] ReadOutcome read(OpCode op,
                                   std::string_view body,
                                   SessionId session,
                                   const std::vector<Id>& ids,
                                   const ReadLimits& limits = {}) const;
    [[nodiscard]] CatchUp catch_up(const SetWatchesRequest& request) const;
    // Returns true if a client with these ids may receive the event: its znode's ACL at the time of
    // the change must permit READ.
    [[nodiscard]] static bool may_receive(const Event& event, const std::vector<Id>& ids);

    [[nodiscard]] std::uint64_t last_run_of(std::uint64_t member) const;  // see OriginTable
    [[nodiscard]] Zxid last_zxid() const;
    [[nodiscard]] std::string_view members() const;  // as last written by publish_members
    [[nodiscard]] std::optional<ZnodeView> find_znode(std::string_view path) const;  // ignores ACLs
    [[nodiscard]] std::optional<SessionView> find_session(SessionId id) const;
    [[nodiscard]] std::vector<SessionView> sessions() const;  // ordered by id
    // Counts, for each server, its sessions that have an ephemeral znode below this path.
    [[nodiscard]] std::map<std::uint64_t, std::size_t> count_sessions(std::string_view below) const;
    // Container and TTL znodes due for removal at `now_ms`, up to `limit`.
    [[nodiscard]] std::vector<std::string> due_for_removal(std::int64_t now_ms,
                                                           std::size_t limit) const;

    [[nodiscard]] std::size_t znode_count() const;
    [[nodiscard]] std::size_t ephemeral_count() const;
    [[nodiscard]] std::size_t data_bytes() const;                     // approximate: paths and data
    [[nodiscard]] std::size_t bytes_of(std::string_view path) const;  // 0 if there is no such znode
    // Up to `max` quotas.
    [[nodiscard]] std::vector<QuotaView> quotas(std::size_t max) const;
    // Each session with its ephemeral paths, for the four-letter word `dump`.
    [[nodiscard]] std::vector<std::pair<SessionId, std::vector<std::string>>> ephemerals() const;

    // Size of each child of the root, with everything below it.
    struct Extent {
        std::uint64_t znodes = 0;
        std::uint64_t bytes = 0;  // paths and data
    };
    [[nodiscard]] std::map<std::string, Extent> extents() const;

    // Starts a snapshot of the current state. The returned function appends the next slice of about
    // `znodes` znodes and returns whether there is more. apply() may be called between slices and
    // does not change the snapshot. Only one snapshot at a time; the function must not outlive this
    // object. Destroying it ends the snapshot.
    [[nodiscard]] std::function<bool(std::string& out, std::size_t znodes)> cut_snapshot();

    // Restores the state from a complete snapshot. `next` replaces the content of `chunk` with the
    // next bytes, and returns false at the end. Fails with Errc::marshalling_error.
    static Result<StateMachine> restore(const std::function<bool(std::string& chunk)>& next,
                                        FormatVersions versions = {});

private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace coord
