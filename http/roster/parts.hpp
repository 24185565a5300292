#pragma once
// The parts of the agent behind each group of Roster's own routes.
//
// Fed by:  main.
// Thread:  agent.

#include "http/server/message.hpp"

#include <functional>

namespace agent::authority {
struct ClusterDoor;
}
namespace agent::checks {
class EntryQuarantine;
class Quarantine;
}  // namespace agent::checks
namespace agent::expectations {
class ExpectationStore;
}
namespace agent::failover {
class SiteStore;
}
namespace agent::journal {
class Journal;
}
namespace agent::overview {
class Questions;
}
namespace agent::sinks {
class PollingSinks;
class SinkReports;
class Sinks;
}  // namespace agent::sinks
namespace agent::sites {
class Links;
}

namespace coord {
class Client;
}

namespace http {

struct SinkParts {
    agent::sinks::Sinks& sinks;
    agent::sinks::SinkReports& sink_reports;
    agent::sinks::PollingSinks& polling_sinks;
    agent::overview::Questions& questions;  // for the clients of what is drained
};

struct StatusParts {
    agent::journal::Journal& journal;
    agent::checks::Quarantine& quarantine;
    agent::overview::Questions& questions;
    std::function<coord::Task<void>()> look_at_this_host;  // publishes what it finds
    agent::checks::EntryQuarantine* entries = nullptr;
};

// What holds for the whole site, and its links to others.
struct SiteParts {
    agent::expectations::ExpectationStore& expectations;
    agent::failover::SiteStore& sites;
    agent::sites::Links& links;
    coord::Client& client;  // for splits
};

using ClusterApi = ApiWith<agent::authority::ClusterDoor>;
using SinkApi = ApiWith<SinkParts>;
using StatusApi = ApiWith<StatusParts>;
using SiteApi = ApiWith<SiteParts>;

}  // namespace http
