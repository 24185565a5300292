// Tested by: tests/system/sites_test.py
#include "agent/discovery/imports/site_keeper.hpp"

#include "agent/discovery/imports/import_writes.hpp"
#include "agent/discovery/imports/port_probe.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/log.hpp"

#include <utility>

namespace agent::imports {
namespace {

using KeeperClock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds keeper_looks_every{250};
constexpr std::chrono::seconds keeper_patience{5};  // with the catalog; and its pause after a fault
constexpr std::chrono::seconds last_frame_patience{1};
constexpr const char* takes_no_writes = "its core takes no writes: a disk is full";
constexpr const char* has_no_majority = "its server has lost the majority";

// The core's store or its disk. The transaction has changed nothing.
bool is_full(const coord::Error& error) {
    return error == coord::Errc::system_error || error == coord::Errc::quota_exceeded;
}

template <class Visit>
void each_address_of_agent(const NodeRecord& node, Visit visit) {
    if (node.external) return;
    for (const auto& address : catalog::lan_addresses(node)) visit(address);
}

}  // namespace

struct SiteKeeper::OpenLink {
    OpenLink(boost::asio::io_context& io, sites::ExportTerms given, std::shared_ptr<sites::Link> to)
        : terms(std::move(given)), link(std::move(to)), ready(io), wake(io), closing(io) {}

