#include "agent/cluster/authority/founders.hpp"

#include "agent/cluster/authority/join_token.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <vector>

namespace agent::authority {

// A pledge has the founder's id, a hash of the set, and the nonce. By the nonce, a pledge that was
// given up never comes back.
FoundingStep decide_founding(const EmptyServer& self,
                             const std::vector<EmptyServer>& others,
                             std::size_t voters,
                             const std::string& nonce) {
    const auto find = [&](const std::string& id) {
        return std::ranges::find(others, id, &EmptyServer::id);
    };
    const auto promised_to = self.pledge.substr(0, self.pledge.find(' '));
    if (!self.pledge.empty() && promised_to != self.id) {
        const auto founder = find(promised_to);
        if (founder == others.end())
            return {self.pledge, "it has agreed to found one with a server that is gone", true};
        if (founder->pledge == self.pledge)
            return {self.pledge, founder->address + " is about to found it"};
    }
    std::set<std::string> ids{self.id};
    for (const auto& other : others) ids.insert(other.id);
    if (ids.size() < voters)
        return {{},
                fmt::format("a new cluster needs {} servers, but cluster.servers leads to only {}",
                            voters,
                            ids.size())};
    const auto& first = *ids.begin();
    const auto of_set =
        first + " " + hash_of(fmt::format("{} {}", voters, fmt::join(ids, " "))) + " ";
    const auto differs = [](const EmptyServer& other) {
        return other.address + " has not agreed on the servers of a new cluster: cluster.servers "
                               "must lead to the same ones there, and cluster.voters must be equal";
    };
    if (first != self.id) {
        const auto& founder = *find(first);
        if (!founder.pledge.starts_with(of_set)) return {{}, differs(founder)};
        return {founder.pledge, founder.address + " is about to found it"};
    }
    const auto pledge = self.pledge.starts_with(of_set) ? self.pledge : of_set + nonce;
    const auto late = std::ranges::find_if(
        others, [&](const auto& other) { return other.id != self.id && other.pledge != pledge; });
    return {pledge, late == others.end() ? std::string() : differs(*late)};
}

}  // namespace agent::authority
