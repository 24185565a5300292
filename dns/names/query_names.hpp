#pragma once
// Publishes <name>.query and <id>.query: the instances that a prepared query selects.
//
// Fed by:  AnswerCompiler, with the prepared queries of Consul's API, the names of changed
//          services, and the names that clients have queried.
// Read by: Responder, through AnswerTable.
// Thread:  agent.
// Holds:   a template matches any number of names, so each name is compiled when a client first
//          queries it. When a service changes, matches_followed_max of its names are put again
//          and the others are dropped, because clients can query any number of names. Names of the
//          configuration and of DNS UPDATE take precedence. Secondaries do not get these names,
//          because a changed query does not change the serial.
// Fails:   names that DNS cannot represent or that exceed the limit are left out and counted.

#include "agent/consul/records.hpp"
#include "dns/names/compilation.hpp"
#include "dns/names/service_names.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

namespace dns {

inline constexpr std::size_t query_names_max = 2000;  // a query has up to two: its id and its name
inline constexpr std::size_t matches_followed_max = 32;

class QueryNames {
public:
    using IsTaken = std::function<bool(const Labels& key)>;

    QueryNames(Compilation& compilation, ServiceNames& services, IsTaken is_taken);

    void apply(const std::vector<coord::Change<agent::consul::PreparedQuery>>& changes);
    void update(const std::set<Labels>& services);  // by key
    void match_template(const Labels& key);
    // Publishes the query at `key` again. Call this when is_taken(key) has become false.
    void republish(const Labels& key);
    // Empty if no query has this key.
    [[nodiscard]] std::string service_of(const Labels& key) const;
    [[nodiscard]] bool has_templates() const { return !templates_.empty(); }

private:
    using Queries =
        std::map<std::string, std::shared_ptr<const agent::consul::PreparedQuery>>;  // by id

    void publish(const std::shared_ptr<const agent::consul::PreparedQuery>& query,
                 const std::string& name);
    void forget(const std::string& id);
    void put(const Labels& key, const agent::consul::PreparedQuery& query);
    void remove(const Labels& key);
    void forget_matches();

    Compilation& compilation_;
    ServiceNames& services_;
    const IsTaken is_taken_;
    // Queries whose names differ only in case share one DNS name, which answers for the first id.
    std::map<Labels, Queries> names_;
    std::multimap<Labels, Labels> by_service_;  // the keys of names_, by the key of their service
    std::multimap<std::string, Labels> keys_;   // by id
    agent::consul::PreparedQueries templates_;  // their names in lower case
    std::map<Labels, agent::consul::PreparedQuery> matches_;  // by key: names that match a template
};

}  // namespace dns
