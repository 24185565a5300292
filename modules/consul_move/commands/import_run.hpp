#pragma once
// What the steps of `roster import consul URL` share: both sides, the report, and the rule by which
// an item is copied.
//
// Fed by:  cluster_import, acl_import, catalog_import.
// Thread:  main's.
// Fails:   the first failure of a step is kept. Until end_step(), reads then return nothing, and
//          items are neither written nor counted.

#include "agent/cli/api_client.hpp"
#include "agent/cli/keys/import_report.hpp"
#include "coord/base/fallible.hpp"
#include "modules/consul_move/commands/consul_client.hpp"

#include <boost/json.hpp>

#include <functional>
#include <optional>
#include <string>

namespace agent::cli::consul_move {

enum class Side { consul, roster };

struct ImportItem {
    std::string name;                            // for the user
    boost::json::object wanted;                  // Consul's, in its form: see consul_items.hpp
    std::optional<boost::json::object> present;  // Roster's
    coord::Fallible writable = {};
};

class ImportRun {
public:
    ImportRun(ConsulClient& of_consul, const ApiClient& of_roster, ImportReport& to_user)
        : consul(of_consul), roster(of_roster), report(to_user) {}

    // These return an object or null, and a list of objects.
    boost::json::value read(Side side, const std::string& path);
    boost::json::array list(Side side, const std::string& path);

    // Calls `write` if the item is new, or differs and may be overwritten, and counts it. Returns
    // whether Roster has it now as Consul does; in a dry run, whether it would.
    bool settle(const ImportItem& item, const std::function<ApiResult()>& write);
    // For an item that is not even compared.
    void skip(Imported outcome, const std::string& name, const std::string& why);

    void fail(ApiFailure failure);
    [[nodiscard]] bool has_failed() const { return failure_.has_value(); }
    // Forgets the failure, and returns true, if a side has only refused the name in a path.
    bool forget_wrong_name();
    // Reports the failure. If a side cannot be reached, it stays for the steps that follow.
    void end_step();

    ConsulClient& consul;
    const ApiClient& roster;
    ImportReport& report;

private:
    boost::json::value fetch(Side side, const std::string& path, boost::json::kind kind);

    std::optional<ApiFailure> failure_;
    bool is_over_ = false;
};

}  // namespace agent::cli::consul_move
