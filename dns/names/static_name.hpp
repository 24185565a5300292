#pragma once
// Compiles the names in the configuration ([[dns.record]]) once, at startup.
//
// Fed by:  Server, with the configuration.
// Read by: Server, which adds them to the answer table.
// Thread:  any; a pure function.
// Holds:   the catalog never publishes such a name, in any spelling.
// Fails:   throws std::runtime_error with one line if a name is invalid or reserved for the
//          catalog.

#include "agent/base/config/settings/dns.hpp"
#include "dns/names/answer_table.hpp"
#include "dns/names/grammar.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace dns {

struct StaticName {
    Labels key;
    AnswerSet answers;
};

// Returns the message of every error that compile() would throw, and one for each duplicate name.
std::vector<std::string> find_faults(const std::vector<agent::config::DnsRecordConfig>& records,
                                     const Grammar& grammar);

StaticName compile(const agent::config::DnsRecordConfig& record,
                   const Grammar& grammar,
                   std::chrono::seconds ttl);

}  // namespace dns
