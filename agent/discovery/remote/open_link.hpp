#pragma once
// Carries the frames of one Conversation over one link to another site.
//
// Fed by:  SiteKeeper, with the catalog's publications; the link, with frames.
// Read by: SiteKeeper, which stores what has arrived.
// Thread:  agent, on a server.
// Holds:   after the greeting, no frame is read before begin(). It writes nothing to the tree.
// Fails:   the link ends, and the other site is told why.

#include "agent/cluster/sites/link.hpp"
#include "agent/discovery/catalog/guard_probes.hpp"
#include "agent/discovery/remote/conversation.hpp"
#include "agent/discovery/remote/keeper_parts.hpp"
#include "coord/base/async.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/fault.hpp"

#include <boost/asio/steady_timer.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace agent::remote {

class OpenLink : public std::enable_shared_from_this<OpenLink> {
public:
    // Neither is called after run() has completed.
    struct Callbacks {
        std::function<void()> heard;
        std::function<void(const Ending& ending)> ended;
    };

    OpenLink(std::shared_ptr<KeeperParts> parts,
             std::string site,
             sites::ExportTerms terms,
             std::shared_ptr<sites::Link> link,
             Callbacks callbacks);

    // Completes when the link has ended and is closed.
    coord::Task<void> run();
    // Begins the conversation with what the catalog has, which must include this site.
    // `confirmed`: as in the other site's record.
    void begin(std::int64_t confirmed);
    void publish(const catalog::Publication& publication, std::int64_t confirmed);
    // Ends the link if that is due.
    void review();
    void end(Ending ending);
    void close() { link_->close(); }
    // Call it when the conversation may have something to send.
    void wake() { wake_.cancel(); }

    [[nodiscard]] const sites::ExportTerms& terms() const { return terms_; }
    [[nodiscard]] bool awaits_begin() const { return is_greeted_ && !conversation_; }
    [[nodiscard]] bool has_ended() const { return ending_.has_value(); }
    // Null before begin().
    [[nodiscard]] Conversation* conversation() { return conversation_ ? &*conversation_ : nullptr; }

private:
    coord::Task<void> receive();
    coord::Task<void> send();
    coord::Task<void> confirm(std::int64_t zxid);
    void tell_of_own_site(std::int64_t confirmed);
    void note_release(const NodeRecord& host);
    void find_needs();
    [[nodiscard]] std::size_t room_max() const;

    const std::shared_ptr<KeeperParts> parts_;
    const std::string site_;
    const sites::ExportTerms terms_;
    const std::shared_ptr<sites::Link> link_;
    const Callbacks callbacks_;
    const TimePoint opened_ = KeeperClock::now();
    bool is_greeted_ = false;
    std::optional<Conversation> conversation_;
    std::optional<catalog::GuardProbes> probes_;  // of the receiver's guard
    coord::Fault shrunk_{"agent.sites", "source_shrunk", coord::Severity::problem};
    coord::Awaited<bool> ready_{parts_->client.io()};  // the conversation has begun, or never will
    boost::asio::steady_timer wake_{parts_->client.io()};  // of send()
    boost::asio::steady_timer closing_{parts_->client.io()};
    std::int64_t to_confirm_ = 0;
    std::shared_ptr<const sites::Sites> told_;  // what `report_` was made of
    sites::SiteReport report_;
    std::set<std::string> old_hosts_;  // of this site; they ignore exclusive rules
    std::set<std::string> hosts_without_splits_;
    bool has_news_ = true;  // since find_needs()
    TimePoint needs_due_;
    TimePoint busy_at_ = opened_;  // when the receiver last had something to write
    std::optional<Ending> ending_;
};

}  // namespace agent::remote
