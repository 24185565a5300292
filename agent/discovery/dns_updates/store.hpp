#pragma once
// Reads and writes instances and names for DNS UPDATE, as transactions.
//
// Fed by:  dns/Updater (read, commit), LeaseReaper (expire).
// Thread:  agent, as the Client's.
// Holds:   updates are serialized across all agents: each commits only if /roster/dns still has the
//          version that it read, and increments it. Entries of an agent are never touched, nor
//          those changed since they were read. Each lease expires exactly once.
// Fails:   coord::is_conflict(error) after a concurrent update: read and decide again. Otherwise
//          the client's error; after connection_loss the write may have been committed.

#include "agent/base/model/service.hpp"
#include "agent/cluster/deadlines/deadline_keeper.hpp"
#include "agent/discovery/dns_updates/names.hpp"
#include "coord/base/async.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/update_znode.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace agent::dns_updates {

struct HeldInstance {
    std::string path;
    std::int32_t version = 0;
    bool persistent = false;  // belongs to no agent's session
    Timed<InstanceRecord> record;
};

struct HeldName {
    std::int32_t version = 0;
    DynamicName name;
};

// The state that an update is based on.
struct DynamicView {
    std::int32_t version = 0;                                   // of /roster/dns
    std::map<std::string, std::vector<HeldInstance>> services;  // the requested ones that exist
    std::map<std::string, HeldName> names;                      // likewise
};

// The changes of an update to its DynamicView.
struct DynamicChange {
    std::vector<Timed<InstanceRecord>> put;  // created, or replaced at their path
    std::vector<std::string> remove;         // paths of instances in the view
    std::vector<DynamicName> names;          // replaced; removed if they have no records

    [[nodiscard]] bool empty() const { return put.empty() && remove.empty() && names.empty(); }
};

// The services and other names to read, as in their znodes.
struct DynamicWanted {
    std::vector<std::string> services;
    std::vector<std::string> names;
};

class DynamicEntries {
public:
    DynamicEntries(coord::Client& client, catalog::Catalog& catalog, DynamicNames& names)
        : client_(client), catalog_(catalog), names_(names) {}

    coord::Task<coord::Result<DynamicView>> read(DynamicWanted wanted);
    // Completes when this agent has published the change, or after a short timeout.
    coord::Task<coord::Result<void>> commit(DynamicView view, DynamicChange change);
    // After this, read() returns everything committed before the call.
    coord::Task<coord::Result<void>> sync();
    // Whether the limit of names is reached.
    [[nodiscard]] bool is_full() const { return names_.is_full(); }

private:
    coord::Client& client_;
    catalog::Catalog& catalog_;
    DynamicNames& names_;
};

// Removes the expired records of the instance or name at `path`. Returns whether there were any.
coord::Task<coord::Result<bool>>
expire_dynamic(coord::Client& client, std::string path, deadlines::Judge is_over);

}  // namespace agent::dns_updates
