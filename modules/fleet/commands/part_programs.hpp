#pragma once
// The programs of `roster share`: one for each part, each below a guard.
//
// Fed by:  shares::Worker, through the command.
// Thread:  main's.
// Holds:   a part has ended when its program and all that this has started have. A program that
//          fails starts again after a pause. One that was told to stop is never done, and is killed
//          after `stop_timeout`. Programs start one at a time, so that the session gets its turns.

#include "agent/base/host/child_process.hpp"
#include "modules/fleet/shares/plan.hpp"

#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace agent::cli::fleet {

struct PartOptions {
    std::string share;
    std::uint32_t parts = 0;
    std::vector<std::string> program;
    std::chrono::milliseconds stop_timeout{10'000};
    unsigned attempts_max = 0;   // failures of one part in a row; 0: no limit
    std::string http_addr = {};  // for progress
};

struct PartReports {
    std::function<bool()> may_start;
    std::function<void(shares::Part part, bool is_done)> ended;
    std::function<void(const std::string& text)> say;
    std::function<void(int exit_code)> give_up;  // the worker should stop
};

class PartPrograms {
public:
    // It must live until `io` has stopped.
    PartPrograms(boost::asio::io_context& io, PartOptions options, PartReports reports);

    void start(shares::Part part, std::int64_t fence);
    void stop(shares::Part part);
    void kill_all();

private:
    struct Running {
        Running(boost::asio::io_context& io, std::int64_t its_fence)
            : fence(its_fence), timer(io) {}
        std::int64_t fence;
        std::optional<host::ChildProcess> process;
        boost::asio::steady_timer timer;  // until the next start, or until SIGKILL
        unsigned failures = 0;
        bool is_stopping = false;
    };

    coord::Task<void> live(shares::Part part, std::shared_ptr<Running> running);
    coord::Task<std::optional<int>> run_once(shares::Part part, Running& running);
    [[nodiscard]] host::ChildOptions child_of(shares::Part part, std::int64_t fence) const;
    coord::Task<void> await_turn(Running& running);

    boost::asio::io_context& io_;
    const PartOptions options_;
    const PartReports reports_;
    std::map<shares::Part, std::shared_ptr<Running>> running_;
    std::deque<Running*> starting_;  // the first has its turn
};

}  // namespace agent::cli::fleet
