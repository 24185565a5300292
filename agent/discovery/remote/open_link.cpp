// Tested by: tests/system/sites_test.py
#include "agent/discovery/remote/open_link.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/discovery/catalog/remote_tree.hpp"
#include "agent/discovery/catalog/saved_catalog.hpp"
#include "agent/discovery/catalog/split.hpp"
#include "agent/discovery/failover/exclusive.hpp"
#include "agent/discovery/failover/failover.hpp"
#include "coord/base/async.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/log.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace agent::remote {
namespace {

constexpr std::chrono::seconds last_frame_patience{1};
constexpr std::size_t name_bytes_shown = 255;
constexpr std::chrono::seconds link_patience{10};  // with its beginning, and with the catalog

template <class Visit>
void each_address_of_agent(const NodeRecord& node, Visit visit) {
    if (node.external) return;
    for (const auto& address : catalog::lan_addresses(node)) visit(address);
}

}  // namespace

OpenLink::OpenLink(std::shared_ptr<KeeperParts> parts,
                   std::string site,
                   sites::ExportTerms terms,
                   std::shared_ptr<sites::Link> link,
                   Callbacks callbacks)
    : parts_(std::move(parts)),
      site_(std::move(site)),
      terms_(std::move(terms)),
      link_(std::move(link)),
      callbacks_(std::move(callbacks)) {}

coord::Task<void> OpenLink::run() {
    coord::spawn(
        parts_->client.io(), "site link", [self = shared_from_this()] { return self->send(); });
    co_await receive();
    end({does_not_answer});
    closing_.cancel();
    close();
}

// It reads on after the end: closing a socket with unread bytes could discard our last frame.
coord::Task<void> OpenLink::receive() {
    for (;;) {
        const auto frame = co_await link_->read();
        if (!frame) break;
        parts_->received.add(frame->size());
        if (ending_) continue;
        if (std::exchange(is_greeted_, true)) {
            conversation_->receive(*frame, KeeperClock::now());
            review();
            wake_.cancel();
        } else if (auto ending = check_greeting(*frame)) {
            end(std::move(*ending));
        }
        callbacks_.heard();
        co_await ready_.wait();
    }
}

coord::Task<void> OpenLink::send() {
    std::optional<std::string> frame;
    if (!ending_) frame = encode(Frame{.version = link_version});
    while (!ending_) {
        if (frame) {
            parts_->sent.add(frame->size());
            const bool is_sent = co_await link_->write(std::move(*frame));
            if (!is_sent) co_return;
        }
        auto& talk = conversation_;
        wake_.expires_at(!talk              ? TimePoint::max()
                         : talk->has_work() ? TimePoint()
                                            : talk->next_heartbeat());
        if (!ending_) co_await wake_.async_wait(coord::use_tuple);
        if (talk) talk->set_written(parts_->written_at);
        frame = talk && !ending_ ? talk->next_frame(KeeperClock::now()) : std::nullopt;
    }
    if (ending_->told.empty()) co_return link_->close();
    auto last = encode(Frame{.end = ending_->told});
    co_await link_->write(std::move(last));
}

void OpenLink::begin(std::int64_t confirmed) {
    auto& catalog = parts_->catalog;
    catalog::SavedCatalog known;
    catalog.save(known);
    Exporter::Views services;  // The saved catalog does not tell which instances are held.
    for (const auto& service : known.services)
        services.push_back(catalog.find_service(service->name));
    ReceiverOptions options{site_, {}, [this] { return room_max(); }, catalog.options().guard};
    options.is_answered = [this](const std::string& service, const catalog::InstanceView& stored) {
        const auto whole = parts_->catalog.find_whole(service);
        const auto* const part = whole && whole->abroad ? whole->abroad->find(site_) : nullptr;
        return part != nullptr && std::ranges::any_of(part->instances.with_id(stored.record.node(),
                                                                              stored.record.id()),
                                                      &catalog::InstanceView::is_healthy);
    };
    for (const auto& node : known.nodes)
        each_address_of_agent(node->record,
                              [&](const auto& one) { options.own_hosts.insert(one); });
    for (const auto& node : known.nodes) note_release(node->record);
    conversation_.emplace(Exporter(catalog.sites()->own()->name, terms_, services),
                          Receiver(std::move(options), catalog.remote().services()),
                          KeeperClock::now());
    probes_.emplace(
        parts_->client.io(), catalog.options().prober, conversation_->receiver().guard(), [this] {
            conversation_->receiver().remove_released();
            callbacks_.heard();
        });
    coord::logger("agent.sites").info("link begun site={}", site_);
    parts_->links.add();
    report_.datacenter = valid_utf8(coord::printable(parts_->datacenter), name_bytes_shown);
    find_needs();
    tell_of_own_site(confirmed);
    ready_.set(true);
    wake_.cancel();
}

std::size_t OpenLink::room_max() const {
    const auto& remote = parts_->catalog.remote();
    const auto own = remote.sizes().find(site_);
    const auto others = remote.size() - (own == remote.sizes().end() ? 0 : own->second);
    return sites::remote_instances_max - std::min(others, sites::remote_instances_max);
}

