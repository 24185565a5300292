#pragma once
// Which instances, nodes and checks a read asks for: tag, passing, node-meta, near and filter.
//
// Fed by:  the query parameters of catalog and health reads.
// Read by: catalog, health, lists.
// Thread:  any; a Selection is a value.
// Holds:   instances keep the catalog's order (node name, then service id) unless `near` is given,
//          because clients pair catalog/service and health/service by position.

#include "agent/discovery/verdict/selection.hpp"
#include "http/consul/filter.hpp"
#include "http/server/api.hpp"
#include "http/server/gate.hpp"
#include "http/server/read.hpp"

#include <string>
#include <variant>
#include <vector>

namespace http {

struct List;
struct ListItem;

struct Selection {
    ReadOptions read;
    Filter filter;
    agent::verdict::Question question = {.worst = agent::Health::critical};
    std::shared_ptr<const Principal> principal = {};
    std::shared_ptr<const Principal> writer = {};  // see admit_writer(); null: it gets no secrets

    // Whether lists hide the item from the caller. `site` is where it is; empty: here.
    [[nodiscard]] bool hides(agent::rights::Resource resource,
                             std::string_view name,
                             std::string_view site = {}) const {
        return principal && principal->in(site).is_hidden(resource, name);
    }

    [[nodiscard]] bool hides(const agent::catalog::InstanceView& instance,
                             std::string_view site = {}) const {
        return principal &&
               principal->in(site).is_hidden(instance.record.service(), instance.record.node());
    }

    // Whether it has the tags, the health and the node's meta. The filter is not applied.
    [[nodiscard]] bool asks_for(const agent::catalog::InstanceView& instance) const;
    [[nodiscard]] bool has_node_meta(const agent::catalog::NodeView* node) const;
    // Equal for callers who get the same secrets; a part of the name of a list.
    [[nodiscard]] std::string name_secrets() const;
    [[nodiscard]] bool shows_secrets(const ListItem& item) const;
    // Lets the list keep the caller's rights: see name_rights(). Returns false, and makes the list a
    // refusal, if the filter has taken too long.
    bool finish(List& list) const;
};

// An external check may have credentials. Only callers who may write its node get them, since only
// they can register it. If the caller may write any node, this makes it the selection's `writer`.
coord::Task<void> admit_writer(Api& api, const Request& request, Selection& selection);

// The reply if the filter is_over().
Response refuse_filter();

// Returns a Response if a parameter is invalid.
std::variant<Selection, Response>
parse_selection(const Api& api, const Request& request, Filtered what);

}  // namespace http
