#pragma once
// Collects the records of one name from instances and nodes.
//
// Fed by:  AnswerCompiler and its parts, one instance or node at a time.
// Read by: Responder, through AnswerTable.
// Thread:  any; use one NameRecords per name.
// Holds:   there are no duplicates (RFC 2181 §5). An answer fits into one message.
// Fails:   records that DNS cannot represent or that exceed a limit are left out and counted.

#include "agent/base/model/service.hpp"
#include "dns/names/answer.hpp"
#include "dns/names/binding.hpp"
#include "dns/names/compilation.hpp"
#include "dns/names/selection.hpp"
#include "dns/names/target.hpp"
#include "dns/wire/ip_address.hpp"
#include "dns/wire/query.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dns {

// The room that a TCP message has besides the longest question and OPT.
inline constexpr std::size_t answer_bytes_max =
    65'535 - header_bytes - name_bytes_max - 4 - opt_bytes_max;

// Whether TXT records can hold all entries. `is_browsed`: also the one record of DNS-SD.
bool fits_txt(const std::map<std::string, std::string>& meta, bool is_browsed);

class NameRecords {
public:
    NameRecords(Compilation& compilation, std::chrono::seconds ttl);

    // Makes room for the A or SRV records of this many instances.
    void reserve(Slot slot, std::size_t instances);
    // Adds an A or AAAA record, or a CNAME if the text is a hostname. build() drops the CNAME if
    // there is any address.
    void add_address(const std::string& text, std::uint16_t weight = 1);
    void add_addresses(const Candidate& candidate, std::uint16_t weight);  // its lan_addresses()
    // Limits each reply to `count` addresses of each family. 0: the agent's default applies.
    void pick_addresses(std::uint16_t count) {
        for (const auto slot : {Slot::a, Slot::aaaa}) at(slot).pick(count);
    }
    void draw_address() {
        for (const auto slot : {Slot::a, Slot::aaaa, Slot::cname}) at(slot).draw_one();
    }
    // The records that are added from now on get this mark.
    void set_near(NearMark near) { near_ = near; }
    void mark_stale() {
        for (auto& builder : builders_) builder.mark_stale();
    }
    // Adds one TXT record per entry, as Consul does.
    void add_txt(const std::map<std::string, std::string>& meta);
    // Also adds the target's address as an additional record if the target is in our domain.
    void add_srv(const Selected& selected);
    void add_srv(const Selected& selected, const agent::TaggedAddress& at_port);
    void add_ptr(const Labels& target);  // relative to the domain
    // Adds a pointer to a DNS-SD instance, with that instance's records if `described`.
    void add_instance(const Labels& name, const Selected& selected, bool described);
    // Adds an HTTPS or SVCB record. `own` is the service's name; empty if it is this name.
    void add_binding(Slot slot, const Binding& binding, const Labels& own = {});
    // Adds the single TXT record that a DNS-SD instance must have, even without metadata.
    void add_attributes(const std::map<std::string, std::string>& meta);

    [[nodiscard]] bool is_full(Slot slot) {
        return at(slot).count() >= compilation_.options.records_max;
    }
    [[nodiscard]] AnswerSet build();

private:
    struct Hashed {
        Octets octets;
        std::uint64_t hash;  // All records of a slot use the same function.
    };
    // A hash table of the numbers of records. Their octets are in an AnswerBuilder.
    class Index {
    public:
        using OctetsOf = Octets (AnswerBuilder::*)(std::size_t) const;

        // Returns the number of the record that has `wanted`. If there is none, returns `next`, and
        // notes that for later calls if `is_added`.
        template <OctetsOf octets_of>
        std::size_t
        find(const AnswerBuilder& builder, Hashed wanted, std::size_t next, bool is_added);
        void reserve(std::size_t count);

    private:
        struct Entry {
            std::uint32_t hash = 0;  // 0: free
            std::uint32_t number = 0;
        };

        std::vector<Entry> entries_;
        std::size_t used_ = 0;
    };

    AnswerBuilder& at(Slot slot) { return builders_[static_cast<std::size_t>(slot)]; }
    bool add(Slot slot, std::uint16_t type, Octets rdata, std::uint16_t weight = 1);
    bool add(Slot slot, std::uint16_t type, Hashed rdata, std::uint16_t weight = 1);
    void add_ip(const IpAddress& ip, std::uint16_t weight);
    void add_srv(const Selected& selected, std::uint16_t port, const Target& target);
    void add_address_of(const Target& target, Slot beside);

    Compilation& compilation_;
    std::uint32_t ttl_;
    NearMark near_ = NearMark::none;
    std::array<AnswerBuilder, slot_count> builders_;
    std::array<Index, slot_count> rdata_;
    std::array<Index, slot_count> owners_;  // of the additional address records
    std::size_t left_out_ = 0;              // counted by build()
};

}  // namespace dns
