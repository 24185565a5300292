#pragma once
// Claims one task of this host, and writes its reports.
//
// Fed by:  TaskReceiver; the task's handler.
// Thread:  agent.
// Holds:   reports are written in order, and at most four a second unless somebody waits for one.
//          They replace the master's verdict on a silent host, but never a result of the host, nor
//          another step.

#include "coord/client/client.hpp"
#include "modules/fleet/jobs/task_handler.hpp"

#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <memory>
#include <string>

namespace agent::jobs {

// Whether the host has claimed the task, and has not reported its result.
bool is_unfinished(const HostTask& task);

class TaskReporter : public ClaimedTask, public std::enable_shared_from_this<TaskReporter> {
public:
    TaskReporter(coord::Client& client, const std::string& node, Number of_job, HostTask given);

    // `stat` is that of the task as it was given. Returns false if the master has withdrawn it.
    coord::Task<bool> claim(coord::Stat stat);
    // Whether the task had waited too long before the claim, by the clocks of the servers.
    [[nodiscard]] bool is_stale() const { return is_stale_; }
    void abandon();

    void report() override;
    coord::Task<bool> commit() override;
    [[nodiscard]] bool is_abandoned() const override { return is_abandoned_; }

private:
    void write_soon();
    static coord::Task<void> write(std::shared_ptr<TaskReporter> self);
    coord::Task<coord::Error> write_once();
    coord::Task<void> pause(std::chrono::milliseconds time);

    coord::Client& client_;
    std::string path_;
    std::string claim_;  // tells this claim from any other
    HostTask written_;
    boost::asio::steady_timer pause_;
    boost::asio::steady_timer committed_;  // cancelled to wake commit()
    std::uint64_t wanted_ = 0;             // counts the reports
    std::uint64_t done_ = 0;
    bool is_writing_ = false;
    bool is_abandoned_ = false;
    bool is_stale_ = false;
};

}  // namespace agent::jobs
