#pragma once
// A server of the ensemble without sockets, files and timers. It handles clients' frames, committed
// entries, and messages from other servers.
//
// Fed by:  Server or a simulator: frames through processor(), everything else through
//          application(); the time.
// Read by: Server, which sends the output of the conversations that end_turn() returns.
// Thread:  coord.
// Holds:   the leader proposes its clients' writes itself, and a follower sends them to the leader.

#include "coord/raft/replica.hpp"
#include "coord/server/disk_space_notice.hpp"
#include "coord/server/format_upgrade.hpp"
#include "coord/server/forwarded_entries.hpp"
#include "coord/server/member_plans.hpp"
#include "coord/server/request_processor.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace coord {

class ServerCore {
public:
    using Time = RequestProcessor::Time;
    using Entry = WriteQueue::Entry;

    // Callbacks to the Raft member. They are called only while it is running.
    struct Surroundings {
        std::function<MemberId()> self;
        std::function<Standing()> standing;
        std::function<std::vector<MemberStatus>()> members;
        std::function<DiskSpace()> disk_space;  // see Node::disk_space
        std::function<bool(const Entry& entry)> propose;
        std::function<bool(MemberId to, std::string message)> send_app_message;
        std::function<void()> wake;  // requests one call to end_turn() soon
        std::function<Time()> now;
        fan_out::Lanes lanes = {};
    };

    ServerCore(const ServerOptions& options, ServerCounters& counters, Surroundings surroundings);

    // The callbacks for the Raft member.
    [[nodiscard]] Application application();
    // Call this at least twice per tick. `due`: when it should have been called.
    void tick(Time due = Time::max());
    // See FormatUpgrade.
    [[nodiscard]] FormatUpgrade& formats() { return format_upgrade_; }
    // Writes the present members to the tree if this server is the leader. tick() does the same.
    void publish_members();
    // For the leader. Returns nullopt until the plans that it has written are committed.
    [[nodiscard]] std::optional<MemberPlans> plans() const;
    void write_plans(MemberPlans plans);
    // See RequestProcessor::end_turn.
    std::vector<std::shared_ptr<Conversation>> end_turn();

    [[nodiscard]] RequestProcessor& processor() { return processor_; }
    [[nodiscard]] const RequestProcessor& processor() const { return processor_; }

private:
    bool send(const Entry& entry);
    void read(MemberId from, std::string_view message);
    [[nodiscard]] std::string membership() const;

    const ServerOptions& options_;
    ServerCounters& counters_;
    const Surroundings surroundings_;
    RequestProcessor processor_;
    ForwardedEntries forwarded_;
    DiskSpaceNotice disk_space_notice_;
    FormatUpgrade format_upgrade_;
    MemberPlans plans_;  // valid on the leader
};

}  // namespace coord
