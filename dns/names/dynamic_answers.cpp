#include "dns/names/dynamic_answers.hpp"

#include "dns/names/dynamic_records.hpp"
#include "dns/wire/query.hpp"

#include <fmt/format.h>

#include <array>
#include <optional>
#include <utility>

namespace dns {

namespace {

constexpr std::size_t faulty_names_max = 1000;

std::optional<Slot> slot_of(std::uint16_t type) {
    switch (type) {
        case rr::a: return Slot::a;
        case rr::aaaa: return Slot::aaaa;
        case rr::cname: return Slot::cname;
        case rr::ptr: return Slot::ptr;
        case rr::txt: return Slot::txt;
        case rr::srv: return Slot::srv;
        case rr::dhcid: return Slot::dhcid;
        default: return std::nullopt;
    }
}

}  // namespace

void DynamicAnswers::apply(const agent::dns_updates::DynamicPublication& publication) {
    for (const auto& [before, after] : publication.changes)
        after ? put(*after) : remove(before->name);
}

void DynamicAnswers::put(const agent::dns_updates::DynamicName& name) {
    if (const auto address = dynamic_address(compilation_.grammar, name.name)) {
        return reverse_.put(*address, answers_of(name));
    }
    const auto key = dynamic_key(compilation_.grammar, name.name);
    if (!key) {
        compilation_.counters.unpublishable.add();
        return report_fault(name.name,
                            "not in DNS: its name is invalid or reserved for the catalog");
    }
    if (compilation_.options.static_names.contains(*key)) return;
    compilation_.table.put(Space::forward, *key, answers_of(name));
    keys_.insert(*key);
}

AnswerSet DynamicAnswers::answers_of(const agent::dns_updates::DynamicName& name) {
    std::size_t left_out = 0;
    std::array<AnswerBuilder, slot_count> builders;
    for (const auto& record : valid_records(name, left_out)) {
        const auto slot = slot_of(record.type);
        if (!slot) continue;  // A newer version of Roster may store more types.
        builders[static_cast<std::size_t>(*slot)].add(
            record.type, record.ttl, octets(record.rdata));
    }
    compilation_.counters.records_left_out.add(left_out);
    if (left_out > 0)
        report_fault(name.name, "only partly in DNS: it has invalid records");
    else
        faults_.erase(name.name.substr(0, name_bytes_max));
    AnswerSet set;
    for (std::size_t i = 0; i < slot_count; ++i) set.slots[i] = builders[i].build();
    return set;
}

void DynamicAnswers::remove(const std::string& name) {
    faults_.erase(name.substr(0, name_bytes_max));
    if (const auto address = dynamic_address(compilation_.grammar, name)) {
        return reverse_.remove(*address);
    }
    const auto key = dynamic_key(compilation_.grammar, name);
    if (!key || keys_.erase(*key) == 0) return;
    compilation_.table.remove(Space::forward, *key);
}

// Reports each name once, up to a limit: any client of the core can write such names.
void DynamicAnswers::report_fault(const std::string& name, std::string_view what) {
    const auto begin = name.substr(0, name_bytes_max);
    if (faults_.size() >= faulty_names_max) return;
    const auto found = faults_.try_emplace(
        begin, "dns", "dns_name_invalid", coord::Severity::notice, coord::FaultScope::tree);
    found.first->second.raise(fmt::format(
        "{}/{} is {}", agent::dns_updates::dynamic_root, agent::escape_component(begin), what));
}

}  // namespace dns
