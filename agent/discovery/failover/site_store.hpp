#pragma once
// Writes what operators decide about sites: rules and drains. Asks other sites to confirm a drain.
//
// Fed by:  http; ShutdownDrain.
// Read by: the catalog, through the tree.
// Thread:  agent.
// Holds:   only a server's agent may write. The master removes a drain whose time has run out. Any
//          number of requests for confirmation cost at most ten writes a second.
// Fails:   the client's error; no_node for a site that does not exist.

#include "agent/cluster/sites/site.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "coord/recipe/note.hpp"

#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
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
    std::function<bool()> is_master = [] { return false; };
    std::function<std::int64_t()> clock_ms = {};  // the core's; 0: it is not known yet
    std::function<coord::Note(const std::string& site)> note_end = {};  // of a drain
};

class SiteStore {
public:
    static constexpr bool has_no_problems = true;

    SiteStore(coord::Client& client, catalog::Catalog& catalog, SiteStoreOptions options = {});

    void start();
    void stop();

    // These remove the rule or the drain if they get none.
    coord::Task<coord::Error> set_rule(const std::string& service,
                                       const std::optional<sites::FailoverRule>& rule,
                                       coord::Note note);
    coord::Task<coord::Error>
    set_drain(std::string site, std::optional<Drain> drain, coord::Note note);
    // Completes when the catalog has all that was written before. False: not in time.
    coord::Task<bool> catch_up();

    // Completes when no site is `waiting`, or after `patience`. Without sites it writes nothing.
    coord::Task<coord::Result<Confirmation>> confirm(std::chrono::milliseconds patience);

private:
    coord::Task<coord::Result<coord::Zxid>> share_request();
    coord::Task<coord::Result<coord::Zxid>> write_request();
    coord::Task<void> end_drains();
    coord::Task<void> end_drain(std::string site);

    coord::Client& client_;
    catalog::Catalog& catalog_;
    const SiteStoreOptions options_;
    boost::asio::steady_timer next_look_;
    bool is_stopped_ = false;

    // The writes that ask for confirmation.
    std::uint64_t begun_ = 0;
    std::uint64_t done_ = 0;
    coord::Result<coord::Zxid> last_ = coord::Zxid();
    std::chrono::steady_clock::time_point not_before_;
};

}  // namespace agent::failover
