#pragma once
// This host's permits, and their znode.
//
// Fed by:  Gate; the znode that an earlier process of the agent has left.
// Thread:  the Client's.
// Holds:   each write that adds a permit raises the version of the parent, so a host that has read
//          all permits notices when it comes second. This host times its permits by the time since
//          its boot, and each write says how long they still last.
// Fails:   add_if() returns the client's error. Other changes of the znode are retried.

#include "agent/base/host/async_mutex.hpp"
#include "agent/base/host/boot_time.hpp"
#include "agent/discovery/gate/permit.hpp"
#include "coord/base/loop.hpp"
#include "coord/client/client.hpp"

#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace agent::gate {

// After a restart of the agent, holders have this long to renew their permits.
inline constexpr std::chrono::seconds inherited_lasts{15};

class OwnPermits : public std::enable_shared_from_this<OwnPermits> {
public:
    OwnPermits(coord::Client& client,
               std::string node,
               std::function<std::int64_t()> clock_ms,
               std::function<host::BootTime()> boot_time);

    // A permit lasts as long as its deadline says.
    // Adds it if the parent still has this version. Fails with a conflict if not.
    coord::Task<coord::Error> add_if(Permit permit, std::int32_t parent_version);
    void add(Permit permit);  // replaces that of the same holder
    bool renew(const std::string& holder, std::chrono::milliseconds lasts);
    void remove(const std::string& holder);
    void set_unmended(std::vector<std::string> services);
    coord::Task<coord::Error> flush();  // one attempt to write what has changed
    void refresh();                     // whenever the client has connected
    void stop();

    // Zero if the holder has no permit.
    [[nodiscard]] std::chrono::milliseconds time_left(const std::string& holder) const;
    [[nodiscard]] bool has_room(const Permit& permit) const;
    [[nodiscard]] const HostPermits& held() const { return held_; }

private:
    void write_soon();
    static coord::Task<void> keep_written(std::shared_ptr<OwnPermits> self);
    coord::Task<coord::Error> look();
    void inherit(std::string_view znode);
    coord::Task<coord::Error> write(HostPermits next, std::optional<std::int32_t> parent_version);
    void hold(Permit permit);
    void state_end(Permit& permit, std::chrono::milliseconds left) const;
    const HostPermits& count_down();
    void await_deadline();
    void expire();

    coord::Client& client_;
    const std::string path_;
    const std::function<std::int64_t()> clock_ms_;
    const std::function<host::BootTime()> boot_time_;
    HostPermits held_;
    std::map<std::string, host::BootTime> ends_;  // of those permits, by holder
    host::AsyncMutex mutex_;                      // one write at a time
    boost::asio::steady_timer retry_;
    std::optional<coord::SessionId> owner_;  // of the znode; 0: persistent; nothing: there is none
    bool knows_owner_ = false;
    bool has_inherited_ = false;
    bool is_dirty_ = false;
    bool is_writing_ = false;
    bool is_stopped_ = false;
    coord::Loop expiring_{client_.io(), "permits", {}, [this] { expire(); }};
};

}  // namespace agent::gate