    const sites::ExportTerms terms;
    const std::shared_ptr<sites::Link> link;
    const TimePoint opened = KeeperClock::now();
    bool is_greeted = false;
    std::optional<Conversation> conversation;
    coord::Awaited<bool> ready;      // the conversation has begun, or never will
    boost::asio::steady_timer wake;  // of send()
    std::int64_t to_confirm = 0;
    TimePoint busy_at = opened;  // when the importer last had something to write
    std::optional<Ending> ending;
    boost::asio::steady_timer closing;
};

SiteKeeper::SiteKeeper(std::shared_ptr<KeeperParts> parts, std::string site)
    : parts_(std::move(parts)), site_(std::move(site)), wake_(parts_->client.io()) {}

void SiteKeeper::start() {
    coord::spawn(parts_->client.io(), "site", [self = shared_from_this()] { return self->run(); });
}

void SiteKeeper::stop() {
    is_stopped_ = true;
    wake_.cancel();
    const auto link = link_;
    if (!link) return;
    end(link, {});
    link->link->close();
}

// ---- the link

coord::Task<void> SiteKeeper::use(sites::ExportTerms terms, std::shared_ptr<sites::Link> link) {
    const auto self = shared_from_this();
    const auto open = std::make_shared<OpenLink>(parts_->client.io(), std::move(terms), link);
    if (link_) end(link_, {"", "it has got another link"});
    link_ = open;
    if (!parts_->is_current) end(open, {"", has_no_majority});
    if (KeeperClock::now() < refuses_links_until_) end(open, {"", why_refused_});
    coord::spawn(parts_->client.io(), "site link", [self, open] { return self->send(open); });
    co_await receive(open);
    if (!open->ending) end(open, {does_not_answer});
    open->closing.cancel();
    link->close();
}

// It reads on after the end: closing a socket with unread bytes could discard our last frame.
coord::Task<void> SiteKeeper::receive(Open link) {
    for (;;) {
        const auto frame = co_await link->link->read();
        if (!frame) break;
        parts_->received.add(frame->size());
        if (link->ending) continue;
        if (std::exchange(link->is_greeted, true)) {
            link->conversation->receive(*frame, KeeperClock::now());
            review_link();
            link->wake.cancel();
        } else if (auto ending = check_greeting(*frame)) {
            end(link, std::move(*ending));
        }
        has_news_ = true;
        wake_.cancel();
        co_await link->ready.wait();
    }
}

coord::Task<void> SiteKeeper::send(Open link) {
    std::optional<std::string> frame;
    if (!link->ending) frame = encode(Frame{.version = link_version});
    while (!link->ending) {
        if (frame) {
            parts_->sent.add(frame->size());
            const bool is_sent = co_await link->link->write(std::move(*frame));
            if (!is_sent) co_return;
        }
        auto& talk = link->conversation;
        link->wake.expires_at(!talk              ? TimePoint::max()
                              : talk->has_work() ? TimePoint()
                                                 : talk->next_heartbeat());
        if (!link->ending) co_await link->wake.async_wait(coord::use_tuple);
        if (talk) talk->set_written(parts_->written_at);
        frame = talk && !link->ending ? talk->next_frame(KeeperClock::now()) : std::nullopt;
    }
    if (link->ending->told.empty()) co_return link->link->close();
    auto last = encode(Frame{.end = link->ending->told});
    co_await link->link->write(std::move(last));
}

void SiteKeeper::end(Open open, Ending ending) {
    if (open->ending) return;
    if (link_ == open) link_ = nullptr;
    if (open->conversation)
        coord::logger("agent.sites")
            .info("link ended site={} why=\"{}\" told=\"{}\"", site_, ending.why, ending.told);
    if (ending.is_fault) refuse_links(keeper_patience, ending.told);
    if (watch_ && !ending.why.empty()) watch_->set_why(ending.why);
    open->ending = std::move(ending);
    open->ready.set(false);
    open->wake.cancel();
    open->closing.expires_after(last_frame_patience);
    auto& closing = open->closing;
    closing.async_wait(
        [ended = std::move(open)](const auto& /*cancelled*/) { ended->link->close(); });
}

void SiteKeeper::refuse_links(std::chrono::steady_clock::duration time, std::string why) {
    refuses_links_until_ = KeeperClock::now() + time;
    why_refused_ = std::move(why);
}

void SiteKeeper::review_link() {
    if (!link_) return;
    const auto now = KeeperClock::now();
    auto& talk = link_->conversation;
    if (!talk) {
        if (now - link_->opened > silence_max) end(link_, {does_not_answer});
        return;
    }
    if (auto ending = talk->find_ending(now)) return end(link_, std::move(*ending));
    // Somebody else has changed the imports.
    const auto& sizes = parts_->catalog.imports().sizes();
    const auto size = sizes.contains(site_) ? sizes.at(site_) : 0;
    if (!talk->importer().is_idle() || size == talk->importer().size()) link_->busy_at = now;
    if (now - link_->busy_at > silence_max) end(link_, {"", "it compares all instances again"});
}

void SiteKeeper::publish(const catalog::Publication& publication) {
    if (link_ && !parts_->is_current) end(link_, {"", has_no_majority});
    if (!link_ || !link_->conversation) return;
    auto& talk = *link_->conversation;
    talk.exporter().publish(publication, KeeperClock::now());
    for (const auto& [before, after] : publication.nodes)
        if (after)
            each_address_of_agent(
                after->record, [&](const auto& address) { talk.importer().add_own_host(address); });
    tell_of_own_site();
    if (talk.has_work()) link_->wake.cancel();
}

void SiteKeeper::tell_of_own_site() {
    const auto sites = parts_->catalog.sites();
    const auto* const own = sites ? sites->own() : nullptr;
    if (own == nullptr) return;
    link_->conversation->set_draining(own->drain.has_value());
    if (own->to_confirm <= std::max(written_.confirmed, link_->to_confirm)) return;
    link_->to_confirm = own->to_confirm;
    coord::spawn(parts_->client.io(),
                 "site confirmation",
                 [self = shared_from_this(), link = link_, zxid = own->to_confirm] {
                     return self->confirm(link, zxid);
                 });
}

coord::Task<void> SiteKeeper::confirm(Open link, std::int64_t zxid) {
    if (link->ending) co_return;
    const auto reached =
        co_await parts_->catalog.reached(static_cast<coord::Zxid>(zxid), keeper_patience);
    if (!reached) co_return end(link, {"", has_no_majority});
    link->conversation->exporter().confirm(zxid, KeeperClock::now());
    link->wake.cancel();
}

// ---- the tree

coord::Task<void> SiteKeeper::run() {
    while (!is_stopped_) {
        has_news_ = false;
        review_link();
        const bool has_more = co_await step();
        if (is_stopped_) break;
        wake_.expires_after(has_more || has_news_ ? std::chrono::milliseconds(0)
                                                  : keeper_looks_every);
        co_await wake_.async_wait(coord::use_tuple);
    }
}

// Returns whether there is more to do at once.
coord::Task<bool> SiteKeeper::step() {
    if (!parts_->is_current) co_return false;
    if (version_ && !is_still_keeper()) {
        version_.reset();
        if (link_ && link_->conversation) end(link_, {"", "another of its servers has the link"});
    }
    auto link = link_;
    if (link && link->is_greeted && !link->conversation) {
        co_await begin(link);
        co_return true;
    }
    if (!version_) {
        if (link) co_return false;
        const bool is_claimed = co_await claim(false);
        co_return is_claimed;
    }
    if (watch_->take_due_round(KeeperClock::now())) {
        auto ports =
            choose_ports(parts_->catalog.imports().services(), site_, proven_port_, random_);
        if (!ports.empty())
            coord::spawn(parts_->client.io(), "site probes", [self = shared_from_this(), ports] {
                return self->probe(ports);
            });
    }
    if (link && !link->conversation) link = nullptr;
    co_return co_await write(link);
}

bool SiteKeeper::is_still_keeper() const {
    const auto sites = parts_->catalog.sites();
    const auto* const site = sites ? sites->find(site_) : nullptr;
    return site != nullptr && site->version <= *version_ && site->record.keeper == parts_->node;
}

// Makes this server the keeper, and waits until its catalog has all that earlier ones wrote. Stops if
// there is nothing to keep.
coord::Task<bool> SiteKeeper::claim(bool has_link) {
    auto& client = parts_->client;
    const auto path = sites::site_path(site_);
    co_await client.sync(path);
    const auto read = co_await client.get_data(path);
    if (is_stopped_ || (!read && read.error() != coord::Errc::no_node)) co_return false;
    auto record = sites::decode_site(read ? read->data : "").value.value_or(sites::SiteRecord());
    if (!read || record.is_own || (!has_link && !parts_->is_due(record))) {
        if (!link_) is_stopped_ = true;
        co_return false;
    }
    if (!watch_ || record.keeper != parts_->node)
        watch_.emplace(std::move(record), parts_->node, KeeperClock::now());
    written_ = watch_->decide(KeeperClock::now(), parts_->clock_ms());
    const auto stat = co_await client.set_data(path, encode(written_), read->stat.version);
    if (!stat || is_stopped_) co_return false;
    const auto reached = co_await parts_->catalog.reached_with_sites(stat->mzxid, keeper_patience);
    if (reached) version_ = stat->version;
    co_return reached.has_value() && !is_stopped_;
}

coord::Task<void> SiteKeeper::begin(Open link) {
    constexpr int claims_max = 3;  // The last keeper may be writing.
    auto& catalog = parts_->catalog;
    for (int i = 0; i < claims_max && !version_ && !link->ending; ++i) co_await claim(true);
    if (link->ending) co_return;
    auto ready = co_await parts_->client.ensure_path(std::string(sites::imports_root));
    if (ready && !link->ending)
        ready = co_await catalog.reached_with_sites(parts_->client.last_zxid(), keeper_patience);
    if (link->ending) co_return;
    const auto sites = catalog.sites();
    if (!version_ || !ready || !sites || sites->own() == nullptr)
        co_return end(link,
                      {"this site cannot store its instances", "it cannot store our instances"});

    const auto begun = KeeperClock::now();
    catalog::SavedCatalog known;
    catalog.save(known);
    Exporter::Views services;  // The saved catalog does not tell which instances are held.
    for (const auto& service : known.services)
        services.push_back(catalog.find_service(service->name));
    ImporterOptions options{site_, {}, [this] { return room_max(); }};
    for (const auto& node : known.nodes)
        each_address_of_agent(node->record,
                              [&](const auto& one) { options.own_hosts.insert(one); });
    link->conversation.emplace(Exporter(sites->own()->name, link->terms, services),
                               Importer(std::move(options), catalog.imports().services()),
                               KeeperClock::now());
    // Links that come and go must not keep this thread from its other work.
    refuse_links(10 * (KeeperClock::now() - begun), "it has just had another link");
    coord::logger("agent.sites").info("link begun site={}", site_);
    parts_->links.add();
    tell_of_own_site();
    link->ready.set(true);
    link->wake.cancel();
}

std::size_t SiteKeeper::room_max() const {
    const auto& imports = parts_->catalog.imports();
    const auto own = imports.sizes().find(site_);
    const auto others = imports.size() - (own == imports.sizes().end() ? 0 : own->second);
    return sites::imports_max - std::min(others, sites::imports_max);
}

// Writes the next batch, and the record if it has changed. `link` may be null.
coord::Task<bool> SiteKeeper::write(Open link) {
    static const std::vector<Write> none;
    const auto now = KeeperClock::now();
    auto* const importer = link ? &link->conversation->importer() : nullptr;
    if (link && now >= retries_at_) {
        retries_at_ = now + heartbeat_every;
        importer->try_refused();
    }
    const auto& batch = link ? importer->next_batch() : none;
    if (link) watch_->look_at(*link->conversation, now);
    const auto record = watch_->decide(now, parts_->clock_ms());
    const bool has_writes = record != written_ || !batch.empty() ||
                            (link && now - parts_->written_at > write_proven_every);
    coord::Error error;
    if (has_writes) error = co_await store(record, batch);
    if (has_writes && !error) parts_->written_at = now;
    if (is_full(error) && link) {
        if (!batch.empty() && importer->refused()) co_return true;
        end(link, {"this site's core takes no writes", takes_no_writes});
        refuse_links(keeper_patience, takes_no_writes);
    }
    if (is_full(error)) co_return false;
    if (error && error != coord::Errc::throttled_op) {
        version_.reset();
        if (link) end(link, {"", "it could not store our instances"});
    }
    if (error || !link) co_return false;
    const auto stored = importer->stored();
    importer->written();
    link->wake.cancel();
    co_return has_writes || importer->stored() != stored;
}

coord::Task<coord::Error> SiteKeeper::store(sites::SiteRecord record,
                                            const std::vector<Write>& batch) {
    const auto path = sites::site_path(site_);
    const bool is_new = record != written_;
    coord::Op fence = coord::CheckOp{path, *version_};
    if (is_new) fence = coord::SetDataOp{path, encode(record), *version_};
    const auto error =
        co_await write_imports(parts_->client, parts_->catalog.imports(), fence, batch);
    if (error || !is_new) co_return error;
    ++*version_;
    written_ = std::move(record);
    co_return error;
}

coord::Task<void> SiteKeeper::probe(std::vector<net::HostPort> ports) {
    const auto accepted = co_await try_ports(parts_->client.io(), std::move(ports));
    if (accepted) proven_port_ = accepted;
    watch_->report_round(accepted.has_value());
    wake_.cancel();
}

}  // namespace agent::imports
