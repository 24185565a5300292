#include "coord/raft/peer_register.hpp"

#include "coord/raft/peer_address.hpp"

#include <algorithm>
#include <utility>

namespace coord {

namespace {

constexpr std::size_t reports_max = 64;  // members whose lists are kept
constexpr std::size_t learned_max = 64;  // more than a cluster has members: a new one knows none

std::vector<std::string> in_order(std::vector<std::string> servers) {
    std::sort(servers.begin(), servers.end());
    return servers;
}

const Member* find(const std::vector<Member>& members, MemberId id) {
    const auto found = std::find_if(
        members.begin(), members.end(), [id](const Member& member) { return member.id == id; });
    return found == members.end() ? nullptr : &*found;
}

}  // namespace

PeerRegister::PeerRegister(MemberId self,
                           std::uint64_t incarnation,
                           std::string address,
                           std::vector<std::string> servers)
    : self_(self),
      incarnation_(incarnation),
      address_(std::move(address)),
      servers_(in_order(std::move(servers))) {}

void PeerRegister::set_cluster(const ClusterIdentity& identity) {
    identity_ = identity;
    set_members(identity.founders);
}

void PeerRegister::set_members(const std::vector<Member>& members) {
    for (const auto& before : members_) {
        const auto* const now = find(members, before.id);
        if (now == nullptr) removed_.insert(before.id);
        if (now == nullptr || now->address != before.address) learned_.erase(before.id);
    }
    for (const auto& member : members) removed_.erase(member.id);
    members_ = members;
    reported_members_.clear();  // they may be older than this configuration
}

void PeerRegister::answered(const Hello& from, const std::string& asked) {
    const bool is_listed = std::binary_search(servers_.begin(), servers_.end(), asked);
    if (is_listed || addresses().contains(asked)) answered_[asked] = from.id;
    if (is_listed && is_peer(from)) learn_members(from);
}

// Also records members that are not known here yet, because this server may lag behind.
void PeerRegister::learn(const Hello& from) {
    const auto* const member = find(members_, from.id);
    if (!is_peer(from) || (member == nullptr && learned_.size() >= learned_max)) return;
    if (!parse_peer_address(from.address)) return;
    learned_[from.id] = from.address;
    learn_members(from);
}

void PeerRegister::learn_members(const Hello& from) {
    if (reported_members_.size() >= reports_max) reported_members_.clear();
    reported_members_[from.id] = from.members;
}

std::vector<std::string> PeerRegister::provable_addresses(const Hello& from) const {
    std::vector<std::string> places;
    const auto look_into = [&](const std::vector<Member>& members) {
        const auto* const member = find(members, from.id);
        if (member != nullptr) places.push_back(member->address);
    };
    look_into(members_);
    for (const auto& [teller, members] : reported_members_) look_into(members);
    const auto is_anothers = [&](const Member& member) {
        return member.id != from.id && member.address == from.address;
    };
    const bool has_moved = !places.empty() &&
                           std::binary_search(servers_.begin(), servers_.end(), from.address) &&
                           std::none_of(members_.begin(), members_.end(), is_anothers);
    if (has_moved) places.push_back(from.address);
    return places;
}

Hello PeerRegister::hello(PeerPurpose purpose, const std::vector<Member>& seen) const {
    return {purpose,
            self_,
            incarnation_,
            identity_.id,
            address_,
            members_,
            has_cluster() ? identity_.founders : seen,
            servers_};
}

std::optional<PeerRefusal> PeerRegister::check(const Hello& from) const {
    if (from.id == self_) return PeerRefusal::same_id;
    if (from.cluster == ClusterId{0} || !has_cluster()) return {};
    if (from.cluster != identity_.id) return PeerRefusal::other_cluster;
    if (removed_.contains(from.id)) return PeerRefusal::removed;
    return {};
}

bool PeerRegister::is_peer(const Hello& from) const {
    return has_cluster() && from.cluster == identity_.id && from.id != self_ &&
           !removed_.contains(from.id);
}

std::set<std::string> PeerRegister::addresses() const {
    std::set<std::string> all(servers_.begin(), servers_.end());
    for (const auto& member : members_) {
        if (member.id != self_) all.insert(address_of(member.id));
    }
    for (const auto& [id, address] : learned_) all.insert(address);
    all.erase(address_);
    std::erase_if(all, [](const auto& address) { return !parse_peer_address(address); });
    return all;
}

std::string PeerRegister::address_of(MemberId id) const {
    if (const auto learned = learned_.find(id); learned != learned_.end()) return learned->second;
    const auto* const member = find(members_, id);
    return member == nullptr ? std::string() : member->address;
}

MemberId PeerRegister::member_at(const std::string& address) const {
    for (const auto& [id, at] : learned_) {
        if (at == address) return id;
    }
    for (const auto& member : members_) {
        if (member.id != self_ && address_of(member.id) == address) return member.id;
    }
    return MemberId{0};
}

MemberId PeerRegister::answered_at(const std::string& address) const {
    const auto answered = answered_.find(address);
    return answered == answered_.end() ? MemberId{0} : answered->second;
}

bool PeerRegister::is_member(MemberId id) const { return find(members_, id) != nullptr; }

}  // namespace coord
