// Tested by: tests/system/sites_test.py
#include "agent/discovery/remote/exchange.hpp"

#include "agent/discovery/catalog/abroad.hpp"
#include "agent/discovery/remote/remote_writes.hpp"
#include "agent/discovery/remote/site_keeper.hpp"

#include <algorithm>
#include <utility>

namespace agent::remote {

Exchange::Exchange(coord::Client& client, catalog::Catalog& catalog, ExchangeOptions options)
    : is_master_(std::move(options.is_master)),
      parts_(
          new KeeperParts{client, catalog, std::move(options.node), std::move(options.clock_ms)}),
      timer_(client.io()) {
    parts_->is_due = [this](const auto& record) { return is_due(record); };
}

void Exchange::start() { is_started_ = true; }

void Exchange::stop() {
    is_started_ = false;
    timer_.cancel();
    for (const auto& [site, keeper] : std::exchange(keepers_, {})) keeper->stop();
}

coord::Task<void>
Exchange::use(std::string site, sites::ExportTerms terms, std::shared_ptr<sites::Link> link) {
    if (!is_started_) co_return link->close();
    const auto keeper = keeper_of(site);
    co_await keeper->use(std::move(terms), std::move(link));
}

void Exchange::publish(const std::shared_ptr<const catalog::Publication>& publication) {
    parts_->is_current = publication->synced && publication->connected;
    if (!keepers_.empty()) {
        const auto here = narrow(publication, catalog::Scope::home);
        for (const auto& [site, keeper] : keepers_) keeper->publish(*here);
    }
    const bool has_sites = publication->sites || parts_->catalog.remote().size() > 0;
    if (is_started_ && has_sites && !std::exchange(is_running_, true))
        coord::spawn(parts_->client.io(), "sites", run());
}

std::shared_ptr<SiteKeeper> Exchange::keeper_of(const std::string& site) {
    auto& keeper = keepers_[site];
    if (keeper && !keeper->has_stopped()) return keeper;
    keeper = std::make_shared<SiteKeeper>(parts_, site);
    keeper->start();
    return keeper;
}

// A keeper that is no longer a server, or runs a release without sites, keeps nothing.
bool Exchange::is_due(const sites::SiteRecord& record) const {
    if (record.is_own || record.keeper == parts_->node) return !record.is_own;
    if (!is_master_()) return false;
    const auto keeper = parts_->catalog.find_node(record.keeper);
    if (!keeper) return true;
    const auto& node = keeper->record;
    return !node.external && (node.raft_id.empty() || node.version.starts_with("0.3."));
}

coord::Task<void> Exchange::run() {
    while (is_started_) {
        const auto sites = parts_->catalog.sites();
        if (!sites && parts_->catalog.remote().size() == 0) break;
        std::erase_if(keepers_, [](const auto& one) { return one.second->has_stopped(); });
        if (sites && parts_->is_current)
            for (const auto& site : sites->all)
                if (is_due(site.record)) keeper_of(site.name);
        const bool has_removed = co_await remove_orphans();
        if (!is_started_) break;
        timer_.expires_after(std::chrono::milliseconds(has_removed ? 0 : 500));
        co_await timer_.async_wait(coord::use_tuple);
    }
    is_running_ = false;
}

coord::Task<bool> Exchange::remove_orphans() {
    if (!parts_->is_current || !is_master_()) co_return false;
    auto& catalog = parts_->catalog;
    const auto sites = catalog.sites();
    const auto& sizes = catalog.remote().sizes();
    const auto orphan = std::ranges::find_if(
        sizes, [&](const auto& one) { return !sites || sites->find(one.first) == nullptr; });
    if (orphan == sizes.end()) co_return false;
    const auto error = co_await remove_remote(parts_->client, catalog.remote(), orphan->first);
    if (error || !is_started_) co_return false;
    const auto reached =
        co_await catalog.reached_with_sites(parts_->client.last_zxid(), std::chrono::seconds(5));
    co_return reached.has_value();
}

std::vector<coord::Metric> Exchange::metrics() const { return parts_->metrics.read(); }

}  // namespace agent::remote
