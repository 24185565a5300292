#include "agent/status/overview/advice.hpp"

#include "agent/base/model/shell_word.hpp"

namespace agent::overview {
namespace {

bool can_run(const Terminal& terminal, const Core& core, const Line& line) {
    const auto& command = line.next;
    const bool can_write = core.is_reachable && !core.refuses_writes;
    if (command.starts_with("roster servers")) return terminal.has_server;
    if (command.starts_with("roster undrain ") || command.starts_with("roster expect "))
        return can_write;
    if (command.starts_with("roster jobs") || command.starts_with("roster files "))
        return core.is_reachable;
    if (command == "roster members") return terminal.lists_hosts;
    // Questions for other hosts travel through the tree.
    if (command.starts_with("roster members "))
        return line.host == terminal.host ||
               (terminal.asks_hosts && terminal.lists_hosts && can_write);
    return true;
}

// Returns where a command that cannot run here does run; empty if it runs nowhere now.
std::string advise_elsewhere(const Line& line) {
    if (line.next.starts_with("roster servers")) return "on a server: " + line.next;
    // That host may have advice of its own.
    if (line.next.starts_with("roster members ")) return "on " + line.host + ": roster status";
    return "";
}

void fit_line(const Terminal& terminal, const Core& core, Line& line) {
    // A service without instances is not found, unless its name leads to another site.
    if (line.subject == Subject::service && line.all == 0 && line.problem != is_not_reached &&
        line.next.starts_with("roster services "))
        line.next = "roster journal " + shell_argument(line.name);
    if (can_run(terminal, core, line)) return;
    if (line.elsewhere.empty()) line.elsewhere = advise_elsewhere(line);
    line.next =
        terminal.lists_hosts ? "roster members" : "roster members " + shell_word(terminal.host);
}

}  // namespace

void fit_advice(const Terminal& terminal, Overview& overview) {
    for (auto* lines : {&overview.wrong, &overview.notices, &overview.on_purpose, &overview.soon})
        for (auto& line : *lines) fit_line(terminal, overview.core, line);
}

}  // namespace agent::overview
