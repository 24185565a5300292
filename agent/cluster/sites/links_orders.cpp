// Tested by: tests/system/site_links_test.py
#include "agent/cluster/authority/invitation.hpp"
#include "agent/cluster/sites/links.hpp"
#include "agent/cluster/sites/site.hpp"
#include "agent/cluster/sites/site_name.hpp"
#include "agent/cluster/sites/tls_link.hpp"
#include "coord/base/fallible.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstring>
#include <utility>

namespace agent::sites {
namespace {

constexpr const char* linked_to_itself =
    "this token is from this cluster: run 'roster sites join' on a server of the other site";

LinkAnswer refuse_order(std::string why) { return {.refusal = std::move(why)}; }

LinkAnswer as_link_answer(authority::ClusterAnswer answer) {
    return {.refusal = std::move(answer.refusal), .restarts = answer.restarts};
}

bool knows_sites(const std::string& version) { return ::strverscmp(version.c_str(), "0.4.0") >= 0; }

// Any site may use the token, also one that is linked already.
std::string describe_invited_terms(const LinkOrder& order, const Trust& trust) {
    const auto for_new = complete_terms(order.terms, order.no_wan, nullptr);
    auto text = describe_terms(for_new);
    for (const auto& site : trust.sites) {
        const auto terms = complete_terms(order.terms, order.no_wan, &site);
        if (terms != for_new)
            text += "; if " + site.name + " joins again: " + describe_terms(terms);
    }
    return text;
}

}  // namespace

// Such a server would neither dial nor accept, and would let all hosts write the trust.
coord::Task<coord::Fallible> Links::check_servers() {
    co_await options_.await_catalog();
    std::map<std::string, std::string> versions;  // by node
    const auto bulletins = bulletins_ ? *bulletins_ : bulletins::Bulletins();
    for (const auto& host : bulletins.hosts.absent) {
        if (std::ranges::count(bulletins.core.servers, host.node, &bulletins::CoreServer::node) > 0)
            versions[host.node] = host.version;
    }
    for (const auto& node : options_.list_servers()) versions[node.name] = node.version;
    for (const auto& [node, version] : versions)
        if (!knows_sites(version))
            co_return coord::failure("the server " + node +
                                     " is older than 0.4.0: upgrade all servers first");
    co_return coord::Fallible();
}

coord::Task<std::optional<LinkAnswer>> Links::prepare(LinkOrder& order) {
    const auto checked = as_link_answer(options_.check_host());
    if (checked.restarts || !checked.refusal.empty()) co_return checked;
    if (!co_await store_.refresh()) co_return refuse_order(core_is_silent);
    const auto trust = store_.trust();
    const bool is_named = !order.name.empty();
    if (!is_named) order.name = trust->own.empty() ? fold_case(options_.datacenter) : trust->own;
    order.name = with_hyphens(order.name);
    auto ready = trust->check_own_name(order.name);
    if (ready.failed() && !is_named)
        co_return refuse_order(ready.why() + ". Name this site with --name");
    if (!ready.failed()) ready = check_exports(order.terms);
    if (!ready.failed()) ready = co_await check_servers();
    if (ready.failed()) co_return refuse_order(ready.why());
    co_return std::nullopt;
}

// ---- inviting

coord::Task<LinkAnswer> Links::invite(LinkOrder order) {
    if (order.addresses.size() > site_addresses_max)
        co_return refuse_order(
            fmt::format("a token can have at most {} addresses", site_addresses_max));
    for (auto& address : order.addresses) {
        auto complete = complete_address(address);
        if (complete.empty()) co_return refuse_order(address + " is not the address of a host");
        address = std::move(complete);
    }
    if (auto answer = co_await prepare(order)) co_return std::move(*answer);
    const auto* const own = options_.credentials;
    if (own == nullptr) {
        const auto first = net::parse_host_port(order.addresses.empty() ? "" : order.addresses[0]);
        co_return as_link_answer(options_.found(first ? first->host : ""));
    }
    if (order.addresses.empty()) order.addresses = {complete_address(own->address)};
    const auto key = authority::key_of(own->authority.certificate);
    const SiteToken token{order.name,
                          {.authority = key.substr(0, 2 * authority::token_part_bytes),
                           .secret = authority::make_secret(),
                           .address = fmt::format("{}", fmt::join(order.addresses, ","))}};
    const TrustStore::Edit add = [&](Trust& trust) {
        const auto now = options_.clock_ms();
        const auto until = now + std::chrono::milliseconds(authority::invitation_lasts).count();
        const auto hash = authority::hash_of(token.invitation.secret);
        trust.invite({hash, order.name, key, order.terms, until, order.by, order.no_wan}, now);
        return coord::Fallible();
    };
    const auto added = co_await store_.change(add);
    if (added.failed()) co_return refuse_order(added.why());
    options_.note(order.name, "invited another site", order.by);
    co_return LinkAnswer{.own = order.name,
                         .token = format(token),
                         .exports = describe_invited_terms(order, *store_.trust())};
}

coord::Task<coord::Fallible> Links::admit(Greeting asked, Certificates shown) {
    const auto own = options_.credentials->authority.certificate;
    LinkedSite site{.name = asked.from, .invitation = authority::hash_of(asked.secret)};
    if (shown.size() > 1) site.authority = follow_authority(shown[1], shown, {});
    if (site.authority.empty()) co_return coord::failure("only a server can link its site");
    const auto is_proved = [&](const LinkedSite& linked) {
        return !follow_authority(linked.authority, shown, asked.bridges).empty();
    };
    const auto trust = store_.trust();
    // The joining site asks again if it has missed the answer, or could not store it.
    const auto* const known = trust->find(site.name);
    if (known != nullptr && known->invitation == site.invitation && asked.to == trust->own &&
        is_proved(*known))
        co_return coord::Fallible();
    std::string by;
    const TrustStore::Edit use_invitation = [&](Trust& stored) -> coord::Fallible {
        const auto found =
            std::ranges::find(stored.invitations, site.invitation, &SiteInvitation::hash);
        if (found == stored.invitations.end() || found->until_ms < options_.clock_ms() ||
            found->authority != authority::key_of(own) || found->own != asked.to)
            return coord::failure(
                "this token has been used or has expired: 'roster sites invite' prints a new "
                "one");
        if (authority::cluster_of(site.authority) == authority::cluster_of(own))
            return coord::failure(linked_to_itself);
        if (auto checked = stored.check_link(site, asked.to, options_.datacenter); checked.failed())
            return checked;
        // Anyone can put a cluster's name into a certificate.
        if (const auto* const linked = stored.find(site.name);
            linked != nullptr && !is_proved(*linked))
            return coord::failure(fmt::format("it knows another certificate authority for {0}: run "
                                              "'roster sites remove {0}' in {1}, and join again",
                                              site.name,
                                              asked.to));
        site.terms = complete_terms(found->terms, found->no_wan, stored.find(site.name));
        by = found->by;
        stored.link(site, asked.to);
        return {};
    };
    // A stranger learns nothing about the servers, and causes no write.
    auto trial = *trust;
    auto admitted = use_invitation(trial);
    if (!admitted.failed()) admitted = co_await check_servers();
    if (!admitted.failed()) admitted = co_await store_.change(use_invitation, site.name);
    if (!admitted.failed()) options_.note(site.name, "site added", by);
    co_return admitted;
}

// ---- joining

coord::Task<LinkAnswer> Links::join(LinkOrder order) {
    const auto token = parse_site_token(order.token);
    if (!token.value) co_return refuse_order(token.error);
    if (auto answer = co_await prepare(order)) co_return std::move(*answer);
    const auto& invitation = token.value->invitation;
    const auto* const own = options_.credentials;
    if (own != nullptr &&
        authority::key_of(own->authority.certificate).starts_with(invitation.authority))
        co_return refuse_order(linked_to_itself);
    LinkedSite site{.name = token.value->site,
                    .invitation = authority::hash_of(invitation.secret),
                    .addresses = authority::servers_of(invitation)};
    site.addresses.resize(std::min(site.addresses.size(), site_addresses_max));
    const TrustStore::Edit add = [&](Trust& trust) {
        auto checked = trust.check_link(site, order.name, options_.datacenter);
        site.terms = complete_terms(order.terms, order.no_wan, trust.find(site.name));
        if (!checked.failed()) trust.link(site, order.name);
        return checked;
    };
    auto joined = store_.trust()->check_link(site, order.name, options_.datacenter);
    if (joined.failed()) co_return refuse_order(joined.why());
    if (own == nullptr) co_return as_link_answer(options_.found(""));
    for (const auto& address : site.addresses) {
        const auto answer = co_await use_token(*token.value, address, order.name, site);
        joined = answer.refusal.empty() ? coord::Fallible() : coord::failure(answer.refusal);
        if (!joined.failed() || !answer.waits) break;
    }
    if (!joined.failed()) joined = co_await store_.change(add, site.name);
    if (joined.failed()) co_return refuse_order(joined.why());
    options_.note(site.name, "site added", order.by);
    co_await options_.await_catalog();
    co_return LinkAnswer{
        .own = order.name, .site = site.name, .exports = describe_terms(site.terms)};
}

coord::Task<Greeting>
Links::use_token(SiteToken token, std::string address, std::string own, LinkedSite& site) {
    const auto dialled = co_await TlsLink::dial(client_.io(), address, *options_.credentials);
    if (!dialled.value) co_return Greeting{.refusal = dialled.error, .waits = true};
    const auto shown = (*dialled.value)->certificates();
    const auto named = std::ranges::find_if(shown, [&](const auto& certificate) {
        return authority::key_of(certificate).starts_with(token.invitation.authority);
    });
    site.authority = named == shown.end() ? "" : follow_authority(*named, shown, {});
    if (site.authority.empty())
        co_return Greeting{.refusal = address +
                                      " is not a server of the site that created this token, or "
                                      "that site has a new certificate authority",
                           .waits = true};
    const auto checked = store_.trust()->check_link(site, own, options_.datacenter);
    if (checked.failed()) co_return Greeting{.refusal = checked.why()};
    auto greeting = make_greeting(token.site);
    greeting.from = std::move(own);
    greeting.secret = token.invitation.secret;
    auto answer = co_await ask(*dialled.value, std::move(greeting));
    if (!answer)
        co_return Greeting{.refusal = address + " has not answered: try again", .waits = true};
    if (!answer->refusal.empty()) answer->refusal.insert(0, token.site + " says: ");
    site.servers = answer->servers;
    co_return std::move(*answer);
}

// ---- removing

coord::Task<LinkAnswer> Links::remove(std::string name, std::string by) {
    name = with_hyphens(fold_case(name));
    const auto checked = options_.check_host();
    if (!is_running_ && !checked.refusal.empty()) co_return refuse_order(checked.refusal);
    if (!co_await store_.refresh()) co_return refuse_order(core_is_silent);
    const auto trust = store_.trust();
    if (name == trust->own)
        co_return refuse_order(name + " is this site: remove the sites that it is linked to");
    const auto* const site = trust->find(name);
    // A record without trust must be removable, too.
    const auto record = co_await client_.exists(site_path(name));
    if (site == nullptr && !record)
        co_return LinkAnswer{.refusal = "no site named " + name + " is linked: see 'roster sites'",
                             .is_unknown = true};
    auto farewell = make_greeting(name);
    const TrustStore::Edit unlink = [&](Trust& stored) {
        stored.unlink(name);
        return coord::Fallible();
    };
    const auto removed = co_await store_.change(unlink, name);
    if (removed.failed()) co_return refuse_order(removed.why());
    options_.note(name, "site removed", std::move(by));
    if (site != nullptr && !site->addresses.empty() && options_.credentials != nullptr)
        coord::spawn(client_.io(), "tell removal", tell_removal(*site, std::move(farewell)));
    co_await options_.await_catalog();
    co_return LinkAnswer{.own = trust->own, .site = name};
}

// A site that never dials would only notice silence.
coord::Task<void> Links::tell_removal(LinkedSite site, Greeting greeting) {
    greeting.removed = site.invitation;
    for (std::size_t i = 0; i < 2 * (site.addresses.size() + site.servers.size()); ++i) {
        const auto address = choose_address(site, i);
        const auto dialled = co_await TlsLink::dial(client_.io(), address, *options_.credentials);
        if (!dialled.value) continue;
        const auto answer = co_await ask(*dialled.value, greeting);
        if (answer && answer->refusal.empty()) break;
    }
}

}  // namespace agent::sites
