#pragma once
// A prepared query of Consul's API: a question about a service, stored under a name.
//
// Fed by:  the HTTP API, znodes.
// Read by: ConsulStore, http, which executes it on the agent's catalog.
// Thread:  any; these are values.
// Source:  Consul's agent/structs/prepared_query.go, agent/consul/prepared_query/template.go.

#include "agent/base/model/fields.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/verdict/selection.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::consul {

// Both name a site.
struct FailoverTarget {
    std::string peer;
    std::string datacenter;

    bool operator==(const FailoverTarget&) const = default;
};

// The sites that are tried if this one has no instance: see query_failover.hpp.
struct QueryFailover {
    int nearest = 0;
    std::vector<std::string> datacenters;
    std::vector<FailoverTarget> targets = {};  // instead of both

    bool operator==(const QueryFailover&) const = default;
};

struct ServiceQuery {
    std::string service;
    QueryFailover failover;
    bool only_passing = false;
    std::vector<std::string> ignored_checks;
    std::string near;
    std::vector<std::string> tags;  // "!x": without the tag x
    std::map<std::string, std::string> node_meta;
    std::map<std::string, std::string> service_meta;

    bool operator==(const ServiceQuery&) const = default;
};

// A query with a template answers every name that starts with its own.
struct QueryTemplate {
    std::string type;  // "name_prefix_match"; empty: none
    std::string regexp;
    bool remove_empty_tags = false;

    bool operator==(const QueryTemplate&) const = default;
};

struct PreparedQuery {
    std::string id;
    std::string name;
    std::string session;  // the query ends with this session
    std::string ttl;      // of DNS answers
    ServiceQuery service;
    QueryTemplate pattern;
    CatalogIndex create_index{};
    CatalogIndex modify_index{};
};

// Whether the query is about this instance, by its tags and metadata.
bool matches(const ServiceQuery& query, const catalog::InstanceView& instance);
// Returns `question` with what the query says about health.
verdict::Question question_of(const ServiceQuery& query, verdict::Question question = {});

constexpr auto fields_of(const FailoverTarget*) {
    return std::tuple{
        Field{&FailoverTarget::peer, {"", "Peer", "peer"}},
        Field{&FailoverTarget::datacenter, {"", "Datacenter", "datacenter"}},
    };
}

constexpr auto fields_of(const QueryFailover*) {
    return std::tuple{
        Field{&QueryFailover::nearest, {"", "NearestN", "nearest"}},
        Field{&QueryFailover::datacenters, {"", "Datacenters", "datacenters"}},
        Field{&QueryFailover::targets, {"", "Targets", "targets"}},
    };
}

constexpr auto fields_of(const ServiceQuery*) {
    return std::tuple{
        Field{&ServiceQuery::service, {"", "Service", "service"}},
        Field{&ServiceQuery::failover, {"", "Failover", "failover"}},
        Field{&ServiceQuery::only_passing, {"", "OnlyPassing", "onlyPassing"}},
        Field{&ServiceQuery::ignored_checks, {"", "IgnoreCheckIDs", "ignoredChecks"}},
        Field{&ServiceQuery::near, {"", "Near", "near"}},
        Field{&ServiceQuery::tags, {"", "Tags", "tags"}},
        Field{&ServiceQuery::node_meta, {"", "NodeMeta", "nodeMeta"}},
        Field{&ServiceQuery::service_meta, {"", "ServiceMeta", "serviceMeta"}},
    };
}

constexpr auto fields_of(const QueryTemplate*) {
    return std::tuple{
        Field{&QueryTemplate::type, {"", "Type", "type"}},
        Field{&QueryTemplate::regexp, {"", "Regexp", "regexp"}},
        Field{&QueryTemplate::remove_empty_tags, {"", "RemoveEmptyTags", "removeEmptyTags"}},
    };
}

constexpr auto fields_of(const PreparedQuery*) {
    return std::tuple{
        Field{&PreparedQuery::name, {"", "Name", "name"}},
        Field{&PreparedQuery::session, {"", "Session", "session"}},
        Field{&PreparedQuery::ttl, {"", "", "ttl"}},
        Field{&PreparedQuery::service, {"", "Service", "service"}},
        Field{&PreparedQuery::pattern, {"", "Template", "template"}},
    };
}

using PreparedQueries = std::map<std::string, std::shared_ptr<const PreparedQuery>, std::less<>>;

// Returns Consul's error message for an invalid query. `others`: the existing queries.
std::optional<std::string> find_fault(const PreparedQuery& query, const PreparedQueries& others);
// For a query in the tree. Earlier releases stored templates with unknown variables.
std::optional<std::string> find_fault_of_stored(const PreparedQuery& query);

// Returns the query with this id or name; else the template with the longest name that `name`
// starts with, its variables replaced. None if no query matches, or if its texts become too long.
std::optional<PreparedQuery> resolve(const PreparedQueries& queries, const std::string& name);

inline constexpr std::string_view queries_root = "/roster/consul/queries";
std::string query_path(std::string_view id);
inline constexpr std::size_t queries_max = 10'000;
inline constexpr std::size_t query_bytes_max = 64U << 10U;  // as JSON, and of a filled template
inline constexpr std::size_t query_name_bytes_max = 1024;

}  // namespace agent::consul
