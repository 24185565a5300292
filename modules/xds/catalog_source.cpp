// Tested by: tests/system/xds_test.py
#include "modules/xds/catalog_source.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/discovery/catalog/name_list.hpp"
#include "agent/discovery/sinks/desired_set.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/learn.hpp"

#include <algorithm>
#include <utility>

namespace agent::xds {
namespace {

constexpr std::size_t asking_max = 64;  // services at a time
constexpr std::chrono::seconds asking_again_after{1};
constexpr std::chrono::seconds asking_for_room_after{30};

bool is_tag_of_http2(std::string_view tag) {
    return catalog::is_same_name(tag, "grpc") || catalog::is_same_name(tag, "http2");
}

}  // namespace

CatalogSource::CatalogSource(http::Api& api,
                             std::chrono::milliseconds keep,
                             std::function<void(const std::string&)> on_known)
    : api_(api),
      keep_(keep),
      on_known_(std::move(on_known)),
      loop_(api.agent.http_io(), "xds following", {}, [this] { ask_for_due(); }) {
    loop_.start_asleep();
}

std::optional<Finding> CatalogSource::find(const Target& target) {
    if (api_.stores.following != nullptr) {
        const auto [wanted, is_new] = wanted_.try_emplace(target.service);
        if (is_new) loop_.wake();
        if (!wanted->second.failure.empty()) return Finding{.failure = wanted->second.failure};
        if (!wanted->second.is_known) return std::nullopt;
    }
    if (!api_.catalog.synced()) return std::nullopt;
    auto service = api_.catalog.find_whole(target.service);
    if (target.site.empty()) return Finding{std::move(service)};
    auto where = catalog::find_where(target.site, api_.catalog.sites(), api_.options.datacenter);
    if (!where) return Finding{.failure = "Roster knows no site \"" + target.site + "\""};
    return Finding{std::move(service), std::move(*where)};
}

void CatalogSource::ask_for_due() {
    const auto now = std::chrono::steady_clock::now();
    auto next = Time::max();
    for (auto& [service, wanted] : wanted_) {
        if (wanted.due > now) {
            next = std::min(next, wanted.due);
        } else if (asking_ < asking_max) {
            ++asking_;
            wanted.due = Time::max();
            coord::spawn(api_.agent.http_io(), "xds question", ask(service));
        }
    }
    if (next != Time::max()) loop_.wake_at(next);
}

// The question is repeated, because the agent gives up a service that no client has asked for lately.
coord::Task<void> CatalogSource::ask(std::string service) {
    constexpr int too_many = 429;
    const auto refusal =
        co_await http::learn(api_, http::SubjectKind::service, service, http::Keep::followed);
    --asking_;
    loop_.wake();
    const auto found = wanted_.find(service);
    if (found == wanted_.end()) co_return;
    auto& wanted = found->second;
    const auto now = std::chrono::steady_clock::now();
    if (refusal && refusal->status != too_many) {
        wanted.due = now + asking_again_after;
        co_return;
    }
    wanted.due = now + (refusal ? asking_for_room_after : keep_ / 4);
    wanted.is_known = !refusal;
    wanted.failure = refusal ? "Roster follows as many services as catalog.follow_max allows" : "";
    on_known_(service);
}

Clusters CatalogSource::list_clusters() const {
    Clusters clusters;
    const std::vector<std::string> all{"*"};
    const auto add = [&](std::string_view service, const std::vector<std::string>& tags) {
        auto name = fold_case(service);
        if (sinks::follows(all, name) && name != "*" && valid_utf8(name) == name &&
            parse_target(name, api_.options.domain) == Target{name})
            clusters[std::move(name)] |= std::ranges::any_of(tags, is_tag_of_http2);
    };
    const auto& catalog = api_.catalog;
    for (const auto& [name, service] : catalog.services()) add(name, service.tags);
    if (const auto* const directory = catalog.directory())
        for (std::size_t i = 0; i < directory->size(); ++i) add(directory->at(i), {});
    if (catalog.sites() == nullptr) return clusters;
    for (const auto& [name, remote] : catalog.remote_counts())
        if (catalog.sites()->rule_of(name) != nullptr)
            for (const auto& [site, there] : remote.by_site) add(name, there.tags);
    if (const auto* const directory = catalog.remote_directory())
        for (std::size_t i = 0; i < directory->size(); ++i)
            if (catalog.sites()->rule_of(directory->at(i)) != nullptr) add(directory->at(i), {});
    return clusters;
}

}  // namespace agent::xds
