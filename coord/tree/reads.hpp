#pragma once
// The read operations: their responses, and the watches to set with them.
//
// Fed by:  StateMachine::read.
// Thread:  coord.
// Fails:   in the outcome: no_node, no_auth, bad_arguments, marshalling_error; throttled_op if the
//          response would be too large; unimplemented for other operations.
// Source:  ZooKeeper 3.8.4 FinalRequestProcessor.

#include "coord/tree/access.hpp"
#include "coord/tree/data_tree.hpp"
#include "coord/tree/listing_cache.hpp"
#include "coord/tree/outcome.hpp"
#include "coord/tree/session_table.hpp"

#include <string_view>
#include <vector>

namespace coord {

class Reads {
public:
    struct Sources {
        const DataTree& tree;
        const SessionTable& sessions;
        ListingCache& listings;
    };

    Reads(Sources sources, SessionId session, const std::vector<Id>& ids, const ReadLimits& limits)
        : tree_(sources.tree),
          sessions_(sources.sessions),
          listings_(sources.listings),
          session_(session),
          access_(tree_, ids),
          limits_(limits) {}

    [[nodiscard]] ReadOutcome read(OpCode op, std::string_view body) const;

private:
    [[nodiscard]] ReadOutcome exists(const ReadRequest& request) const;
    [[nodiscard]] ReadOutcome get_data(const ReadRequest& request) const;
    [[nodiscard]] ReadOutcome get_children(const ReadRequest& request, bool with_stat) const;
    [[nodiscard]] ReadOutcome list_page(std::string_view body) const;
    [[nodiscard]] ReadOutcome get_acl(std::string_view path) const;
    [[nodiscard]] ReadOutcome count_descendants(std::string_view path) const;
    [[nodiscard]] ReadOutcome get_ephemerals(std::string_view prefix) const;
    [[nodiscard]] ReadOutcome multi_read(std::string_view body) const;

    [[nodiscard]] bool may(std::int32_t perms, NodeId id) const { return access_.may(perms, id); }
    // Returns ok, or why the znode cannot be read.
    [[nodiscard]] Errc readable(NodeId id, std::int32_t perms) const;

    const DataTree& tree_;
    const SessionTable& sessions_;
    ListingCache& listings_;
    SessionId session_;
    Access access_;
    const ReadLimits& limits_;
};

// Returns the changes that the watches have missed since request.relative_zxid.
CatchUp catch_up(const DataTree& tree, const SetWatchesRequest& request);

}  // namespace coord
