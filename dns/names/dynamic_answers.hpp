#pragma once
// Publishes the names that DNS UPDATE created.
//
// Fed by:  AnswerCompiler, with the publications of agent::dns_updates::DynamicNames.
// Read by: Responder, through AnswerTable.
// Thread:  agent.
// Holds:   names of the configuration and the catalog take precedence over dynamic names, except
//          for reverse names (see ReverseNames).
// Fails:   invalid names and records are left out, counted, and reported as a notice. The other
//          records of the name are still answered.

#include "agent/discovery/dns_updates/names.hpp"
#include "coord/base/fault.hpp"
#include "dns/names/compilation.hpp"
#include "dns/names/reverse_names.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>

namespace dns {

class DynamicAnswers {
public:
    DynamicAnswers(Compilation& compilation, ReverseNames& reverse)
        : compilation_(compilation), reverse_(reverse) {}

    void apply(const agent::dns_updates::DynamicPublication& publication);
    [[nodiscard]] bool has(const Labels& key) const { return keys_.contains(key); }

private:
    void put(const agent::dns_updates::DynamicName& name);
    AnswerSet answers_of(const agent::dns_updates::DynamicName& name);
    void remove(const std::string& name);
    void report_fault(const std::string& name, std::string_view what);

    Compilation& compilation_;
    ReverseNames& reverse_;
    std::set<Labels> keys_;                       // published in the table
    std::map<std::string, coord::Fault> faults_;  // by the beginning of the name
};

}  // namespace dns
