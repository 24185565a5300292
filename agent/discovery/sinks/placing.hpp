#pragma once
// Installs a file and reloads the program that reads it: stage, validate, swap, reload. Rolls back
// if that fails.
//
// Fed by:  TemplateSink, HaproxySink.
// Thread:  agent; the file is read and written on a thread of `disk`.
// Holds:   a Placement comes from a configuration file of this host, and has all paths and commands
//          that are used here. So the root helper needs only the name of the sink.
//          The program's old workers serve the old file until they have ended. They are tracked
//          only with a pid file.
// Fails:   the last good file is in place again, and the program has been reloaded. If there is
//          none, the new file stays if the program is stopped. A program that cannot be seen counts
//          as stopped if its reload also fails with an empty file. Until a reload has succeeded, each
//          call tries one, even if the file has the content.

#include "agent/base/host/former_processes.hpp"
#include "agent/base/host/reload.hpp"
#include "agent/discovery/sinks/placed_file.hpp"
#include "agent/discovery/sinks/sink.hpp"
#include "coord/base/executor.hpp"

#include <boost/asio/io_context.hpp>

#include <optional>
#include <string>
#include <vector>

namespace agent::sinks {

struct Placement {
    std::filesystem::path into;
    std::vector<std::string> validate;  // "{candidate}" stands for the path of the new file
    host::Reload reload;                // its timeout is also that of `validate`
};

class Placing {
public:
    Placing(boost::asio::io_context& io,
            host::Programs& programs,
            coord::Executor& disk,
            Placement placement);

    // Does nothing if the file has this content and the program has read it.
    coord::Task<Outcome> place(std::string content);

private:
    // How the file compares with the desired content.
    struct Look {
        bool is_same = false;
        bool is_approved = false;
        bool is_first = false;    // it was kept without a reload, because there is no good one
        bool is_foreign = false;  // another program has written it
        bool is_unread = false;   // the program has not read it since
    };
    // Whether the program has read the file.
    struct Reading {
        bool is_confirmed = false;  // this and `note` as in Outcome
        bool is_hidden = false;     // its workers are
        bool is_due = false;        // it has not read the file since that was written
        std::string note = {};
        bool is_stopped = false;
    };

    coord::Task<coord::Fallible> replace(const std::string& content);
    coord::Task<coord::Fallible> reload(const std::string& content, bool was_kept);
    coord::Task<coord::Fallible> run(std::vector<std::string> args);
    [[nodiscard]] Look look(const std::string& content);
    [[nodiscard]] Reading find_reading();

    boost::asio::io_context& io_;
    host::Programs& programs_;
    coord::Executor& disk_;
    Placement placement_;
    PlacedFile file_;
    std::optional<std::size_t> placed_;    // the hash of what we placed last
    std::optional<Reading> reading_;       // empty: not checked since the start
    std::optional<host::Workers> before_;  // the last change; empty: none since the start
    host::FormerProcesses old_workers_;    // which may serve an earlier file
};

}  // namespace agent::sinks
