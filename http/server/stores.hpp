#pragma once
// What the router and all groups of routes use on the agent thread: the stores behind the views.
//
// Fed by:  main.
// Thread:  agent.

#include "agent/base/model/by_type.hpp"
#include "coord/proto/records.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>

namespace agent::catalog {
class Catalog;
}
namespace agent::consul {
class ConsulStore;
}
namespace agent::expectations {
class ExpectationStore;
}
namespace agent::following {
class Following;
class ServerRequests;
}  // namespace agent::following
namespace agent::gate {
class Gate;
}
namespace agent::journal {
class Notes;
}
namespace agent::keys {
class KvStore;
}
namespace agent::registry {
class Registrar;
}

namespace http {

struct Stores {
    boost::asio::io_context& io;
    agent::registry::Registrar& registrar;
    agent::catalog::Catalog& catalog;
    agent::keys::KvStore& kv;
    agent::consul::ConsulStore& consul;
    agent::journal::Notes& notes;
    agent::gate::Gate& gate;  // of planned work; Api::gate is access control
    // The newest zxid that the agent's client has seen. A registration waits until the catalog has
    // reached it, so that a client can read its own write.
    std::function<coord::Zxid()> last_zxid;
    agent::following::Following* following;  // null: the catalog has everything
    agent::following::ServerRequests& server_requests;
    const agent::ByType& of_modules;  // what their routes need; constant while HTTP is served
    agent::expectations::ExpectationStore* expectations = nullptr;  // null: no warnings about them
};

}  // namespace http
