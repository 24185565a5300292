#pragma once
// Dials a set of addresses repeatedly, each with its own backoff, until they are removed from the
// set.
//
// Thread:  coord.
// Holds:   there is one attempt at a time per address, then a random pause that doubles up to a
//          limit. wake() ends the pause.

#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>

namespace coord {

class PeerDialler {
public:
    struct Options {
        std::chrono::milliseconds first;
        std::chrono::milliseconds longest;
        unsigned seed;
    };
    struct Calls {
        // Returns false if there is no need to dial the address now.
        std::function<bool(const std::string& address)> is_wanted;
        // Connects to the address, and completes when the attempt is over.
        std::function<Task<void>(std::string address)> dial;
    };

    PeerDialler(boost::asio::io_context& io, Options options, Calls calls);

    void set_addresses(const std::set<std::string>& addresses);
    // Dials the address now, with short pauses after that. Call it when something has changed.
    void wake(const std::string& address);
    void wake_all();
    void stop();

private:
    struct Target;

    Task<void> keep(std::shared_ptr<Target> target);

    boost::asio::io_context& io_;
    const Options options_;
    const Calls calls_;
    std::minstd_rand random_;
    std::map<std::string, std::shared_ptr<Target>> targets_;
};

}  // namespace coord
