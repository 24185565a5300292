#pragma once
// Cuts a large publication into slices. A million instances take seconds to compile, and meanwhile the
// agent thread must keep its session and answer systemd's watchdog.
//
// Fed by:  Server, with the catalog's publications.
// Read by: Server, which compiles a slice at a time.
// Thread:  agent. Pure.
// Holds:   the newest publication comes first, and a service waits once at most, in its newest state.
//          Nodes are added before the services that wait, and removed after them. Only the last slice
//          can turn `synced`, `connected` or `exact` on.

#include "agent/discovery/catalog/views.hpp"

#include <cstddef>
#include <map>
#include <memory>
#include <string>

namespace dns {

class CompileBacklog {
public:
    using Publication = agent::catalog::Publication;

    static constexpr std::size_t usual_slice = 20'000;

    // A slice ends with the service that reaches this many changed instances. A service is never cut.
    // `compiles_whole`: the unchanged instances of a changed service count, too.
    explicit CompileBacklog(std::size_t slice_instances = usual_slice, bool compiles_whole = false)
        : slice_(slice_instances), compiles_whole_(compiles_whole) {}

    // A saved catalog has been compiled. Its answers hold until the slices replace them.
    void restored() { is_synced_ = true; }
    // Returns what to compile now: usually the publication itself.
    std::shared_ptr<const Publication> take(std::shared_ptr<const Publication> publication);
    // The next slice, unless is_empty().
    std::shared_ptr<const Publication> next();
    [[nodiscard]] bool is_empty() const { return services_.empty(); }

private:
    std::shared_ptr<const Publication> finish(Publication slice);
    [[nodiscard]] std::size_t
    work_of(const coord::Change<agent::catalog::ServiceView>& service) const;

    std::size_t slice_;
    bool compiles_whole_;
    std::map<std::string, coord::Change<agent::catalog::ServiceView>> services_;
    std::map<std::string, coord::Change<agent::catalog::NodeView>> removed_nodes_;
    std::string last_service_;  // Slices go round the names, so that none waits for ever.
    Publication newest_;        // without its changes
    bool is_synced_ = false;    // as the last slice said
    bool is_connected_ = false;
};

}  // namespace dns
