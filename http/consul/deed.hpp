#pragma once
// Says what a request does, for the journal: to what, and in which word.
//
// Fed by:  handlers that change what others have.
// Thread:  any; pure functions, except tell_journal(), which runs on the http thread.
// Holds:   the token is left out.

#include "agent/consul/transaction.hpp"
#include "agent/status/journal/entry.hpp"
#include "http/server/message.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace http {

// Without its author. A handler adds what only the body has.
agent::journal::Entry name_deed(const Request& request);

// Records what name_deed() says, with the author.
coord::Task<void> tell_journal(Api& api, const Request& request);

// "3 bytes". Values may be secret, so the journal has only their size.
std::string name_size(std::string_view value);

// A prefix with more keys gets one entry for all of them.
inline constexpr std::size_t keys_named_max = 100;

// Returns one entry for each key that the operations change. `deed` has the request and its author.
std::vector<agent::journal::Entry>
name_key_changes(const agent::journal::Entry& deed,
                 const std::vector<agent::consul::KvOperation>& operations,
                 const agent::keys::KvEntries& before);

}  // namespace http
