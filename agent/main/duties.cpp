#include "agent/base/model/process_label.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/failover/exclusive.hpp"
#include "agent/main/groups.hpp"

#include <chrono>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace agent::main {
namespace {

journal::Entry name_key_end(const consul::Session& session, const keys::KvEntry& entry) {
    return {.kind = journal::Subject::key,
            .key = entry.key,
            .what = session.deletes_keys() ? "removed" : "released",
            .why = session.name == expiry_session ? "its --ttl has run out" : "its session ended"};
}

sites::LinksOptions links_options(const Identity& self,
                                  const Knowledge& known,
                                  journal::Notes& notes,
                                  remote::Exchange& exchange,
                                  failover::SiteStore& site_store) {
    const auto await_catalog = [&known]() -> coord::Task<void> {
        constexpr std::chrono::seconds patience{5};
        static_cast<void>(
            co_await known.catalog.reached_with_sites(known.client.last_zxid(), patience));
    };
    const auto list_servers = [&known] {
        catalog::SavedCatalog saved;
        known.catalog.save(saved);
        std::vector<NodeRecord> servers;
        for (const auto& node : saved.nodes)
            if (!node->record.raft_id.empty()) servers.push_back(node->record);
        return servers;
    };
    const auto find_version = [&known](const std::string& name) {
        const auto node = known.catalog.find_node(name);
        return node ? node->record.version : std::string();
    };
    const auto find_record = [&known](const std::string& name) {
        const auto all = known.catalog.sites();
        const auto* const site = all ? all->find(name) : nullptr;
        return site != nullptr ? site->record : sites::SiteRecord();
    };
    const auto note = [&notes](std::string site, std::string what, std::string by) {
        notes.write({.key = std::move(site), .what = std::move(what), .by = std::move(by)});
    };
    return {.node = self.node.name,
            .datacenter = self.config.datacenter,
            .clock_ms = known.clock_ms(),
            .credentials = self.membership.server_credentials(),
            .check_host = [&] { return self.membership.check_for_link(); },
            .found = [&](const auto& address) { return self.membership.found_for_link(address); },
            .await_catalog = await_catalog,
            .list_servers = list_servers,
            .find_version = find_version,
            .find_record = find_record,
            .test_link = std::bind_front(&failover::SiteStore::test_link, &site_store),
            .note = note,
            .use = std::bind_front(&remote::Exchange::use, &exchange)};
}

failover::SiteStoreOptions site_store_options(const Knowledge& known, journal::Notes& notes) {
    const auto note_end = [&notes](const std::string& site) {
        return notes.make({.key = site, .what = "site undrained", .why = "its time has run out"});
    };
    const auto note_choice = [&notes](const sites::ActiveSite& active) {
        return notes.make({.kind = journal::Subject::service,
                           .service = active.service,
                           .what = "exclusive rule",
                           .why = failover::describe(active)});
    };
    return {.deadlines = &known.deadlines, .note_end = note_end, .note_choice = note_choice};
}

gate::GateOptions
gate_options(const Identity& self, const Knowledge& known, const OwnServices& own) {
    return {self.node.name,
            known.clock_ms(),
            [&] { return host::boot_time(self.environment.clocks); },
            [&](const auto& id) {
                return !own.registrar.services().contains(id) ||
                       own.registrar.service_health(id) == Health::critical;
            },
            [&](const auto& service) {
                return catalog::spellings_in_byte_order(known.expectations.records(), service);
            },
            &known.deadlines};
}

}  // namespace

const Duties& build_duties(const Identity& self, const Knowledge& known, const OwnServices& own) {
    auto& parts = self.parts;
    const auto& outside = self.environment;
    auto& client = known.client;
    const auto& name = self.node.name;
    const auto clock_ms = known.clock_ms();
    auto& master = parts.own<extension::Master>(client, name);
    auto& journal = parts.own<journal::Journal>(
        outside.io,
        outside.threads,
        self.disk,
        journal::JournalOptions{self.config.data_dir / "journal", clock_ms});
    auto& notes = parts.own<journal::Notes>(
        client, journal, journal::NotesOptions{name, clock_ms, self.core.is_embedded()});
    known.consul.on_key_ended(
        [&](const auto& session, const auto& entry) { notes.write(name_key_end(session, entry)); });
    auto& session_keeper =
        parts.own<consul::SessionKeeper>(client, known.catalog, known.kv, known.consul);
    auto& hosts = parts.own<overview::HostKeeper>(
        client,
        known.bulletins,
        overview::HostKeeperOptions{.clock_ms = clock_ms, .list_servers = self.core.server_list()});
    auto& services = parts.own<overview::ServiceKeeper>(
        client, known.expectations, overview::ServiceKeeperOptions{clock_ms});
    auto& address_keeper = parts.own<connections::AddressKeeper>(client, known.addresses, clock_ms);
    auto& exchange = parts.own<remote::Exchange>(
        client,
        outside.prober,
        known.catalog,
        remote::ExchangeOptions{name, clock_ms, self.config.datacenter});
    auto& site_store =
        parts.own<failover::SiteStore>(client, known.catalog, site_store_options(known, notes));
    auto& links =
        parts.own<sites::Links>(client, links_options(self, known, notes, exchange, site_store));
    auto& gate = parts.own<gate::Gate>(client, known.catalog, gate_options(self, known, own));
    master.add(exchange,
               site_store,
               session_keeper,
               known.bulletins,
               hosts,
               services,
               address_keeper,
               known.deadlines);
    return parts.own<Duties>(master,
                             journal,
                             notes,
                             session_keeper,
                             hosts,
                             services,
                             address_keeper,
                             exchange,
                             links,
                             site_store,
                             gate);
}

}  // namespace agent::main
