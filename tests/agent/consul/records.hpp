#pragma once
// Sessions and keys as the ensemble would report them.
//
// Fed by:  the tests of agent/consul.

#include "agent/base/model/field_json.hpp"
#include "agent/consul/records.hpp"
#include "agent/consul/transaction.hpp"

#include <string>

namespace agent::consul {

inline Session test_session(const std::string& node = "host1") {
    Session session;
    session.node = node;
    session.behavior = "release";
    session.ttl = "10s";
    return session;
}

// An id that is not random: "00000000-0000-0000-0000-00000000000a".
inline std::string session_id(char last) {
    return std::string("00000000-0000-0000-0000-00000000000") + last;
}

inline coord::CachedZnode znode_of(const std::string& id, const Session& session) {
    return {session_path(id),
            boost::json::serialize(fields_json(session, &Keys::znode)),
            {.czxid = coord::Zxid{7}}};
}

}  // namespace agent::consul
