#pragma once
// Keeps the role of a primary that has been replaced from coming back with it: see verdict/role.hpp.
//
// Fed by:  RoleWatch, with the roles that checks decide; Catalog; the states of the session.
// Read by: Registrar, which leaves the tag out; `roster status`.
// Thread:  agent. The file is written on the disk thread.
// Holds:   after a boot, and in a new session, a former holder lacks its role until the catalog shows
//          what has happened meanwhile and has its replicas, but at most for a session timeout. One
//          that was replaced waits that long in any case, because its successor may be returning too.
// Fails:   a file that cannot be read or written is a problem. A failed write is retried.

#include "agent/base/model/problem.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/checks/role_watch.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/verdict/role.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/loop.hpp"
#include "coord/client/client.hpp"

#include <chrono>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace agent::checks {

struct RoleKeeperOptions {
    const RoleWatch& watch;
    const catalog::Catalog& catalog;
    coord::Executor& disk;
    std::filesystem::path file;
    std::string boot_id;
    std::chrono::milliseconds session_timeout;
};

class RoleKeeper {
public:
    RoleKeeper(coord::Client& client, registry::Registrar& registrar, RoleKeeperOptions options);

    // Call it after the registrar's start, and before that has a session.
    void start();
    void stop();
    void on_session_state(coord::SessionState state);
    void publish(const catalog::Publication& publication);
    [[nodiscard]] Problems problems() const;

private:
    using Time = verdict::Role::Time;
    using Records = std::vector<verdict::RoleRecord>;

    struct Kept : verdict::Role {
        CatalogIndex seen_before{};  // the instance's last write, as known when this session began
        Time registered_at = {};     // when it was last seen registered
    };

    void review();
    void add_new_roles();
    [[nodiscard]] bool review(Kept& role, Time now);
    [[nodiscard]] CatalogIndex find_last_write(const Kept& role) const;
    void forget_surplus(Time now);
    void load();
    [[nodiscard]] Records list_records() const;
    coord::Task<void> save(coord::Loop::Run run);

    coord::Client& client_;
    registry::Registrar& registrar_;
    const RoleKeeperOptions options_;
    // By service id and tag, in lower case.
    std::map<std::pair<std::string, std::string>, Kept> roles_;
    std::optional<Records> saved_;  // nothing: the content of the file is unknown
    std::string boot_and_session_;  // without the session until the first connection
    bool has_connected_ = false;
    Time waits_until_;
    coord::Fault not_read_{"agent.checks", "roles_not_saved", Severity::soon};
    coord::Fault not_written_{"agent.checks", "roles_not_saved", Severity::soon};
    coord::Loop reviewing_;
    coord::Loop saving_{
        client_.io(), "save roles", {}, [this](const auto& run) { return save(run); }};
};

}  // namespace agent::checks
