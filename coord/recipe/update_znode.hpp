#pragma once
// Changes a znode that other clients may change at the same time.
//
// Fed by:  stores that keep several things in one znode, or let several agents write one.
// Thread:  the Client's.
// Holds:   no write is lost: the znode is read, edited and written, and read again if another
//          client has written it meanwhile.
// Fails:   the client's error; a conflict after 100 attempts.

#include "coord/base/async.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/note.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace coord {

// Whether a write failed because another client came first: read again, and decide again.
bool is_conflict(const Error& error);

// The error of a multi, or else that of the operation that failed; empty: it is committed.
Error error_of(const Result<MultiResult>& done);
// Commits all of `ops` or none, for a caller that needs only the error.
Task<Error> commit_all(Client& client, std::vector<Op> ops, Note note = {});

// Changes `content` in place: reset it to remove the znode, leave it alone to write nothing. It is
// empty, and `stat` too, if there is no such znode. May be called several times.
using ZnodeEdit = std::function<void(std::optional<std::string>& content, const Stat& stat)>;

// `parent`: how to create the parent if it is missing. `note`: committed together with the write.
Task<Error> update_znode(Client& client,
                         std::string path,
                         ZnodeEdit edit,
                         CreateMode parent = CreateMode::persistent,
                         Note note = {});

}  // namespace coord
