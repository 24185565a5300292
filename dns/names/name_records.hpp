#pragma once
// Collects the records of one name from instances and nodes.
//
// Fed by:  AnswerCompiler and its parts, one instance or node at a time.
// Read by: Responder, through AnswerTable.
// Thread:  agent; use one NameRecords per name.
// Holds:   there are no duplicates (RFC 2181 §5). An answer fits into one message.
// Fails:   records that DNS cannot represent or that exceed a limit are left out and counted.

#include "agent/base/model/service.hpp"
#include "dns/names/answer.hpp"
#include "dns/names/binding.hpp"
#include "dns/names/compilation.hpp"
#include "dns/names/selection.hpp"
#include "dns/names/target.hpp"
#include "dns/wire/ip_address.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dns {

class NameRecords {
public:
    NameRecords(Compilation& compilation, std::chrono::seconds ttl);

    // Adds an A or AAAA record, or a CNAME if the text is a hostname. build() drops the CNAME if
    // there is any address.
    void add_address(const std::string& text, std::uint16_t weight = 1);
    // Limits each reply to `count` addresses of each family. 0: the agent's default applies.
    void pick_addresses(std::uint16_t count) {
        for (const auto slot : {Slot::a, Slot::aaaa}) at(slot).pick(count);
    }
    // Adds one TXT record per entry, as Consul does.
    void add_txt(const std::map<std::string, std::string>& meta);
    // Also adds the target's address as an additional record if the target is in our domain.
    void add_srv(const Selected& selected, const agent::TaggedAddress& at_port);
    void add_ptr(const Labels& target);  // relative to the domain
    // Adds a pointer to a DNS-SD instance, with that instance's records if `described`.
    void add_instance(const Labels& name, const Selected& selected, bool described);
    // Adds an HTTPS or SVCB record. `own` is the service's name; empty if it is this name.
    void add_binding(Slot slot, const Binding& binding, const Labels& own = {});
    // Adds the single TXT record that a DNS-SD instance must have, even without metadata.
    void add_attributes(const std::map<std::string, std::string>& meta);

    [[nodiscard]] AnswerSet build();

private:
    AnswerBuilder& at(Slot slot) { return builders_[static_cast<std::size_t>(slot)]; }
    bool add(Slot slot, std::uint16_t type, Octets rdata, std::uint16_t weight = 1);
    void add_address_of(const Target& target, Slot beside);

    Compilation& compilation_;
    std::uint32_t ttl_;
    std::array<AnswerBuilder, slot_count> builders_;
    std::map<std::pair<Slot, std::string>, std::size_t> seen_;
    std::set<std::pair<Slot, Labels>> owners_;  // of the additional address records
};

}  // namespace dns
