#pragma once
// Enforces the rights of clients that use the core's own ports, or only logs what it would refuse.
//
// Fed by:  the core, with each new client and each znode that it uses; the configuration.
// Read by: the core; the metrics.
// Thread:  coord.
// Holds:   a client with a certificate of the cluster is the agent that the certificate names,
//          unless that agent only relays a user. All
//          others are identified as by the HTTP API: a client with the right `operate` may use
//          every znode. A changed configuration also applies to open connections.

#include "agent/base/host/callers.hpp"
#include "agent/cluster/rights/denials.hpp"
#include "agent/cluster/rights/permissions.hpp"
#include "agent/cluster/rights/znode_rules.hpp"
#include "coord/base/client_rights.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::rights {

class CoreGate {
public:
    explicit CoreGate(std::shared_ptr<const Permissions> permissions);

    // The returned rights use this object, which must outlive them.
    coord::ClientRights meet(int socket, const coord::TlsPeer* certificate);
    [[nodiscard]] std::optional<unsigned> find_rate_limit(const std::string& account) const {
        return permissions_->find_rate_limit(account);
    }
    void replace(std::shared_ptr<const Permissions> permissions);

    // A host has an agent of its own now, or was revoked: no other agent writes in its name meanwhile.
    void add_host(std::string_view node);
    void remove_host(std::string_view node);

    // Any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const { return denials_.metrics(); }

private:
    struct Client {
        CoreClient known;
        host::Caller caller;                      // if the client is not an agent
        std::shared_ptr<const Permissions> from;  // the source of its rules
        bool is_relayed = false;                  // a user of another host; its rules never change
    };

    coord::Ruling judge(Client& client, const coord::ZnodeUse& use);

    std::shared_ptr<const Permissions> permissions_;
    host::CallerPlaces places_;
    HostNames hosts_;
    Denials denials_{"roster_coord_denied_total",
                     "Uses of znodes for which clients of the core lack the right."};
};

}  // namespace agent::rights
