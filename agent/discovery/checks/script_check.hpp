#pragma once
// A script check: exit code 0 passes, 1 warns, anything else is critical.
//
// Fed by:  CheckRunner.
// Thread:  agent.
// Holds:   the script has its own process group, which is killed at its timeout (default 30 s) or
//          when its check is removed. Its environment has ROSTER_SERVICE (the service's id; empty
//          for a check of the node), ROSTER_CHECK and ROSTER_CHECK_NAME. The last
//          `output_bytes_max` bytes of its output are kept.
// Fails:   a status whose output says why.
// Source:  Consul's script check.

#include "agent/base/host/programs.hpp"
#include "agent/base/host/sandbox.hpp"
#include "agent/discovery/checks/probe.hpp"

#include <boost/asio/io_context.hpp>

#include <memory>

namespace agent::checks {

class ScriptCheck : public Probe {
public:
    ScriptCheck(boost::asio::io_context& io,
                host::Programs& programs,
                CheckDefinition definition,
                host::Sandbox sandbox = {});
    ~ScriptCheck() override;

    coord::Task<ProbeResult> run() override;
    void cancel() override;

private:
    boost::asio::io_context& io_;
    host::Programs& programs_;
    CheckDefinition definition_;
    host::Sandbox sandbox_;
    std::shared_ptr<host::Child> child_;  // during a run
};

}  // namespace agent::checks
