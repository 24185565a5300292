#pragma once
// Decides what to write to the tree for what another site sends over one link.
//
// Fed by:  Conversation, with frames; SiteKeeper, with what it has written.
// Thread:  agent. Pure.
// Holds:   nothing that was stored is removed before the other site says so, or has sent its
//          complete list. An unchanged instance is not written again. If that list lacks too many
//          exported instances, they stay without their roles, for as long as the guard holds them.
// Fails:   an instance that is malformed, is above a limit, or would lead clients to this site's own
//          hosts is left out and counted. A site that breaks the protocol gets an error message.

#include "agent/discovery/catalog/guard.hpp"
#include "agent/discovery/catalog/remote_tree.hpp"
#include "agent/discovery/remote/frame.hpp"
#include "coord/base/fallible.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

namespace agent::remote {

struct Write {
    enum class Kind : std::uint8_t { create, set, remove };

    Kind kind = Kind::create;
    std::string path;
    std::string content = {};
    bool is_serving = false;  // the instance
};

struct ReceiverOptions {
    std::string site;                       // the other one
    std::set<std::string> own_hosts;        // the IP addresses of this site's agents
    std::function<std::size_t()> room_max;  // how many instances this site may have now
    config::GuardConfig guard = {.hold_max = {}};
    // After a restore, the tree may have instances that had gone long before. They are not held.
    std::function<bool(const std::string& service, const catalog::InstanceView&)> is_answered =
        [](const auto&, const auto&) { return true; };
};

class Receiver {
public:
    Receiver(ReceiverOptions options, const catalog::RemoteTree::Services& stored);

    [[nodiscard]] const std::vector<std::int64_t>& sums() const { return sums_; }
    // Fails if the frame breaks the protocol.
    coord::Fallible take(Frame frame, catalog::Guard::TimePoint now = {});
    // It has the held instances. Call remove_released() when it has changed.
    catalog::Guard& guard() { return *guard_; }
    void remove_released();
    void add_own_host(const std::string& address);

    // Returns the next writes, for one transaction; the same until written().
    const std::vector<Write>& next_batch();
    void written();
    // The core has no room for the batch. New instances and changes are dropped, so that removals
    // pass; an instance that no longer serves is removed. Returns false if only removals are left.
    bool refused();
    // Queues one of the dropped writes again. Once that has been written, is_outdated() holds.
    void try_refused();
    [[nodiscard]] bool was_refused() const { return was_refused_; }

    [[nodiscard]] std::int64_t stored() const { return stored_; }  // the number of a frame
    // The complete list has been written.
    [[nodiscard]] bool is_compared() const { return complete_ && stored_ >= *complete_; }
    [[nodiscard]] bool is_idle() const { return writes_.empty() && batch_size_ == 0; }
    // Whether it would now take or leave out other instances than it has. A new link mends that.
    [[nodiscard]] bool is_outdated() const;
    [[nodiscard]] std::size_t size() const { return known_.size(); }
    [[nodiscard]] std::size_t left_out() const { return left_out_.size(); }
    [[nodiscard]] std::string left_out_why() const;  // of one of them

private:
    struct Known {
        std::uint64_t digest = 0;
        bool was_sent = false;  // over this link
    };
    struct Admitted {
        std::string content;
        std::uint64_t digest = 0;
        bool is_serving = false;
        net::HostPort place = {};
    };

    [[nodiscard]] std::string path_of(const std::string& key) const;
    [[nodiscard]] std::string key_in(const Write& write) const;
    coord::Fallible check_address(std::string_view address);
    coord::Fallible check_addresses(const catalog::InstanceView& instance);
    Parsed<Admitted> admit(const Copy& copy);
    void put(const Copy& copy);
    void leave_out(const std::string& key, std::string_view why);
    void remove(const std::string& key);
    void remove_unsent(const Frame& frame, catalog::Guard::TimePoint now);
    void hold_missing(std::set<std::string>& missing,
                      const std::vector<std::string>& exports,
                      catalog::Guard::TimePoint now);
    void queue(Write write);
    void thin_out(Write& write, bool drops_changes, std::set<std::string>& missing);

    ReceiverOptions options_;
    std::unordered_map<std::string, Known> known_;  // by key, as the tree will be after `writes_`
    std::map<std::string, catalog::Instances> at_start_;  // by service, until the complete list
    std::set<std::string> sent_places_;                   // "web 10.0.0.5:80", as long
    std::unique_ptr<catalog::Guard> guard_;               // Its probes refer to it.
    std::map<std::string, catalog::InstanceView> held_;   // by key
    std::vector<std::int64_t> sums_;                      // of what was stored at the start
    std::unordered_set<std::uint64_t> addresses_;         // hashes of all that were taken
    std::unordered_set<std::uint64_t> left_out_;          // hashes of their keys
    std::map<std::uint64_t, std::string> reasons_;        // of a few of them
    std::size_t without_room_ = 0;
    bool has_own_host_ = false;
    bool was_refused_ = false;
    std::optional<Copy> refused_;  // one that is still the newest of its instance

    std::deque<Write> writes_;  // Those that were dropped have no path.
    std::size_t queued_bytes_ = 0;
    std::vector<Write> batch_;
    // Each frame's number, and how many writes there have been up to its last.
    std::deque<std::pair<std::int64_t, std::uint64_t>> frames_;
    std::size_t batch_size_ = 0;    // with the dropped ones
    std::size_t batch_frames_ = 0;  // that had come when the batch was made
    std::uint64_t queued_ = 0;
    std::uint64_t written_ = 0;
    std::int64_t stored_ = 0;
    std::optional<std::int64_t> complete_;  // the number of that frame
};

}  // namespace agent::remote
