#pragma once
// The old processes of a balancer, which finish their connections after a reload.
//
// Fed by:  Placing, HaproxySink.
// Thread:  one at a time.
// Holds:   a process is identified by its pidfd, so another one that gets its number is not
//          mistaken for it. This works for processes of other users, even where /proc hides them.
// Source:  pidfd_open(2): the descriptor is readable when the process has ended.

#include <map>
#include <memory>
#include <sys/types.h>

namespace agent::host {

class FormerProcesses {
public:
    void add(::pid_t process);       // call it while the process runs; repeated calls do no harm
    bool any_left(::pid_t but = 0);  // except for this one

private:
    std::map<::pid_t, std::shared_ptr<const int>> left_;  // their pidfds
};

}  // namespace agent::host
