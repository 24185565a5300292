#pragma once
// Sessions, locks, transactions, events and prepared queries of Consul's API, stored in the
// coordination core.
//
// Fed by:  http (requests); SessionKeeper, which ends sessions; a TreeCache on /roster/consul.
// Read by: http, through ConsulPublications.
// Thread:  agent.
// Holds:   events from before the start are not published. A write completes after this agent's own
//          views have it. A session ends in one step with all its locks, unless they do not fit
//          into one request. Then, from the first step on, it can neither be renewed nor lock
//          anything.
// Fails:   coord::Errc; quota_exceeded if an owner has too many sessions or a transaction is too
//          large. If Consul would reject the request, the result is an error message.

#include "agent/cluster/keys/kv.hpp"
#include "agent/consul/records.hpp"
#include "agent/consul/transaction.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/lock_list.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace agent::consul {

using ConsulSubscriber = std::function<void(const std::shared_ptr<const ConsulPublication>&)>;

// Called for each key that this agent has removed or released, because its session ended.
using KeyEnded = std::function<void(const Session&, const keys::KvEntry&)>;

enum class Ending { gone, renewed };

struct QueryVerdict {
    std::string id;
    std::string fault;  // Consul's error message; empty: done
};

class ConsulStore {
public:
    static constexpr bool has_no_problems = true;

    ConsulStore(coord::Client& client, keys::KvStore& kv);
    ~ConsulStore();
    ConsulStore(const ConsulStore&) = delete;
    ConsulStore& operator=(const ConsulStore&) = delete;

    void subscribe(ConsulSubscriber subscriber);  // before start()
    void on_key_ended(KeyEnded callback);
    void start();
    void stop();

    // Returns its id.
    coord::Task<coord::Result<std::string>> create(Session session);
    // Returns null if there is no such session.
    coord::Task<coord::Result<std::shared_ptr<const Session>>> renew(std::string id);
    // With `renewal`, only if its renewal still has that version.
    coord::Task<coord::Result<Ending>> end(std::string id,
                                           std::optional<std::int32_t> renewal = {});
    // Runs all operations or none. Returns the plan as it was executed, or as it failed.
    coord::Task<coord::Result<KvPlan>> run(std::vector<KvOperation> operations);
    // Returns the event as it was stored.
    coord::Task<coord::Result<UserEvent>> fire(UserEvent event);
    // A new query gets an id, unless it has one.
    coord::Task<coord::Result<QueryVerdict>> put_query(PreparedQuery query, bool is_new);
    coord::Task<coord::Result<QueryVerdict>> remove_query(std::string id);
    // Returns the master, which ends sessions; its data is the node's name.
    coord::Task<coord::Result<std::optional<coord::LockParty>>> find_master();
    // Completes when the views have everything committed before the call.
    coord::Task<coord::Result<void>> sync();

    [[nodiscard]] const ConsulRecords& records() const;
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::consul
