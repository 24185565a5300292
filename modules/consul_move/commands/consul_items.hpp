#pragma once
// Reduces the items of Consul's API to what an import copies, and compares them.
//
// Fed by:  import consul, with the JSON of Consul and of Roster, which has the same form.
// Thread:  any; pure functions.
// Holds:   a member that is missing, or of another type, counts as empty.

#include <boost/json.hpp>

#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace agent::cli::consul_move {

inline constexpr std::string_view management_policy_id = "00000000-0000-0000-0000-000000000001";
inline constexpr std::string_view anonymous_token_id = "00000000-0000-0000-0000-000000000002";

const boost::json::value& member_at(const boost::json::value& item, std::string_view key);
std::string text_at(const boost::json::value& item, std::string_view key);
const boost::json::array& list_at(const boost::json::value& item, std::string_view key);

// Returns these members, without the empty ones.
boost::json::object pick_members(const boost::json::value& item,
                                 std::initializer_list<std::string_view> keys);

// Names the members that differ: "Rules, Description". Empty: none does.
std::string name_differences(const boost::json::object& a, const boost::json::object& b);

struct Counterparts {
    const boost::json::value* consul = nullptr;
    const boost::json::value* roster = nullptr;  // null: it has none
};
struct Pairing {
    // One for each of Consul's items. One that gives up a name precedes the one that takes it.
    std::vector<Counterparts> pairs;
    std::size_t only_in_roster = 0;
};
// Roster's counterpart has the same id; or else the same name, and an id that Consul lacks. None is
// used twice. An empty name equals no other.
Pairing pair_items(const boost::json::array& of_consul,
                   const boost::json::array& of_roster,
                   std::string (*name_of)(const boost::json::value&));

// The name that a policy or role has in Roster.
std::string policy_name(const boost::json::value& policy);

// Rights for Consul's datacenter become rights for Roster's, and the reverse. Both are empty to
// change nothing.
struct DatacenterSwap {
    std::string consul;
    std::string roster;
};

// The forms in which items are written and compared. They have no ids, secrets or indexes.
boost::json::object policy_form(const boost::json::value& policy, const DatacenterSwap& swap);
// Of a role or a token. Links are by name.
boost::json::object holder_form(const boost::json::value& holder, const DatacenterSwap& swap);
boost::json::object query_form(const boost::json::value& query);
// These two are only compared. `checks` are those of the node or service, in the same order on both
// sides.
boost::json::object node_form(const boost::json::value& node, const boost::json::array& checks);
boost::json::object service_form(const boost::json::value& service,
                                 const boost::json::array& checks);

// Names what Roster ignores in the rules of a policy: "intentions, mesh".
std::string name_mesh_rules(const std::string& rules);
// Names a rule that allows writing in Consul, but that a later one replaces in Roster: key "a".
std::string name_replaced_rule(const std::string& rules);
// Names the templated policies of a role or token that Roster has no counterpart of.
std::string name_foreign_templates(const boost::json::value& holder);

}  // namespace agent::cli::consul_move
