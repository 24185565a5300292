#pragma once
// The embedded core, on its own thread.
//
// Fed by:  Core, with ServerOptions and [coord.backup].
// Thread:  core, which it starts. Destroying it hands over leadership, and joins the thread.
// Fails:   wait() throws what the core threw at its start.

#include "agent/main/core.hpp"

#include <memory>
#include <optional>

namespace agent::main {

std::unique_ptr<EmbeddedCore> start_core_thread(coord::ServerOptions options,
                                                std::optional<coord::BackupOptions> backup);

}  // namespace agent::main
