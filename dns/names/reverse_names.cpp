#include "dns/names/reverse_names.hpp"

#include "dns/names/name_records.hpp"
#include "dns/names/target.hpp"

#include <utility>

namespace dns {
namespace {

std::string reverse_key(const IpAddress& ip) {
    return std::string(1, static_cast<char>(ip.size)).append(text(ip.octets()));
}

}  // namespace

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
    const auto at = reverse_key(*ip);
    const auto use = at + static_cast<char>(side) + key;
    const auto before = uses_.find(use).value_or(0);
    const auto after = before + by;
    if ((before == 0 || after == 0) && !changed_.find(at))
        changed_.put(at, before != 0 || updated_.contains(at) || has_owners(at));
    if (after == 0)
        uses_.erase(use);
    else
        uses_.put(use, after);
}

bool ReverseNames::has_owners(const std::string& address) const {
    bool is_found = false;
    uses_.each(address, [&](const std::string& /*use*/, int /*count*/) {
        is_found = true;
        return false;
    });
    return is_found;
}

void ReverseNames::put(const IpAddress& ip, AnswerSet answers) {
    updated_.insert(reverse_key(ip));
    compilation_.table.put(Space::reverse, reverse_labels(ip), std::move(answers));
}

void ReverseNames::remove(const IpAddress& ip) {
    const auto at = reverse_key(ip);
    if (updated_.erase(at) > 0) changed_.put(at, true);
}

void ReverseNames::publish(const TargetOf& target_of) {
    std::exchange(changed_, {}).each("", [&](const std::string& address, bool was_published) {
        if (!updated_.contains(address)) publish(address, was_published, target_of);
        return true;
    });
}

void ReverseNames::publish(const std::string& address,
                           bool was_published,
                           const TargetOf& target_of) {
    NameRecords records(compilation_, compilation_.options.ttl);
    std::optional<Side> first;  // Nodes come first.
    std::size_t left = compilation_.options.records_max;
    uses_.each(address, [&](const std::string& use, int /*count*/) {
        const auto side = static_cast<Side>(use[address.size()]);
        if (side != first.value_or(side)) return false;
        first = side;
        if (left-- == 0) {
            compilation_.counters.records_left_out.add();
            return false;
        }
        if (const auto target = target_of(side, use.substr(address.size() + 1)))
            records.add_ptr(*target);
        return true;
    });
    const auto key = reverse_labels(*ip_of(octets(address).subspan(1)));
    if (first)
        compilation_.table.put(Space::reverse, key, records.build());
    else if (was_published)
        compilation_.table.remove(Space::reverse, key);
}

}  // namespace dns
