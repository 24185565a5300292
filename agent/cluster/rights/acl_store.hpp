#pragma once
// Keeps tokens, policies and roles in the coordination core, and follows what others change.
//
// Fed by:  http/consul/acl (writes), a TreeCache on /roster/acl (everything that is read).
// Read by: http, through published tables: no request waits for the core.
// Thread:  agent. A table may be read on any thread.
// Holds:   a write completes after this agent's own table has it. One cluster is bootstrapped once.
// Fails:   coord::Errc; node_exists for a second bootstrap.

#include "agent/base/model/problem.hpp"
#include "agent/cluster/rights/acl_table.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/note.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace agent::rights {

inline constexpr std::size_t acl_items_max = 20'000;
inline constexpr std::size_t acl_item_bytes_max = std::size_t{128} << 10U;

enum class AclKind { token, policy, role };

class AclStore {
public:
    // Policies and identities for other datacenters grant nothing. `datacenter` is this agent's.
    explicit AclStore(coord::Client& client, std::string datacenter = {});
    ~AclStore();
    AclStore(const AclStore&) = delete;
    AclStore& operator=(const AclStore&) = delete;

    // Before start().
    void subscribe(std::function<void(std::shared_ptr<const AclTable>)> subscriber);
    // Uses the tokens that a previous run has saved until all of them have been read. Call it
    // before start().
    void restore(std::string_view saved);
    void start();
    void stop();
    // As the master, which alone reports what is wrong for the whole cluster.
    void begin() { is_master_ = true; }
    void end() { is_master_ = false; }

    coord::Task<coord::Result<void>>
    put(AclKind kind, std::string id, boost::json::object item, coord::Note note = {});
    // Removes some of the expired tokens.
    coord::Task<coord::Result<void>> forget_expired(std::int64_t now_ms);
    coord::Task<coord::Result<void>> remove(AclKind kind, std::string id, coord::Note note = {});
    // Writes the first tokens, unless the cluster already had some.
    coord::Task<coord::Result<void>> bootstrap(AclTable::Items tokens);

    // Never null.
    [[nodiscard]] std::shared_ptr<const AclTable> table() const;
    [[nodiscard]] std::vector<coord::Metric> metrics() const;
    [[nodiscard]] Problems problems() const;

private:
    struct State;
    std::shared_ptr<State> state_;
    bool is_master_ = false;
};

}  // namespace agent::rights
