#pragma once
// A duty of the master: names the largest prefixes of keys and their busiest writer, long before the
// store is full.
//
// Fed by:  KvStore; the journal's notes, which have a sample of the last hour's writes.
// Read by: `roster status`, through the master's problems.
// Thread:  agent.

#include "agent/base/model/problem.hpp"
#include "agent/cluster/keys/kv.hpp"
#include "agent/status/journal/notes.hpp"
#include "coord/base/loop.hpp"

#include <boost/asio/io_context.hpp>

#include <cstddef>

namespace agent::overview {

class LargeKeys {
public:
    // `data_bytes_max`: the limit of the core.
    LargeKeys(boost::asio::io_context& io,
              const keys::KvStore& kv,
              const journal::Notes& notes,
              std::size_t data_bytes_max);

    void begin() { looking_.start(); }
    void end();
    [[nodiscard]] Problems problems() const { return found_; }

private:
    void look();

    const keys::KvStore& kv_;
    const journal::Notes& notes_;
    const std::size_t data_bytes_max_;
    std::size_t bytes_ = 0;  // at the last look
    Problems found_;
    coord::Loop looking_;
};

}  // namespace agent::overview
