#pragma once
// Keeps the record and the imports of one other site: serves its link, and judges it without one.
//
// Fed by:  Exchange, with links and the catalog's publications.
// Thread:  agent, on a server.
// Holds:   one server keeps a site: the one that its record names. A server that gets a link writes its
//          own name there. Each write checks the record's version, which fences the earlier keeper.
//          One coroutine does all writes.
// Fails:   a link ends when a write has an unknown outcome. The next link compares everything again.

#include "agent/base/net/endpoint.hpp"
#include "agent/cluster/sites/link.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/imports/conversation.hpp"
#include "agent/discovery/imports/site_watch.hpp"
#include "coord/base/metrics.hpp"
#include "coord/client/client.hpp"

#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <string>

namespace agent::imports {

// Shared by the keepers of all sites.
struct KeeperParts {
    coord::Client& client;
    catalog::Catalog& catalog;
    std::string node;
    std::function<std::int64_t()> clock_ms;  // since 1970
    // Whether this server has to keep a site with this record, though it has no link to it.
    std::function<bool(const sites::SiteRecord& record)> is_due = {};
    bool is_current = false;    // the catalog has been read, and is connected
    TimePoint written_at = {};  // by any keeper
    coord::MetricSet metrics = {};
    coord::Counter links{metrics, "roster_sites_links_total", "Links to other sites that began."};
    coord::Counter sent{metrics, "roster_sites_sent_bytes_total", "Bytes sent to other sites."};
    coord::Counter received{
        metrics, "roster_sites_received_bytes_total", "Bytes received from other sites."};
};

class SiteKeeper : public std::enable_shared_from_this<SiteKeeper> {
public:
    SiteKeeper(std::shared_ptr<KeeperParts> parts, std::string site);

    void start();
    void stop();
    // It has stopped, because it has no link and another server keeps the site.
    [[nodiscard]] bool has_stopped() const { return is_stopped_; }
    // Replaces an earlier link. Completes when this one has ended.
    coord::Task<void> use(sites::ExportTerms terms, std::shared_ptr<sites::Link> link);
    // Call it with each publication, narrowed to this site.
    void publish(const catalog::Publication& publication);

private:
    struct OpenLink;
    using Open = std::shared_ptr<OpenLink>;

    // The link:
    coord::Task<void> receive(Open link);
    coord::Task<void> send(Open link);
    coord::Task<void> confirm(Open link, std::int64_t zxid);
    void tell_of_own_site();
    void end(Open open, Ending ending);
    void refuse_links(std::chrono::steady_clock::duration time, std::string why);
    void review_link();

    // The tree:
    coord::Task<void> run();
    coord::Task<bool> step();
    coord::Task<bool> claim(bool has_link);
    coord::Task<void> begin(Open link);
    coord::Task<bool> write(Open link);
    coord::Task<coord::Error> store(sites::SiteRecord record, const std::vector<Write>& batch);
    coord::Task<void> probe(std::vector<net::HostPort> ports);
    [[nodiscard]] bool is_still_keeper() const;
    [[nodiscard]] std::size_t room_max() const;

    const std::shared_ptr<KeeperParts> parts_;
    const std::string site_;
    boost::asio::steady_timer wake_;  // of run()
    Open link_;
    std::optional<SiteWatch> watch_;
    std::optional<std::int32_t> version_;  // of the record, while this server is known to keep it
    sites::SiteRecord written_;
    TimePoint refuses_links_until_;
    std::string why_refused_;
    TimePoint retries_at_;  // a write that the core has refused
    std::optional<net::HostPort> proven_port_;
    std::minstd_rand random_{std::random_device{}()};
    bool has_news_ = false;  // for run()
    bool is_stopped_ = false;
};

}  // namespace agent::imports
