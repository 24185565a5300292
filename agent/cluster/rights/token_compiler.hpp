#pragma once
// Finds the rights of tokens: AclTable::compile() for all, or for one without parsing a policy again.
//
// Fed by:  AclStore, with each token that comes or goes.
// Thread:  any, before the table is published.

#include "agent/cluster/rights/acl_table.hpp"

#include <boost/json/object.hpp>

#include <string>

namespace agent::rights {

// Adds one of the table's tokens to the members that AclTable::compile() computes.
void compile_token(AclTable& table, const std::string& accessor, const boost::json::object& token);
// Removes a token from the table and from those members, if it is there.
void remove_token(AclTable& table, const std::string& accessor);

}  // namespace agent::rights
