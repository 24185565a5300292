// Tested by: tests/system/sites_test.py
#include "agent/discovery/catalog/site_caches.hpp"

#include <algorithm>
#include <utility>

namespace agent::catalog {
namespace {

// `path` is "west", "west/drain" or "west/confirm".
Parsed<sites::Site> read_site(const std::string& path, const coord::CachedZnode& znode) {
    sites::Site site{path.substr(0, path.find('/'))};
    if (!is_dns_label(site.name)) return {std::nullopt, "it is not the name of a site"};
    const auto child = std::string_view(path).substr(std::min(path.size(), site.name.size() + 1));
    if (child.empty()) {
        auto record = sites::decode_site(znode.data);
        if (!record.value) return {std::nullopt, std::move(record.error)};
        site.record = std::move(*record.value);
        site.version = znode.stat.version;
    } else if (child == sites::drain_child) {
        site.drain = sites::decode_drain(znode.data).value.value_or(Drain());
        site.drained_at = static_cast<std::int64_t>(znode.stat.mzxid);
    } else if (child == sites::confirm_child) {
        site.to_confirm = static_cast<std::int64_t>(znode.stat.mzxid);
    } else {
        return {};
    }
    return {std::move(site), {}};
}

Parsed<sites::FailoverRule> read_rule(const std::string& service, const coord::CachedZnode& znode) {
    return sites::decode_rule(service, znode.data);
}

}  // namespace

// The mirrors have room for what several servers add at the same moment.
SiteCaches::SiteCaches(coord::Client& client,
                       SiteViews& views,
                       bool follows_all,
                       std::optional<ChosenPart>& chosen,
                       std::function<void()> settled)
    : views_(views),
      settled_(std::move(settled)),
      site_mirror_({.read =
                        [this](const auto& path, const auto& znode) {
                            auto read = read_site(path, znode);
                            if (read.value && read.value->record.is_compared &&
                                read.value->record.state == sites::SiteState::linked)
                                views_.note_compared(read.value->name, znode.stat.mzxid);
                            return read;
                        },
                    .malformed = skipped_,
                    .entries_max = 3 * sites::sites_max,
                    .root = std::string(sites::sites_root)}),
      rule_mirror_({.read = read_rule, .malformed = skipped_, .entries_max = 2 * sites::rules_max}),
      sites_(client, std::string(sites::sites_root), 2, of_records(site_mirror_.callbacks())),
      rules_(client, std::string(sites::rules_root), 1, of_records(rule_mirror_.callbacks())),
      remote_(client,
              std::string(sites::remote_root),
              2,
              {.put = [this](const auto& znode) { views_.remote().put(znode); },
               .removed = [this](auto path, auto zxid) { views_.remote().removed(path, zxid); },
               .settled =
                   [this](auto zxid) {
                       views_.has_read_remote(zxid);
                       has_remote_ = true;
                       settled_();
                   },
               .listed = [&chosen](auto children) { chosen->remote_listed(std::move(children)); },
               .named = [&chosen](auto child, bool exists) { chosen->remote_named(child, exists); },
               .has_read = [&chosen](auto child) { chosen->remote_read(child); }},
              follows_all ? coord::Following::everything : coord::Following::chosen_and_names) {}

coord::TreeCacheCallbacks SiteCaches::of_records(coord::TreeCacheCallbacks of_mirror) {
    of_mirror.settled = [this, publish = of_mirror.settled](coord::Zxid zxid) {
        publish(zxid);
        records_at_ = std::max(zxid, records_at_.value_or(zxid));
        settled_();
    };
    return of_mirror;
}

void SiteCaches::start() {
    for (auto* cache : caches()) {
        cache->take_missing_root_as_empty();
        cache->start();
    }
}

void SiteCaches::stop() {
    for (auto* cache : caches()) cache->stop();
}

void SiteCaches::follow_remote(const std::string& child, bool is_followed) {
    if (is_followed) return remote_.follow(child);
    remote_.unfollow(child);
    views_.drop_remote(read_component(child).value_or(""));
    has_remote_ = true;
}

bool SiteCaches::synced() const { return sites_.synced() && rules_.synced() && remote_.synced(); }

void SiteCaches::hand_over() {
    if (const auto zxid = std::exchange(records_at_, std::nullopt))
        views_.set_sites(collect_sites(), *zxid);
    if (std::exchange(has_remote_, false)) views_.take_remote();
}

// A record stands before its children.
sites::Sites SiteCaches::collect_sites() const {
    sites::Sites sites;
    for (const auto& [path, read] : site_mirror_.entries()) {
        if (path == read->name) sites.all.push_back(*read);
        const auto site = std::ranges::find(sites.all, read->name, &sites::Site::name);
        if (site == sites.all.end()) continue;
        if (read->drain) site->drain = read->drain;
        site->to_confirm = std::max(site->to_confirm, read->to_confirm);
        site->drained_at = std::max(site->drained_at, read->drained_at);
    }
    for (const auto& [name, rule] : rule_mirror_.entries()) sites.rules.push_back(*rule);
    std::ranges::sort(sites.rules, {}, &sites::FailoverRule::service);
    return sites;
}

coord::Task<coord::Result<void>> SiteCaches::reached(coord::Zxid zxid,
                                                     std::chrono::milliseconds patience) {
    const auto deadline = std::chrono::steady_clock::now() + patience;
    coord::Result<void> reached;
    for (auto* cache : caches()) {
        const auto left = deadline - std::chrono::steady_clock::now();
        reached = co_await cache->reached(
            zxid, std::chrono::duration_cast<std::chrono::milliseconds>(left));
        if (!reached) break;
    }
    co_return reached;
}

}  // namespace agent::catalog
