// Tested by: tests/system/site_links_test.py
#include "agent/cluster/sites/links.hpp"

#include "agent/cluster/sites/tls_link.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/log.hpp"
#include "coord/proto/zxid_jump.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <utility>

namespace agent::sites {
namespace {

constexpr std::chrono::seconds dials_every{1};
constexpr std::chrono::seconds answer_patience{10};
constexpr std::chrono::milliseconds second_calls_every{5000};
// How long a second caller is refused after its last call, if it was restored from a backup.
constexpr std::chrono::milliseconds restored_copy_waits = std::chrono::hours(1);
// Either of two clones may be the real site. That one must have time to change its server.
constexpr std::chrono::milliseconds clone_waits{30'000};
constexpr std::errc link_is_taken = std::errc::device_or_resource_busy;
constexpr const char* both_dial = "each site expects to open the link: repeat 'roster sites "
                                  "invite' in one and 'roster sites join' in the other";

std::string
describe_caller(const Greeting& asked, const std::string& address, const LinkedSite& site) {
    const auto* const remark = asked.restores > site.restores ? " (restored from a backup)"
                               : asked.restores < site.restores
                                   ? " (the original: a restored cluster has the link)"
                                   : "";
    return (asked.node.empty() ? "a server" : asked.node) + " at " + address + remark;
}

std::string describe_second_caller(const LinkedSite& site,
                                   const std::string& caller,
                                   const std::set<std::string>& taken) {
    const std::string advice = ". Stop the cluster that is a copy. If the real cluster is still "
                               "refused, repeat 'roster sites invite' and 'roster sites join'";
    if (taken.contains(site.name))
        return "the site " + site.name + " knows two clusters of this name, and refuses this one" +
               advice;
    if (site.second_call_ms == 0)
        return "the site " + site.name + " knows two clusters of this name, and refuses " + caller +
               advice;
    return "two clusters claim to be the site " + site.name + ", and this site refuses " + caller +
           advice;
}

}  // namespace

Links::Links(coord::Client& client, LinksOptions options)
    : client_(client), options_(std::move(options)) {
    // The credentials lose it as soon as this cluster's hosts have followed.
    if (options_.credentials != nullptr && options_.credentials->authority.former)
        bridge_ = options_.credentials->authority.former->bridge;
}

void Links::start() {
    is_running_ = true;
    store_.start();
}

void Links::stop() {
    is_running_ = false;
    store_.stop();
    arrange();
}

void Links::on_session_state(coord::SessionState state) {
    if (state == coord::SessionState::connected) arrange();
}

void Links::publish(const std::shared_ptr<const bulletins::Bulletins>& bulletins) {
    bulletins_ = bulletins;
    if (may_dial() != is_dialling_) arrange();
}

// A master of release 0.4.0 dials without taking a turn.
bool Links::may_dial() const {
    return is_master_ ||
           (bulletins_ && !options_.find_version(bulletins_->core.by).starts_with("0.4."));
}

void Links::begin() {
    is_master_ = true;
    arrange();
}

void Links::end() {
    is_master_ = false;
    arrange();
}

// Makes the connections agree with the trust.
void Links::arrange() {
    const auto trust = is_running_ ? store_.trust() : std::make_shared<const Trust>();
    is_dialling_ = may_dial();
    second_calls_.forget_unused();
    for (const auto& site : trust->sites)
        second_calls_.note(site.second_call_ms, {steady_now(), options_.clock_ms()}, has_sites_);
    has_sites_ = !trust->sites.empty();
    for (const auto& [name, open] : open_) {
        const auto* const site = trust->find(name);
        const bool is_deposed = !is_dialling_ && !open.site.addresses.empty();
        if (site == nullptr || !site->is_same_link(open.site) || is_deposed) open.link->close();
    }
    std::erase_if(diallers_, [&](const auto& one) {
        const auto* const site = trust->find(one.first);
        return !is_dialling_ || site == nullptr || site->invitation != one.second.invitation;
    });
    if (options_.credentials == nullptr) return;
    for (const auto& site : trust->sites) {
        if (!is_dialling_ || site.addresses.empty() || diallers_.contains(site.name)) continue;
        diallers_[site.name] = {site.invitation, ++last_dialler_};
        coord::spawn(client_.io(), "dial site", keep_dialling(site.name, last_dialler_));
    }
    if (trust->sites.empty() || bridge_.empty() || std::exchange(is_saving_bridge_, true)) return;
    coord::spawn(client_.io(), "save bridge", [this]() -> coord::Task<void> {
        const TrustStore::Edit add = [this](Trust& stored) {
            stored.add_bridge(bridge_);
            return coord::Fallible();
        };
        const auto saved = co_await store_.change(add);
        if (!saved.failed()) bridge_.clear();
        is_saving_bridge_ = false;
    });
}

// Without `to`, it is an answer, which strangers get as well.
Greeting Links::make_greeting(const std::string& to) const {
    auto trust = *store_.trust();
    trust.add_bridge(bridge_);
    if (to.empty()) return {.bridges = std::move(trust.bridges)};
    return {.from = trust.own,
            .to = to,
            .bridges = std::move(trust.bridges),
            .node = options_.node,
            .restores = coord::count_restores(client_.last_zxid())};
}

std::vector<std::string> Links::server_addresses() const {
    auto servers = options_.credentials->servers;
    servers.resize(std::min(servers.size(), told_servers_max));
    return servers;
}

// ---- accepting

void Links::accept(const std::shared_ptr<coord::EstablishedTls>& client) {
    if (!is_running_ || options_.credentials == nullptr) return;
    if (unproved_.size() >= unproved_max ||
        unproved_.count(client->address) >= unproved_per_address_max)
        return refused_.add();
    unproved_.insert(client->address);
    coord::spawn(
        client_.io(), "serve site", serve(std::make_shared<TlsLink>(client_.io(), client)));
}

coord::Task<void> Links::serve(std::shared_ptr<TlsLink> link) {
    LinkedSite proved;
    Greeting answer;
    const auto asked = co_await link->read_greeting(greeting_patience);
    if (asked) {
        const bool is_current = co_await store_.refresh();
        answer = make_greeting();
        auto judged = coord::failure(core_is_silent, try_again);
        if (is_current) judged = co_await judge(*asked, link, proved);
        answer.refusal = judged.why();
        answer.is_second = judged.code() == link_is_taken;
        answer.waits = answer.is_second || judged.code() == try_again;
        if (!judged.failed()) answer.servers = server_addresses();
        co_await link->write(encode(answer));
    }
    unproved_.erase(unproved_.find(link->address()));
    if (!asked || !answer.refusal.empty()) refused_.add();
    if (proved.name.empty()) co_return;
    // The other site must know a new server before the one that it is linked to dies.
    link->tell([this, name = proved.name, told = Greeting{.servers = answer.servers}]() mutable {
        const Greeting news{.servers = server_addresses(),
                            .second_caller = find_second_caller(store_.trust()->find(name))};
        return std::exchange(told, news) == news ? std::nullopt : std::optional(news);
    });
    co_await use(std::move(proved), std::move(link));
}

coord::Task<coord::Fallible>
Links::judge(Greeting asked, std::shared_ptr<TlsLink> link, LinkedSite& proved) {
    auto shown = link->certificates();
    if (!asked.secret.empty()) co_return co_await admit(std::move(asked), std::move(shown));
    const auto trust = store_.trust();
    const auto* const known = trust->find(asked.from);
    auto site = known != nullptr ? *known : LinkedSite();
    site.authority = follow_authority(site.authority, shown, asked.bridges);
    if (known == nullptr || site.authority.empty() || asked.to != trust->own)
        co_return coord::failure(
            "it has removed this site, or does not know this site's certificate authority");
    const bool is_call = asked.removed.empty();
    // If the sites have joined each other at the same time, each call would end the other's.
    if (is_call && !site.addresses.empty() && asked.to < asked.from)
        co_return coord::failure(both_dial, try_again);
    const auto caller = describe_caller(asked, link->address(), site);
    if (is_call && co_await is_second_caller(*known, caller, asked.restores))
        co_return coord::failure("it knows another cluster of this name", link_is_taken);
    // That link is slow, or has just begun. If it is dead, it ends within seconds.
    if (is_call && open_.contains(site.name))
        co_return coord::failure("it still has a link to this site", try_again);
    if (is_call) site.refusal.clear();
    if (is_call) site.restores = asked.restores;
    if (is_call && site.second_caller == caller) site.second_caller.clear();
    if (asked.removed == site.invitation) site.refusal = "it has removed this site";
    if (!co_await remember(*known, site)) co_return coord::failure(core_is_silent, try_again);
    site.addresses.clear();  // This connection was not dialled.
    if (is_call) proved = std::move(site);
    co_return coord::Fallible();
}

// The record of a site stays `linked` for some seconds after its link has ended, so the link is tested.
coord::Task<bool>
Links::is_second_caller(LinkedSite site, std::string caller, std::int64_t restores) {
    const auto record = options_.find_record(site.name);
    const bool is_linked = record.state == SiteState::linked;
    const bool is_known_copy = restores > site.restores && site.second_caller == caller &&
                               since_second_call(site) < restored_copy_waits;
    // Any server of the copy may call.
    const bool must_wait =
        restores >= site.restores && !find_second_caller(&site).empty() &&
        (restores > site.restores || site.second_caller == caller) &&
        (is_linked || options_.clock_ms() - record.since_ms < clone_waits.count());
    bool is_second = is_known_copy || must_wait;
    if (!is_second && is_linked && (record.keeper != options_.node || open_.contains(site.name)))
        is_second = co_await options_.test_link(site.name);
    if (!is_second || since_second_call(site) < second_calls_every / 2) co_return is_second;
    if (find_second_caller(&site).empty())
        options_.note(site.name, "second caller refused", caller);
    site.second_caller = std::move(caller);
    site.second_call_ms = options_.clock_ms();
    co_await remember(site, site);
    co_return true;
}

// Empty once it has stopped calling.
std::string Links::find_second_caller(const LinkedSite* site) const {
    if (site == nullptr || site->second_caller.empty()) return {};
    const bool is_over =
        site->second_call_ms != 0 && since_second_call(*site) > 3 * second_calls_every;
    return is_over ? std::string() : site->second_caller;
}

// Any server may have noted that call, and its clock may be wrong.
std::chrono::milliseconds Links::since_second_call(const LinkedSite& site) const {
    if (site.second_call_ms == 0) return std::chrono::milliseconds::max();
    const Now now{steady_now(), options_.clock_ms()};
    return age_at(second_calls_.find(site.second_call_ms, now), now.steady);
}

// ---- dialling

bool Links::dials(const std::string& name, std::uint64_t number) const {
    const auto found = diallers_.find(name);
    return found != diallers_.end() && found->second.number == number;
}

coord::Task<void> Links::keep_dialling(std::string name, std::uint64_t number) {
    boost::asio::steady_timer pause(client_.io());
    std::map<std::string, std::string> logged;  // by address, since the last connection
    for (std::size_t attempt = 0; dials(name, number); ++attempt) {
        pause.expires_after(dials_every);
        const bool is_free = co_await free_turn(name);
        const auto trust = store_.trust();
        const auto* const site = trust->find(name);
        if (!is_free) taken_.erase(name);
        if (is_free && may_dial() && site != nullptr && !site->addresses.empty()) {
            const auto address = choose_address(*site, attempt);
            const auto called = co_await call(*site, address, number);
            if (taken_.contains(name)) pause.expires_after(second_calls_every);
            const auto& why = called.why();
            if (!called.failed() || logged.size() > told_servers_max + site_addresses_max)
                logged.clear();
            else if (std::exchange(logged[address], why) != why)
                coord::logger("agent.sites").warn("no link site={} why=\"{}\"", name, why);
        }
        co_await pause.async_wait(coord::use_tuple);
    }
    taken_.erase(name);
    if (!diallers_.contains(name)) co_await free_turn(name);
}

coord::Task<bool> Links::free_turn(std::string name) {
    const auto turn = co_await client_.get_data(dialler_path(name));
    if (!turn) co_return turn.error() == coord::Errc::no_node;
    if (turn->data != options_.node) co_return false;
    const auto removed = co_await client_.remove(dialler_path(name));
    co_return removed.has_value();
}

coord::Task<coord::Fallible>
Links::call(LinkedSite site, std::string address, std::uint64_t number) {
    const auto dialled = co_await TlsLink::dial(client_.io(), address, *options_.credentials);
    if (!dialled.value) co_return coord::failure(dialled.error);
    const auto link = *dialled.value;
    if (!dials(site.name, number)) co_return coord::Fallible();
    const auto turn = co_await client_.create(
        dialler_path(site.name), options_.node, coord::CreateMode::ephemeral);
    if (!turn && turn.error() != coord::Errc::node_exists) co_return coord::failure(core_is_silent);
    if (!turn) co_return coord::Fallible();
    const auto answer = co_await ask(link, make_greeting(site.name));
    taken_.erase(site.name);
    if (!answer) co_return coord::failure(address + " has not answered");
    auto after = site;
    after.refusal = answer->refusal;
    auto authority = follow_authority(site.authority, link->certificates(), answer->bridges);
    if (authority.empty()) {
        // Networks may overlap, so a stranger at a learnt address means nothing.
        after.refusal = "its server has a certificate authority that this site does not know";
        if (std::ranges::count(site.addresses, address) > 0) co_await remember(site, after);
        co_return coord::failure(address +
                                 " has a certificate authority that this site does not know");
    }
    if (answer->is_second) {
        taken_.insert(site.name);
        site.second_caller.clear();
        co_await remember(site, site);
    }
    if (answer->waits) co_return coord::failure(address + " says: " + answer->refusal);
    after.authority = std::move(authority);
    after.second_caller.clear();
    if (after.refusal.empty()) after.servers = answer->servers;
    if (!co_await remember(site, after)) co_return coord::failure(core_is_silent);
    if (!after.refusal.empty()) co_return coord::failure(after.refusal);
    if (!dials(site.name, number)) co_return coord::Fallible();
    link->listen([this, after](Greeting news) { return learn_news(after, std::move(news)); });
    co_await use(std::move(after), link);
    co_return coord::Fallible();
}

coord::Task<std::optional<Greeting>> Links::ask(std::shared_ptr<TlsLink> link, Greeting own) {
    co_await link->write(encode(own));
    co_return co_await link->read_greeting(answer_patience);
}

// ---- both sides

coord::Task<bool> Links::remember(LinkedSite before, LinkedSite after) {
    const auto trust = store_.trust();
    if (const auto* const known = trust->find(after.name); known != nullptr && *known == after)
        co_return true;
    const TrustStore::Edit edit = [&](Trust& stored) -> coord::Fallible {
        auto* const site = stored.find(after.name);
        if (site == nullptr || !(site->is_same_link(before) || site->is_same_link(after)))
            return coord::failure("the link has changed");
        *site = after;
        return {};
    };
    const auto changed = co_await store_.change(edit);
    co_return !changed.failed();
}

coord::Task<void> Links::learn_news(LinkedSite site, Greeting news) {
    site.servers = std::move(news.servers);
    site.second_caller = std::move(news.second_caller);
    site.second_call_ms = 0;
    co_await remember(site, site);
}

coord::Task<void> Links::use(LinkedSite site, std::shared_ptr<TlsLink> link) {
    co_await options_.await_catalog();
    if (const auto former = open_.find(site.name); former != open_.end())
        former->second.link->close();
    open_[site.name] = {site, link};
    arrange();  // The trust may have changed since the proof.
    opened_.add();
    coord::logger("agent.sites").info("link opened site={} address={}", site.name, link->address());
    co_await options_.use(site.name, site.terms, link);
    link->close();
    coord::logger("agent.sites").info("link closed site={} address={}", site.name, link->address());
    std::erase_if(open_, [&](const auto& one) { return one.second.link == link; });
}

Problems Links::problems() const {
    Problems problems;
    const auto trust = store_.trust();
    for (const auto& site : trust->sites) {
        const auto caller = is_master_ ? find_second_caller(&site) : std::string();
        if (!caller.empty() || taken_.contains(site.name))
            problems.push_back({.name = "site_second_caller",
                                .text = describe_second_caller(site, caller, taken_),
                                .about = site.name,
                                .next = "roster sites"});
        if (!is_master_ || site.refusal.empty()) continue;
        problems.push_back(
            {.name = "site_trust_broken",
             .text = "there is no link to the site " + site.name + ": " + site.refusal +
                     ". Repeat 'roster sites invite' and 'roster sites join', or remove the site",
             .about = site.name,
             .next = "roster sites invite"});
    }
    return problems;
}

}  // namespace agent::sites
