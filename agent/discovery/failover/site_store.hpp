#pragma once
// Writes what operators decide about sites: rules and drains. Asks other sites to confirm a drain.
//
// Fed by:  http; ShutdownDrain; the catalog, to which it subscribes.
// Read by: the catalog, through the tree.
// Thread:  agent.
// Holds:   only a server's agent may write. The master removes a drain whose time has run out, takes
//          the newer choices of other sites, and finishes the moves that began here. Any number of requests for confirmation cost at most ten writes a second.
// Fails:   the client's error; no_node for a site that does not exist.

#include "agent/cluster/deadlines/deadline_keeper.hpp"
#include "agent/cluster/sites/site.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/condition.hpp"
#include "coord/base/loop.hpp"
#include "coord/recipe/note.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace agent::failover {

// Longer than a site may lag before it is stale.
inline constexpr std::chrono::milliseconds confirmation_wait_max{6000};

// The other sites, by whether they have stored what was registered here.
struct Confirmation {
    std::vector<std::string> confirmed = {};
    std::vector<std::string> waiting = {};
    std::vector<std::string> silent = {};  // stale or lost
};

// `sites` may be null.
bool has_other_sites(const sites::Sites* sites);

struct SiteStoreOptions {
    deadlines::DeadlineKeeper* deadlines = nullptr;  // null: this agent ends no drain
    std::function<coord::Note(const std::string& site)> note_end = {};  // of a drain
    std::function<coord::Note(const sites::ActiveSite& active)> note_choice = {};
};

class SiteStore {
public:
    static constexpr bool has_no_problems = true;

    SiteStore(coord::Client& client, catalog::Catalog& catalog, SiteStoreOptions options = {});

    // A duty of the master.
    void begin();
    void end();

    // These remove the rule or the drain if they get none. An exclusive rule does not replace a newer one.
    coord::Task<coord::Error> set_rule(const std::string& service,
                                       const std::optional<sites::FailoverRule>& rule,
                                       coord::Note note);
    coord::Task<coord::Error>
    set_drain(std::string site, std::optional<TimedDrain> drain, coord::Note note);
    // Completes when the catalog has all that was written before. False: not in time.
    coord::Task<bool> catch_up();

    // Completes when no site is `waiting`, or after `patience`. Without sites it writes nothing.
    coord::Task<coord::Result<Confirmation>> confirm(std::chrono::milliseconds patience);
    // Whether the site confirms something now.
    coord::Task<bool> test_link(std::string site);

private:
    using Request = coord::Awaited<coord::Result<coord::Zxid>>;

    coord::Task<void> answer_request();
    void watch_drains(const sites::Sites* before, const sites::Sites* now);
    coord::Task<bool> end_drain(std::string site, std::string path, deadlines::Judge is_over);
    coord::Task<void> follow_choices(coord::Loop::Run run);
    std::optional<sites::ActiveSite> finish_move(const sites::ActiveSite& active,
                                                 const sites::Sites& known);

    coord::Client& client_;
    catalog::Catalog& catalog_;
    const SiteStoreOptions options_;
    std::shared_ptr<Request> next_request_;  // for confirmation; its write has not begun
    const std::shared_ptr<coord::Condition> sites_changed_ = std::make_shared<coord::Condition>();
    // By service: a move that all sites have begun, and the end of its pause.
    std::map<std::string, std::pair<sites::ActiveSite, coord::Loop::Time>> pauses_;
    coord::Loop following_{client_.io(), "exclusive rules", {}, [this](const auto& run) {
                               return follow_choices(run);
                           }};
    coord::Loop asking_{
        client_.io(), "site confirmation", {}, [this](const auto&) { return answer_request(); }};
};

}  // namespace agent::failover
