#pragma once
// Looks into the ill instances and lost hosts that this agent is responsible for: those of its own
// host, and its share of the others, whose ports it tries.
//
// Fed by:  IllList; the master's list of absent hosts.
// Read by: the master's Investigation, through the znode /roster/witnesses/<node>.
// Thread:  agent.
// Holds:   it connects only to places that are registered as services, sends nothing, and closes
//          the connection at once. An instance is looked at when it becomes ill, then every ten
//          seconds. The znode is written at most once a second, and exists only while there is
//          something to say.
// Fails:   what cannot be tried is "untried".

#include "agent/base/host/network.hpp"
#include "agent/base/host/prober.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/status/diagnosis/diagnosis.hpp"
#include "agent/status/diagnosis/ill_list.hpp"
#include "coord/base/async.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/reconciler.hpp"

#include <functional>
#include <map>
#include <memory>
#include <string>

namespace agent::diagnosis {

struct WitnessOptions {
    std::string node;
    std::string address;  // of the node
    // For instances of this host: adds what their process and their checks say.
    std::function<void(const std::string& service_id, Sighting& saw)> look_at_process;
    // Returns why nothing can be written to this host's disks; empty if that is possible.
    std::function<coord::Task<std::string>()> find_full_disk;
    // Returns Sighting::tried for an instance, or for the host if the id is empty.
    std::function<std::string(const std::string& service_id)> find_tried = {};
};

class Witness {
public:
    Witness(coord::Client& client,
            const host::Network& network,
            host::Prober& prober,
            const IllList& ill,
            WitnessOptions options);
    ~Witness();
    Witness(const Witness&) = delete;
    Witness& operator=(const Witness&) = delete;

    // `ill` must have had the same publication before.
    void publish(const catalog::Publication& publication);
    void publish(const bulletins::Bulletins& bulletins);
    void on_session_state(coord::SessionState state);
    void stop();

    // Looks at an instance of this host now, or at the host if `id` is empty. Needs no core.
    coord::Task<Sighting> examine(std::string id, net::HostPort at);

private:
    struct State;
    std::shared_ptr<State> state_;
};

// Tries a port, for half a second at most. `near`: this host's address. The loopback of another host
// cannot be tried.
coord::Task<Port> try_port(host::Prober& prober, net::HostPort to, std::string near);

}  // namespace agent::diagnosis
