#pragma once
// Says which scripts cannot work in the agent's sandbox, and which directive of its unit to relax.
//
// Fed by:  the HTTP API, before it registers a check; CheckRunner; ScriptCheck, when one has ended.
// Thread:  any; pure functions.
// Holds:   a script is refused only if it starts a program that is known to need what the sandbox
//          forbids. For other scripts, the output of a failed run says what the cause may be.

#include "agent/base/host/programs.hpp"
#include "agent/base/host/sandbox.hpp"
#include "agent/base/model/service.hpp"

#include <string>

namespace agent::checks {

// Returns why the check cannot work; empty if nothing is known against it.
std::string find_sandbox_fault(const CheckDefinition& check, const host::Sandbox& sandbox);

// Returns how the sandbox may have caused this end; empty if it cannot have.
std::string explain_end(const host::ChildEnd& end, const host::Sandbox& sandbox);

}  // namespace agent::checks
