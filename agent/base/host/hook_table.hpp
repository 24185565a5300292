#pragma once
// The kernel's table of virtual addresses, and the closing of connections to dead instances.
//
// Fed by:  Redirector, SilenceWatch and Closer. connections/root_duty has the verbs, and the Linux side.
// Fails:   with a message that says what to do.

#include "agent/base/host/interface.hpp"
#include "coord/base/async.hpp"
#include "coord/base/parsed.hpp"

#include <string>

namespace agent::host {

class HookTable : public Interface {
public:
    // Returns the reply to the verb. `data` has no newline.
    virtual coord::Task<coord::Parsed<std::string>> ask(std::string verb, std::string data) = 0;
};

}  // namespace agent::host
