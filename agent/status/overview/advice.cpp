#include "agent/status/overview/advice.hpp"

namespace agent::overview {
namespace {

bool can_run(const Terminal& terminal, const Core& core, const Line& line) {
    const auto& command = line.next;
    const bool can_write = core.is_reachable && !core.refuses_writes;
    if (command.starts_with("roster servers")) return terminal.has_server;
    if (command.starts_with("roster undrain ")) return can_write;
    // Questions for other hosts travel through the tree.
    if (command.starts_with("roster members "))
        return line.host == terminal.host || (terminal.asks_hosts && can_write);
    return true;
}

}  // namespace

void fit_advice(const Terminal& terminal, Overview& overview) {
    for (auto* lines : {&overview.wrong, &overview.notices, &overview.on_purpose, &overview.soon})
        for (auto& line : *lines)
            if (!can_run(terminal, overview.core, line)) line.next = "roster members";
}

}  // namespace agent::overview
