#pragma once
// Servers that are not members and have recently contacted this member. An operator can add them.
//
// Fed by:  PeerLinks, with each Hello and each link.
// Read by: the code that lists members.
// Thread:  any; a mutex guards the list.
// Holds:   there is one server per address. A server is removed from the list when it becomes a
//          member, or has no link and has not sent a Hello for a while.

#include "coord/raft/configuration.hpp"

#include <chrono>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

namespace coord {

class WaitingServers {
public:
    using Time = std::chrono::steady_clock::time_point;

    // Returns false if the server was already listed or the list is full. `is_new`: it has never
    // been in a cluster.
    bool add(MemberId id, const std::string& address, Time now, bool is_new = true);
    // A server sends no Hello while it has a link.
    void set_linked(MemberId id, bool is_linked);
    void forget(const std::vector<Member>& members);
    [[nodiscard]] std::vector<Member> list(Time now) const;
    [[nodiscard]] std::vector<Member> newcomers(Time now) const;

private:
    struct Waiting {
        MemberId id{};
        bool is_new = false;
        Time heard;
    };

    [[nodiscard]] bool is_gone(const Waiting& server, Time now) const;
    template <class Wanted>
    [[nodiscard]] std::vector<Member> list(Time now, Wanted is_wanted) const;

    mutable std::mutex mutex_;
    std::map<std::string, Waiting> servers_;  // by address
    std::set<MemberId> linked_;
};

}  // namespace coord
