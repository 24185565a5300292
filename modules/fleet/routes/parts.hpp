#pragma once
// The parts behind the routes of this module.
//
// Fed by:  build_parts().
// Thread:  http; the parts are used on the agent thread.

#include "http/server/api.hpp"

namespace agent::coordination {
class Coordination;
}
namespace agent::files {
class VersionStore;
}
namespace agent::jobs {
class JobEngine;
}

namespace http::fleet {

struct Parts {
    agent::jobs::JobEngine& job_engine;
    agent::files::VersionStore& files;
    agent::coordination::Coordination& coordination;
};

inline const Parts& parts_of(const Api& api) { return *api.stores.of_modules.get<const Parts*>(); }

}  // namespace http::fleet
