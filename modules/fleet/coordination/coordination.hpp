#pragma once
// Locks, ids, queues and shares for programs without a ZooKeeper client.
//
// Fed by:  routes/coordination, routes/shares.
// Thread:  agent.
// Fails:   like the recipes, and with Errc::operation_timeout if the core does not answer in time.

#include "agent/base/model/process_label.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/note.hpp"
#include "coord/recipe/queue.hpp"
#include "coord/recipe/unique_ids.hpp"
#include "modules/fleet/shares/share_store.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace agent::coordination {

struct LockHolder {
    ProcessLabel process;
    bool is_shared = false;
    std::int64_t since_ms = 0;  // milliseconds since 1970
    std::int64_t fence = 0;
};

struct HeldLock {
    std::string name;
    std::vector<LockHolder> owners;
    std::vector<LockHolder> waiting;
};

inline constexpr std::size_t locks_listed_max = 10'000;
inline constexpr std::int64_t ids_at_once_max = 1'000'000'000;

class Coordination {
public:
    explicit Coordination(coord::Client& client);

    // Returns the locks that have an owner.
    coord::Task<coord::Result<std::vector<HeldLock>>> locks();
    coord::Task<coord::Result<HeldLock>> lock(std::string name);
    // Returns the number of owners that it had.
    coord::Task<coord::Result<std::size_t>> break_lock(std::string name, coord::Note note = {});

    // Returns the first of `count` consecutive numbers.
    coord::Task<coord::Result<std::int64_t>> take_ids(std::string type, std::int64_t count);

    // Returns the number of entries ahead.
    coord::Task<coord::Result<std::size_t>> put(std::string queue, std::string data);
    coord::Task<coord::Result<std::optional<std::string>>> take(std::string queue);
    coord::Task<coord::Result<std::vector<coord::QueueEntry>>> list(std::string queue);

    coord::Task<coord::Result<std::vector<shares::ListedShare>>> list_shares() {
        return shares::list_shares(client_);
    }
    coord::Task<coord::Result<shares::ListedShare>> read_share(std::string name) {
        return shares::read_share(client_, std::move(name));
    }
    coord::Task<coord::Error> forget_share(std::string name) {
        return shares::forget_share(client_, std::move(name));
    }

private:
    coord::Client& client_;
    coord::UniqueIds ids_;
    std::map<std::string, std::shared_ptr<coord::QueueNames>>
        queues_;  // by path; only queues from which entries were taken
};

}  // namespace agent::coordination
