#pragma once
// Writes orders, turns, offers and progress as the API shows them.
//
// Fed by:  the handlers in jobs.cpp.
// Thread:  agent, which owns the ledger; pure functions.

#include "agent/cluster/rights/rules.hpp"
#include "agent/fleet/jobs/ledger.hpp"
#include "http/server/gate.hpp"

#include <boost/json.hpp>

#include <cstdint>
#include <functional>
#include <string_view>

namespace http {

// The resource whose right covers orders of this kind.
agent::rights::Resource resource_of(std::string_view kind);

boost::json::object encode_order(agent::jobs::Number number, const agent::jobs::Order& order);
// The newest first, without their turns; and all progress outside of orders.
boost::json::object encode_jobs(const agent::jobs::Ledger& ledger, const Principal& who);
// With the turns that have changed after the stamp `since`. The job must have its order.
boost::json::object encode_job(const agent::jobs::Ledger& ledger,
                               agent::jobs::Number number,
                               const Principal& who,
                               std::uint64_t since);
// Hosts that allow a command with the same parameters are one entry.
boost::json::array
encode_commands(const agent::jobs::Ledger& ledger,
                const Principal& who,
                const std::function<bool(const std::string& host)>& has_left = {});

}  // namespace http