void OpenLink::end(Ending ending) {
    if (ending_) return;
    if (probes_) probes_->stop();
    shrunk_.clear();
    if (conversation_)
        coord::logger("agent.sites")
            .info("link ended site={} why=\"{}\" told=\"{}\"", site_, ending.why, ending.told);
    const auto self = shared_from_this();  // The callback releases the keeper's reference.
    callbacks_.ended(ending_.emplace(std::move(ending)));
    ready_.set(false);
    wake_.cancel();
    closing_.expires_after(last_frame_patience);
    closing_.async_wait([self](const auto& /*cancelled*/) { self->close(); });
}

void OpenLink::review() {
    if (probes_ && !ending_ && conversation_->receiver().guard().is_holding()) {
        probes_->wake();
        shrunk_.raise("site " + site_ +
                      " suddenly lists far fewer instances. The missing ones stay in the answers "
                      "while they accept connections");
    } else {
        shrunk_.clear();
    }
    const auto now = KeeperClock::now();
    auto& talk = conversation_;
    if (!talk) {
        if (now - opened_ > link_patience) end({does_not_answer});
        return;
    }
    if (auto ending = talk->find_ending(now)) return end(std::move(*ending));
    if (has_news_ && now >= needs_due_) find_needs();
    // Somebody else has changed the site's instances.
    const auto& sizes = parts_->catalog.remote().sizes();
    const auto size = sizes.contains(site_) ? sizes.at(site_) : 0;
    if (!talk->receiver().is_idle() || size == talk->receiver().size()) busy_at_ = now;
    if (now - busy_at_ > link_patience) end({"", "it is comparing all instances again"});
}

void OpenLink::publish(const catalog::Publication& publication, std::int64_t confirmed) {
    if (!parts_->is_current) return end({"", has_no_majority});
    if (!conversation_) return;
    auto& talk = *conversation_;
    has_news_ = true;
    talk.exporter().publish(publication, KeeperClock::now());
    for (const auto& [before, after] : publication.nodes)
        if (after)
            each_address_of_agent(
                after->record, [&](const auto& address) { talk.receiver().add_own_host(address); });
    for (const auto& node : publication.nodes) {
        old_hosts_.erase(node.either().record.name);
        hosts_without_splits_.erase(node.either().record.name);
        if (node.after) note_release(node.after->record);
    }
    tell_of_own_site(confirmed);
    if (talk.has_work()) wake_.cancel();
}

void OpenLink::note_release(const NodeRecord& host) {
    if (failover::ignores_exclusive_rules(host)) old_hosts_.insert(host.name);
    if (catalog::ignores_splits(host)) hosts_without_splits_.insert(host.name);
}

// It visits all services of other sites, so it runs once a second at most.
void OpenLink::find_needs() {
    has_news_ = false;
    needs_due_ = KeeperClock::now() + heartbeat_every;
    const auto& catalog = parts_->catalog;
    const auto sites = catalog.sites();
    const auto* const site = sites ? sites->find(site_) : nullptr;
    report_.has_old_hosts = !report_.choices.empty() && !old_hosts_.empty();
    report_.follows_splits = hosts_without_splits_.empty();
    report_.needs.clear();
    if (site != nullptr && !site->drain && !sites->rules.empty()) {
        for (const auto& [name, parts] : catalog.remote().services()) {
            if (report_.needs.size() < sites::needs_max &&
                failover::depends_on(catalog.find_whole(name).get(), site_))
                report_.needs.push_back(valid_utf8(coord::printable(name), name_bytes_shown));
        }
    }
    conversation_->set_report(report_);
    if (conversation_->has_work()) wake_.cancel();
}

void OpenLink::tell_of_own_site(std::int64_t confirmed) {
    const auto sites = parts_->catalog.sites();
    const auto* const own = sites ? sites->own() : nullptr;
    if (own == nullptr) return;
    std::optional<TimePoint> drain_end;
    if (own->drain && own->drain->until_ms != 0)
        drain_end = KeeperClock::now() +
                    std::min<std::chrono::milliseconds>(
                        std::chrono::milliseconds(own->drain->until_ms - parts_->clock_ms()),
                        net::duration_max);
    conversation_->set_draining(own->drain.has_value(), drain_end);
    if (std::exchange(told_, sites) != sites) {
        const auto before = report_;
        failover::report_choices(*sites, report_);
        // A site that has seen the end of a move knows that this one depends on it.
        if (report_ != before) find_needs();
    }
    if (own->to_confirm <= std::max(confirmed, to_confirm_)) return;
    to_confirm_ = own->to_confirm;
    coord::spawn(
        parts_->client.io(),
        "site confirmation",
        [self = shared_from_this(), zxid = own->to_confirm] { return self->confirm(zxid); });
}

coord::Task<void> OpenLink::confirm(std::int64_t zxid) {
    if (ending_) co_return;
    const auto reached =
        co_await parts_->catalog.reached(static_cast<coord::Zxid>(zxid), keeper_patience);
    if (!reached) co_return end({"", has_no_majority});
    conversation_->exporter().confirm(zxid, KeeperClock::now());
    wake_.cancel();
}

}  // namespace agent::remote
