// Tested by: tests/system/site_status_test.py
#include "agent/discovery/failover/site_store.hpp"

#include "agent/discovery/failover/exclusive.hpp"
#include "coord/recipe/update_znode.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace agent::failover {
namespace {

using SteadyClock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds between_requests{100};
constexpr std::chrono::seconds read_back_within{5};

Confirmation sort_sites(const sites::Sites* sites, coord::Zxid asked) {
    Confirmation found;
    if (sites == nullptr) return found;
    for (const auto& site : sites->all) {
        const auto& record = site.record;
        if (record.is_own) continue;
        if (record.confirmed >= static_cast<std::int64_t>(asked))
            found.confirmed.push_back(site.name);
        else
            (record.state == sites::SiteState::linked ? found.waiting : found.silent)
                .push_back(site.name);
    }
    return found;
}

std::optional<sites::ActiveSite> find_stored_choice(const std::string& service,
                                                    const std::optional<std::string>& content) {
    return sites::decode_rule(service, content.value_or(""))
        .value.value_or(sites::FailoverRule())
        .active;
}

coord::Task<coord::Error> commit_one(coord::Client& client, coord::Op op, coord::Note note) {
    std::vector<coord::Op> ops;
    ops.push_back(std::move(op));
    return coord::commit_all(client, std::move(ops), std::move(note));
}

// Unlike update_znode(), it does not create the record of a site that has just been removed.
coord::Task<coord::Error>
put_child(coord::Client& client, std::string path, std::string data, coord::Note note) {
    coord::Op set = coord::SetDataOp{path, data};
    coord::Op create = coord::CreateOp{path, data};
    auto error = co_await commit_one(client, set, note);
    if (error == coord::Errc::no_node) error = co_await commit_one(client, create, note);
    if (error == coord::Errc::node_exists) error = co_await commit_one(client, set, note);
    co_return error;
}

coord::Task<coord::Result<coord::Zxid>> write_request(coord::Client& client,
                                                      std::shared_ptr<const sites::Sites> known) {
    const auto* const own = known ? known->own() : nullptr;
    if (own == nullptr) co_return coord::Errc::no_node;
    const auto path = sites::site_path(own->name, sites::confirm_child);
    const auto error = co_await put_child(client, path, std::string(), std::nullopt);
    if (error) co_return error;
    const auto written = co_await client.exists(path);
    if (!written) co_return written.error();
    co_return written->mzxid;
}

}  // namespace

bool has_other_sites(const sites::Sites* sites) {
    return sites != nullptr &&
           std::ranges::any_of(sites->all, [](const auto& site) { return !site.record.is_own; });
}

SiteStore::SiteStore(coord::Client& client, catalog::Catalog& catalog, SiteStoreOptions options)
    : client_(client), catalog_(catalog), options_(std::move(options)) {
    asking_.start_asleep();
    watch_drains(nullptr, catalog.sites().get());
    catalog.subscribe_to_all_sites([this,
                                    weak = std::weak_ptr(sites_changed_),
                                    last = catalog.sites()](const auto& publication) mutable {
        if (publication->sites == last) return;
        const auto before = std::exchange(last, publication->sites);
        const auto changed = weak.lock();
        if (!changed) return;
        changed->notify();
        following_.wake();
        watch_drains(before.get(), last.get());
    });
}

void SiteStore::begin() { following_.start(); }

void SiteStore::end() {
    following_.stop();
    pauses_.clear();
}

// ---- rules and drains

coord::Task<coord::Error> SiteStore::set_rule(const std::string& service,
                                              const std::optional<sites::FailoverRule>& rule,
                                              coord::Note note) {
    coord::ZnodeEdit edit = [rule](std::optional<std::string>& content, const coord::Stat&) {
        const auto stored = find_stored_choice(rule ? rule->service : "", content);
        if (rule && rule->active && stored && !is_newer(*rule->active, *stored)) return;
        content = rule ? std::optional(encode(*rule)) : std::nullopt;
    };
    return coord::update_znode(client_,
                               sites::rule_path(service),
                               std::move(edit),
                               coord::CreateMode::persistent,
                               std::move(note));
}

coord::Task<coord::Error>
SiteStore::set_drain(std::string site, std::optional<TimedDrain> drain, coord::Note note) {
    const auto path = sites::site_path(site, sites::drain_child);
    if (drain)
        co_return co_await put_child(
            client_, path, with_deadline(sites::encode_drain(*drain), drain->deadline), note);
    coord::Op remove = coord::RemoveOp{path};
    const auto error = co_await commit_one(client_, remove, note);
    co_return error == coord::Errc::no_node ? coord::Error() : error;
}

