#pragma once
// Finds the instances whose address is a name that leads back to their own service.
//
// Fed by:  ServiceNames, with the instances that come and go; AnswerTable, with all other CNAMEs.
// Read by: ServiceNames, which answers with the node's address for these instances.
// Thread:  agent.
// Holds:   the result does not depend on health, or on the order of registrations.
// Fails:   a search gives up after alias_names_max names, and finds no loop then.

#include "agent/discovery/catalog/views.hpp"
#include "dns/names/answer_table.hpp"
#include "dns/names/grammar.hpp"
#include "dns/names/tag_sets.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dns {

inline constexpr std::size_t alias_names_max = 64;

class AliasLoops {
public:
    // Returns the service of the prepared query with this key; empty if there is none.
    using ServiceOfQuery = std::function<std::string(const Labels& key)>;
    // By address, then by tags: the number of instances.
    using Aliases = std::map<std::string, std::map<Tags, int>>;
    using Addresses = std::set<std::string, std::less<>>;

    AliasLoops(const AnswerTable& table, const Grammar& grammar, ServiceOfQuery service_of_query)
        : table_(table), grammar_(grammar), service_of_query_(std::move(service_of_query)) {}

    // Adds (1) or removes (-1) an instance of the service with this key, if its own address is a name
    // in our domain that can lead to a service. Returns whether that may change a loop.
    bool count(const Labels& service, const agent::catalog::InstanceView& instance, int by);
    // Returns the addresses that lead back to the service.
    [[nodiscard]] Addresses find(const Labels& service) const;
    [[nodiscard]] const std::map<Labels, Aliases>& services() const { return services_; }

private:
    [[nodiscard]] Labels key_of(const Labels& name) const;
    [[nodiscard]] Labels without_site(const Labels& name) const;
    [[nodiscard]] Labels cname_of(const Labels& key) const;
    [[nodiscard]] bool leads_to(const Labels& service, const std::string& address) const;

    const AnswerTable& table_;
    const Grammar& grammar_;
    ServiceOfQuery service_of_query_;
    std::map<Labels, Aliases> services_;  // by key; only those with aliases
};

}  // namespace dns
