#include "modules/fleet/files/set_view.hpp"

#include "modules/fleet/files/rollout.hpp"

namespace agent::files {

HostView view_host(const Decision& decision, const std::string& node, const SetReport* report) {
    HostView view{node, HostState::away, 0, decided_for(decision, node).number};
    if (report == nullptr) return view;
    view.version = report->label.number;
    const auto with = [&view](HostState state, const std::string& why) {
        view.state = state;
        view.why = why;
        return view;
    };
    if (!report->error.empty()) return with(HostState::failed, report->error);
    if (!is_allowed(decision, node, report->label)) return with(HostState::behind, {});
    if (!report->edits.empty()) return with(HostState::edited, report->edits);
    return with(HostState::active, report->note);
}

}  // namespace agent::files