coord::Task<bool> SiteStore::catch_up() {
    const auto synced = co_await client_.sync(std::string(sites::sites_root));
    if (!synced) co_return false;
    const auto read = co_await catalog_.reached_with_sites(client_.last_zxid(), read_back_within);
    co_return read.has_value();
}

void SiteStore::watch_drains(const sites::Sites* before, const sites::Sites* now) {
    if (options_.deadlines == nullptr) return;
    if (before != nullptr)
        for (const auto& site : before->all)
            options_.deadlines->forget(sites::site_path(site.name, sites::drain_child));
    if (now == nullptr) return;
    for (const auto& site : now->all)
        if (site.drain && site.drain->until_ms != 0)
            options_.deadlines->watch(sites::site_path(site.name, sites::drain_child),
                                      std::bind_front(&SiteStore::end_drain, this, site.name));
}

coord::Task<bool>
SiteStore::end_drain(std::string site, std::string path, deadlines::Judge is_over) {
    const auto read = co_await client_.get_data(path);
    if (!read) co_return read.error() == coord::Errc::no_node;
    const TimedDrain stored(sites::decode_drain(read->data).value.value_or(Drain()),
                            decode_deadline(read->data));
    auto drain = stored;
    coord::Op op = coord::RemoveOp{path, read->stat.version};
    coord::Note note;
    if (is_over(drain.until_ms, drain.deadline))
        note = options_.note_end(site);
    else if (drain == stored)
        co_return true;
    else
        op = coord::SetDataOp{
            path, with_deadline(sites::encode_drain(drain), drain.deadline), read->stat.version};
    const auto error = co_await commit_one(client_, op, note);
    co_return !error;
}

// ---- exclusive rules

std::optional<sites::ActiveSite> SiteStore::finish_move(const sites::ActiveSite& active,
                                                        const sites::Sites& known) {
    if (!active.is_moving() || active.made_in != known.own()->name ||
        !find_agreement(active, known).is_enough_for(active)) {
        pauses_.erase(active.service);
        return std::nullopt;
    }
    auto& [move, end] = pauses_[active.service];
    if (std::exchange(move, active) != active)
        end = SteadyClock::now() + std::chrono::milliseconds(active.pause_ms);
    if (SteadyClock::now() < end) {
        following_.wake_at(end);
        return std::nullopt;
    }
    auto finished = active;
    finished.pause_ms = 0;
    return finished;
}

coord::Task<void> SiteStore::follow_choices(coord::Loop::Run run) {
    const auto known = catalog_.sites();
    if (!known || known->own() == nullptr) co_return;
    for (const auto& rule : known->rules) {
        if (run.has_ended() || !rule.active) continue;
        auto next = follow_others(*rule.active, *known);
        if (!next) next = finish_move(*rule.active, *known);
        if (!next) continue;
        // An operator may have changed the rule meanwhile.
        const coord::ZnodeEdit replace = [&](auto& content, const auto&) {
            if (find_stored_choice(rule.service, content) == rule.active)
                content = encode(make_rule(*next, known->own()->name));
        };
        const auto error = co_await coord::update_znode(client_,
                                                        sites::rule_path(rule.service),
                                                        replace,
                                                        coord::CreateMode::persistent,
                                                        options_.note_choice(*next));
        if (error) following_.wake_after(std::chrono::seconds(1));
    }
}

// ---- confirmation

coord::Task<bool> SiteStore::test_link(std::string site) {
    constexpr std::chrono::milliseconds patience{1500};
    const auto found = co_await confirm(patience);
    co_return found&& std::ranges::count(found->confirmed, site) > 0;
}

coord::Task<coord::Result<Confirmation>> SiteStore::confirm(std::chrono::milliseconds patience) {
    if (!has_other_sites(catalog_.sites().get())) co_return Confirmation();
    const auto deadline = SteadyClock::now() + patience;
    // Any write that begins after this call will do.
    if (!next_request_) next_request_ = std::make_shared<Request>(client_.io());
    const auto request = next_request_;
    asking_.wake();
    const auto written = co_await request->wait();
    const auto asked = written.value();
    if (!asked) co_return asked.error();
    for (;;) {
        auto found = sort_sites(catalog_.sites().get(), *asked);
        if (found.waiting.empty() || SteadyClock::now() >= deadline) co_return found;
        co_await sites_changed_->wait(deadline);
    }
}

coord::Task<void> SiteStore::answer_request() {
    const auto request = std::exchange(next_request_, nullptr);
    asking_.rest(between_requests);
    const auto written = co_await write_request(client_, catalog_.sites());
    request->set(written);
}

}  // namespace agent::failover
