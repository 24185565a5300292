#include "dns/names/reverse_names.hpp"

#include "dns/names/name_records.hpp"
#include "dns/names/target.hpp"

#include <utility>

namespace dns {

void ReverseNames::count(Side side,
                         const Labels& key,
                         std::string_view address,
                         const agent::catalog::LanAddresses& lan_addresses,
                         int by) {
    count(side, key, address, by);
    for (const auto& other : lan_addresses)
        if (!other.empty() && other != address) count(side, key, other, by);
}

void ReverseNames::count(Side side, const Labels& key, std::string_view address, int by) {
    const auto ip = parse_host_ip(address);
    if (!ip || !compilation_.grammar.is_ours(*ip)) return;
    auto& owners = owners_[*ip].of(side);
    const auto [owner, is_new] = owners.try_emplace(key);
    owner->second += by;
    if (is_new || owner->second == 0) changed_.insert(*ip);
    if (owner->second == 0) owners.erase(owner);
}

void ReverseNames::put(const IpAddress& ip, AnswerSet answers) {
    auto& owners = owners_[ip];
    owners.published = owners.updated = true;
    compilation_.table.put(Space::reverse, reverse_labels(ip), std::move(answers));
}

void ReverseNames::remove(const IpAddress& ip) {
    const auto found = owners_.find(ip);
    if (found == owners_.end() || !std::exchange(found->second.updated, false)) return;
    changed_.insert(ip);
}

void ReverseNames::publish(const TargetOf& target_of) {
    auto& table = compilation_.table;
    for (const auto& ip : std::exchange(changed_, {})) {
        auto& owners = owners_.at(ip);
        if (owners.updated) continue;
        const auto key = reverse_labels(ip);
        if (owners.nodes.empty() && owners.services.empty()) {
            if (owners.published) table.remove(Space::reverse, key);
            owners_.erase(ip);
            continue;
        }
        owners.published = true;
        NameRecords records(compilation_, compilation_.options.ttl);
        const auto side = owners.nodes.empty() ? Side::service : Side::node;
        std::size_t left = compilation_.options.records_max;
        for (const auto& [owner, uses] : owners.of(side)) {
            if (left-- == 0) {
                compilation_.counters.records_left_out.add();
                break;
            }
            if (const auto target = target_of(side, owner)) records.add_ptr(*target);
        }
        table.put(Space::reverse, key, records.build());
    }
}

}  // namespace dns
