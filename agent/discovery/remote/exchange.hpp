#pragma once
// Copies instances between this site and the linked ones, and says which of those are stale or lost.
//
// Fed by:  Links, with each connection; the catalog, with all sites.
// Read by: everybody, through the tree: see cluster/sites/site.hpp.
// Thread:  agent, on a server.
// Holds:   each site has a keeper: the server that had its last link or, once that is gone, the
//          master. The master also removes the instances of sites that were removed.
// Fails:   the record of a site says what is wrong with it.

#include "agent/cluster/sites/link.hpp"
#include "agent/cluster/sites/site.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "coord/client/client.hpp"

#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace agent::remote {

struct KeeperParts;
class SiteKeeper;

struct ExchangeOptions {
    std::string node;
    std::function<std::int64_t()> clock_ms;  // since 1970
    std::function<bool()> is_master;
};

class Exchange {
public:
    static constexpr bool has_no_problems = true;

    Exchange(coord::Client& client, catalog::Catalog& catalog, ExchangeOptions options);

    void start();
    void stop();
    // A sites::LinkUser.
    coord::Task<void>
    use(std::string site, sites::ExportTerms terms, std::shared_ptr<sites::Link> link);
    void publish(const std::shared_ptr<const catalog::Publication>& publication);
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    [[nodiscard]] bool is_due(const sites::SiteRecord& record) const;
    std::shared_ptr<SiteKeeper> keeper_of(const std::string& site);
    coord::Task<void> run();
    coord::Task<bool> remove_orphans();

    const std::function<bool()> is_master_;
    const std::shared_ptr<KeeperParts> parts_;
    std::map<std::string, std::shared_ptr<SiteKeeper>> keepers_;
    boost::asio::steady_timer timer_;
    bool is_running_ = false;  // run()
    bool is_started_ = false;
};

}  // namespace agent::remote
