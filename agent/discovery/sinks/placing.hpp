#pragma once
// Installs a file and reloads the program that reads it: stage, validate, swap, reload. Rolls back
// if that fails.
//
// Fed by:  TemplateSink, HaproxySink.
// Thread:  agent; the file is read and written on a thread of `disk`.
// Holds:   a Placement comes from a configuration file of this host, and has all paths and commands
//          that are used here. So the root helper needs only the name of the sink. A reload command
//          can succeed although the program rejects the file: `nginx -s reload` only sends a
//          signal. New workers, found by the pid file, prove that the program has read the file.
//          The old workers serve the old file until they have ended.
// Fails:   an error message. The last good file is in place again, and the program has been
//          reloaded.

#include "agent/discovery/sinks/former_processes.hpp"
#include "agent/discovery/sinks/placed_file.hpp"
#include "agent/discovery/sinks/sink.hpp"
#include "agent/discovery/sinks/workers.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/thread_pool.hpp>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace agent::sinks {

struct Placement {
    std::filesystem::path into;
    std::vector<std::string> validate;  // "{candidate}" stands for the path of the new file
    std::vector<std::string> reload;
    std::chrono::milliseconds timeout{30'000};  // of each command, and for its effect
    std::filesystem::path pid_file = {};        // of the reader; empty: not known
};

class Placing {
public:
    Placing(boost::asio::io_context& io, boost::asio::thread_pool& disk, Placement placement);

    // Does nothing if the file has this content and the program has read it.
    coord::Task<Outcome> place(std::string content);

private:
    // How the file compares with the desired content.
    struct Look {
        bool is_same = false;
        bool is_approved = false;
        bool is_foreign = false;  // another program has written it
        bool is_unread = false;   // the program has not read it since
    };
    // Whether the program has read the file.
    struct Reading {
        bool is_confirmed = false;  // this and `note` as in Outcome
        bool is_hidden = false;     // its workers are
        bool is_due = false;        // it has not read the file since that was written
        std::string note = {};
    };

    coord::Task<std::string> replace(std::string content);
    coord::Task<std::string> reload();
    coord::Task<std::string> run(std::vector<std::string> args);
    coord::Task<std::string> await_new_workers();
    [[nodiscard]] Look look(const std::string& content);
    [[nodiscard]] Reading find_reading();

    boost::asio::io_context& io_;
    boost::asio::thread_pool& disk_;
    Placement placement_;
    PlacedFile file_;
    std::optional<std::size_t> placed_;  // the hash of what we placed last
    std::optional<Reading> reading_;     // empty: not checked since the start
    std::optional<Workers> before_;      // the last change; empty: none since the start
    FormerProcesses old_workers_;        // which may serve an earlier file
};

}  // namespace agent::sinks
