#include "agent/discovery/connections/host_addresses.hpp"

#include <algorithm>

namespace agent::connections {

bool HostAddresses::add(const std::string& name, std::uint32_t wanted) {
    if (contains(name)) return true;
    if (wanted > range_.size()) return false;
    const bool is_free = wanted != 0 && !names_.contains(wanted) && names_.size() < addresses_max;
    const auto number = is_free ? wanted : take_spare(wanted);
    if (number == 0) return false;
    before_.try_emplace(name, 0);
    numbers_[name] = number;
    names_[number] = name;
    return true;
}

// Returns 0 if there is none.
std::uint32_t HostAddresses::take_spare(std::uint32_t wanted) {
    if (names_.size() < std::min<std::size_t>(range_.size(), addresses_max)) {
        auto number = range_.size();
        for (auto at = names_.rbegin(); at != names_.rend() && at->first == number; ++at) --number;
        return number;
    }
    const auto is_unneeded = [this](const auto& one) { return !is_needed_(one.second); };
    auto loser = names_.find(wanted);
    if (loser == names_.end() || !is_unneeded(*loser))
        loser = std::ranges::find_if(names_, is_unneeded);
    if (loser == names_.end()) return 0;
    const auto number = loser->first;
    before_.try_emplace(loser->second, number);
    numbers_.erase(loser->second);
    names_.erase(loser);
    return number;
}

std::vector<AddressChange> HostAddresses::take_changes() {
    std::vector<AddressChange> changes;
    for (const auto& [name, before] : std::exchange(before_, {})) {
        const auto after = contains(name) ? numbers_.at(name) : 0;
        if (before != after)
            changes.push_back({name, range_.address(before), range_.address(after)});
    }
    return changes;
}

}  // namespace agent::connections
