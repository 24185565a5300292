#include "http/server/address_index.hpp"

#include <boost/asio/ip/address_v6.hpp>

#include <set>

namespace http {
namespace {

constexpr std::size_t owners_max = 64;

// An IPv6 address has many spellings.
std::string usual_spelling(std::string_view address) {
    if (address.find(':') == std::string_view::npos) return std::string(address);
    boost::system::error_code wrong;
    const auto v6 = boost::asio::ip::make_address_v6(std::string(address), wrong);
    return wrong ? std::string(address) : v6.to_string();
}

std::set<std::string> own_addresses(const agent::catalog::InstanceView* instance) {
    std::set<std::string> all;
    if (instance == nullptr) return all;
    const auto add = [&](std::string_view address) {
        if (!address.empty() && (!instance->node || instance->node->record.address != address))
            all.insert(usual_spelling(address));
    };
    add(instance->address());
    for (const auto& address : agent::catalog::lan_addresses(*instance)) add(address);
    return all;
}

std::set<std::string> node_addresses(const agent::catalog::NodeView* node) {
    if (node == nullptr) return {};
    std::set<std::string> all{usual_spelling(node->record.address)};
    for (const auto& address : agent::catalog::lan_addresses(node->record))
        if (!address.empty()) all.insert(usual_spelling(address));
    return all;
}

}  // namespace

void AddressIndex::apply(const agent::catalog::Change<agent::catalog::NodeView>& change) {
    const auto& [before, after] = change;
    for (const auto& address : node_addresses(before.get()))
        nodes_.erase({address, before->record.name});
    for (const auto& address : node_addresses(after.get()))
        nodes_[{address, after->record.name}] = 1;
}

void AddressIndex::apply(const agent::catalog::Change<agent::catalog::ServiceView>& change) {
    for (const auto& [before, after] : agent::catalog::changed_instances(change)) {
        const auto& name = change.either().name;
        for (const auto& address : own_addresses(after)) ++services_[{address, name}];
        for (const auto& address : own_addresses(before)) {
            const auto owner = services_.find({address, name});
            if (owner != services_.end() && --owner->second == 0) services_.erase(owner);
        }
    }
}

std::vector<std::string> AddressIndex::find(const Owners& owners, std::string_view address) {
    const auto spelled = usual_spelling(address);
    std::vector<std::string> names;
    for (auto at = owners.lower_bound({spelled, {}});
         at != owners.end() && at->first.first == spelled && names.size() < owners_max;
         ++at)
        names.push_back(at->first.second);
    return names;
}

std::vector<std::string> AddressIndex::find_nodes(std::string_view address) const {
    return find(nodes_, address);
}

std::vector<std::string> AddressIndex::find_services(std::string_view address) const {
    return find(services_, address);
}

}  // namespace http
