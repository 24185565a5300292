#pragma once
// One session as a worker of a share: takes the locks of free parts up to its quota, and gives up
// those above it.
//
// Fed by:  Worker and serve_worker(), with what the programs do.
// Thread:  the Client's; one call at a time.
// Holds:   a part's lock changes only together with the worker's znode, which lists its parts. So
//          one read tells what a request without a reply has done, and a late request or one of an
//          ended session changes nothing. A lock is released only after its program has ended.
// Fails:   the client's errors: call again. no_node: the worker's znode is gone, and with its session
//          all its locks. join() also fails like open_share().

#include "coord/client/client.hpp"
#include "modules/fleet/shares/records.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace agent::shares {

struct JoinRequest {
    std::string share;
    std::uint32_t parts = 0;
    std::uint32_t capacity = default_capacity;
    ProcessLabel process = {};
    bool anew = false;  // see open_share()
};

struct Assignment {
    // The parts to run, each with a number that is higher than that of its earlier owners.
    std::map<Part, coord::Zxid> fences = {};
    bool is_short = false;     // the worker has room, but no part is free
    bool is_finished = false;  // all parts are done
};

class Membership {
public:
    // With `watches`, the client gets an event whenever step() may have something new to do.
    Membership(coord::Client& client, JoinRequest join_request, bool watches);

    // Becomes a worker, unless this session is one.
    coord::Task<coord::Error> join();
    // Instead of join(), for a session that has joined through another object. Reads its parts, and
    // proves with a write that the session lives.
    coord::Task<coord::Error> resume();
    coord::Task<coord::Result<Assignment>> step(Work work);
    // Call it when no program runs. The last worker forgets a share of which all or nothing is done.
    coord::Task<coord::Error> leave(Parts done);

    // Of the worker's znode.
    [[nodiscard]] const std::string& path() const { return path_; }
    [[nodiscard]] std::int32_t version() const { return version_; }
    [[nodiscard]] const Parts& held() const { return record_.parts; }

private:
    struct Place {
        std::size_t rank = 0;
        std::size_t workers = 0;
        std::uint32_t quota = 0;
    };

    coord::Task<coord::Result<std::size_t>> find_own();
    coord::Task<coord::Error> enter();
    coord::Task<coord::Error> read_own();
    coord::Task<coord::Result<Place>> find_place();
    coord::Task<coord::Error> give_up(const Moves& moves);
    coord::Task<coord::Result<std::size_t>> take(std::size_t wanted, Place place);
    coord::Task<coord::Error> change(Parts held, std::vector<coord::Op> ops);
    coord::Task<coord::Result<Assignment>> assign(Parts stopping);

    coord::Client& client_;
    JoinRequest join_request_;
    const SharePaths paths_;
    const bool watches_;
    coord::SessionId session_{};  // that has joined
    std::string path_;
    std::int32_t version_ = 0;
    WorkerRecord record_;
    bool is_unsure_ = false;  // a write has failed, so `record_` may be out of date
    std::map<Part, coord::Zxid> fences_;
    std::vector<Part> free_;  // when they were last listed
};

}  // namespace agent::shares
