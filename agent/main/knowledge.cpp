#include "agent/base/net/server_link.hpp"
#include "agent/discovery/dns_updates/store.hpp"
#include "agent/main/groups.hpp"
#include "agent/main/options.hpp"
#include "coord/base/log.hpp"
#include "coord/server/member_lag.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>

namespace agent::main {
namespace {

following::Following* make_following(const Identity& self, catalog::Catalog& catalog) {
    if (self.follows_all()) {
        if (self.config.catalog.follow == config::Follow::asked)
            coord::logger("agent").info("following all services why=\"{}\"",
                                        self.find_need_for_all());
        return nullptr;
    }
    auto& io = self.environment.io;
    const auto link = std::make_shared<net::ServerLink>(io, self.servers());
    const auto ask = [link](auto request, auto present) {
        return link->send(std::move(request), std::move(present), [](const auto& reply) {
            return reply.status != 200;
        });
    };
    return &self.parts.own<following::Following>(
        io, catalog, following::FollowingOptions{self.config.catalog, self.node.name, ask});
}

authority::ServerFallback* make_fallback(const Identity& self, coord::Client& client) {
    if (!self.core.has_fallback()) return nullptr;
    const auto& core = self.core;
    return &self.parts.own<authority::ServerFallback>(
        client,
        authority::ServerFallbackOptions{.own = Core::dialled_address,
                                         .member = [&core] { return core.member(); },
                                         .leader = [&core] { return core.status(false).leader; },
                                         .is_full = [&core] { return core.is_full(); },
                                         .others_have_room =
                                             [&core](const auto& list) {
                                                 return coord::others_have_room(
                                                     coord::MemberId{core.member()}, list);
                                             },
                                         .list_servers = self.core.server_list()});
}

catalog::Publication list_everything(const catalog::Catalog& catalog,
                                     const host::AgentStatus& status) {
    catalog::SavedCatalog known;
    catalog.save(known);
    catalog::Publication everything;
    everything.index = known.index;
    everything.synced = status.is_ready();
    everything.connected = status.is_connected();
    // The saved catalog lacks held instances.
    for (const auto& service : list_whole(known))
        everything.services.push_back({nullptr, catalog.find_whole(service->name)});
    everything.sites = known.sites;
    return everything;
}

std::shared_ptr<const catalog::ServiceView> find_in_any_case(const catalog::Catalog& catalog,
                                                             const std::string& name) {
    auto spellings = catalog.find_spellings(name);
    for (auto& one : spellings) one = catalog.find_whole(one->name);
    return spellings.empty() ? catalog.find_whole(name) : catalog::unite(spellings);
}

connections::AddressStoreOptions address_options(const Identity& self,
                                                 const catalog::Catalog& catalog,
                                                 following::Following* following,
                                                 std::function<catalog::Publication()> everything) {
    connections::AddressStoreOptions options{self.config.connections,
                                             self.config.data_dir / "virtual-addresses",
                                             self.core.ensemble(),
                                             std::move(everything),
                                             std::bind_front(find_in_any_case, std::cref(catalog))};
    if (following == nullptr) return options;
    // After a reboot, no program has an address.
    options.origin += " " + self.environment.clocks.boot_id();
    options.always = self.config.catalog.always;
    options.follow = std::bind_front(&following::Following::read, following);
    return options;
}

catalog::CatalogKeeperOptions keeper_options(const Identity& self,
                                             const catalog::Catalog& catalog,
                                             const following::Following* following,
                                             const dns_updates::DynamicNames& dynamic_names,
                                             const rights::AclStore& tokens) {
    const auto collect = [&, following]() -> std::function<catalog::SavedCatalog()> {
        catalog::SavedCatalog known;
        catalog.save(known);
        if (following != nullptr) following->save(known);
        return [saved = std::move(known),
                names = dynamic_names.all(),
                acl = tokens.table()]() mutable {
            saved.acl = rights::encode(*acl);
            for (const auto& name : names)
                saved.dynamic_names.emplace_back(name->name, dns_updates::encode(*name));
            return std::move(saved);
        };
    };
    // A part must never be taken for the whole, not even by an earlier release.
    auto file = self.config.data_dir / "catalog";
    auto other = self.config.data_dir / "catalog-part";
    if (following != nullptr) std::swap(file, other);
    std::error_code ignored;
    std::filesystem::remove(other, ignored);
    return {file, self.core.ensemble(), self.environment.clocks, collect};
}

void open_dns(const Identity& self, const Knowledge& known) {
    auto& entries = self.parts.own<dns_updates::DynamicEntries>(
        known.client, known.catalog, known.dynamic_names);
    auto options = dns_options(self.config, self.environment.clocks);
    options.agent_io = &self.environment.io;
    options.updates.emplace(dns::UpdateBackend{entries, known.clock_ms()});
    options.exact_at = [&known]() -> std::optional<CatalogIndex> {
        const auto catalog = known.catalog.exact_at();
        const auto names = known.dynamic_names.exact_at();
        if (!catalog || !names || !known.answers.shows_catalog()) return std::nullopt;
        return std::max(*catalog, *names);
    };
    options.following = known.following;
    options.lookups = &known.lookups;
    if (self.config.connections.is_virtual)
        options.know_virtual = std::bind_front(&connections::NameWaits::know, &known.name_waits);
    self.process.faces.open_dns(self.parts, std::move(options));
}

// DNS answers from the saved catalog while the core reads its data.
void answer_from_file(const Identity& self, Knowledge& known) {
    if (self.config.dns.enabled) open_dns(self, known);
    Faces::Names names;
    const auto saved = self.data.was_with_first_release() ? std::nullopt : known.keeper.load();
    if (saved) {
        known.restored = known.catalog.restore(*saved);
        coord::logger("agent").info("answering from the saved catalog services={} age_s={}",
                                    saved->services.size(),
                                    known.restored->age / std::chrono::seconds(1));
        if (saved->is_of_earlier_boot) known.answers.withhold_own_roles(*known.restored);
        known.restored_answers = known.answers.take(known.restored);
        names = known.dynamic_names.restore(*saved);
        known.acl.restore(saved->acl);
    }
    if (self.config.dns.enabled) self.process.faces.start_dns(known.restored_answers, names);
    if (!saved) return;
    if (known.following != nullptr) known.following->restore(*saved, *known.restored);
    known.keeper.confirm();
}

}  // namespace

const Knowledge& build_knowledge(const Identity& self) {
    auto& parts = self.parts;
    auto& io = self.environment.io;
    const auto& clocks = self.environment.clocks;
    auto session = self.core.client_options(self.environment.prober);
    session.resume = self.data.load_session(self.session_owner());
    auto& quarantine =
        parts.own<checks::EntryQuarantine>(io, self.config.data_dir / "entry-crashes");
    session.screen = &quarantine;
    auto& client = parts.own<coord::Client>(io, std::move(session));
    auto* const fallback = make_fallback(self, client);
    auto& clock = parts.own<coord::EnsembleClock>(
        client,
        "/roster/clock",
        wall_clock(clocks),
        [&clocks] { return clocks.since_boot(); },
        warn_of_clock);
    // Nothing may expire while the core's time is not known.
    const auto known_clock_ms = [&clock] { return clock.is_known() ? clock.now_ms() : 0; };
    auto& deadlines = parts.own<deadlines::DeadlineKeeper>(
        client, [&clocks] { return host::boot_time(clocks); }, known_clock_ms);
    auto& catalog = parts.own<catalog::Catalog>(
        client,
        catalog::CatalogOptions{.guard = self.config.guard,
                                .follows_all = self.follows_all(),
                                .own_api = find_own_api(self.config),
                                .node = self.node.name,
                                .prober = &self.environment.prober,
                                .clock_ms = [&clock] { return clock.now_ms(); }});
    auto& lookups = parts.own<catalog::LookupTimes>(steady_now());
    const auto everything = [&](catalog::Scope scope) {
        return narrow(list_everything(catalog, self.status), scope);
    };
    auto& answers = parts.own<connections::LocalAnswers>(
        connections::LocalAnswers::Rules{self.node.name,
                                         verdict::dns_question(self.config.dns, self.config.zone),
                                         self.follows_all(),
                                         std::bind_front(&catalog::Catalog::find_whole, &catalog)});
    auto* const following = make_following(self, catalog);
    auto& server_requests =
        parts.own<following::ServerRequests>(io, self.core.is_embedded(), self.servers());
    auto& kv = parts.own<keys::KvStore>(client, self.find_key_bytes_max());
    auto& acl = parts.own<rights::AclStore>(client, self.config.datacenter, known_clock_ms);
    auto& consul = parts.own<consul::ConsulStore>(client, kv);
    auto& bulletins = parts.own<bulletins::BulletinStore>(client, self.node.name);
    auto& expectations = parts.own<expectations::ExpectationStore>(client, self.follows_all());
    auto& addresses = parts.own<connections::AddressStore>(
        client,
        self.disk,
        address_options(
            self, catalog, following, std::bind_front(everything, catalog::Scope::plain)));
    auto& name_waits = parts.own<connections::NameWaits>(
        io, std::bind_front(&connections::AddressStore::ask, &addresses));
    auto& dynamic_names = parts.own<dns_updates::DynamicNames>(client);
    auto& keeper = parts.own<catalog::CatalogKeeper>(
        io, self.disk, keeper_options(self, catalog, following, dynamic_names, acl));
    auto& known = parts.own<Knowledge>(quarantine,
                                       client,
                                       fallback,
                                       clock,
                                       deadlines,
                                       catalog,
                                       lookups,
                                       answers,
                                       following,
                                       server_requests,
                                       kv,
                                       acl,
                                       consul,
                                       bulletins,
                                       expectations,
                                       addresses,
                                       name_waits,
                                       dynamic_names,
                                       keeper,
                                       everything);
    answer_from_file(self, known);
    return known;
}

std::function<std::int64_t()> Knowledge::clock_ms() const {
    return std::bind_front(&coord::EnsembleClock::now_ms, &clock);
}

}  // namespace agent::main
