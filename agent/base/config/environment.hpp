#pragma once
// Reads the variables ROSTER_SECTION_KEY. Each becomes a line of TOML that follows the files.
//
// Fed by:  the environment of the process, and the files that NAME_FILE names.
// Read by: agent_arguments and `roster validate`; never by the root helper.
// Thread:  any.
// Holds:   the names come from each_plain_key(), so there is no list of them. An empty variable is
//          not set. Commas separate the elements of a list.
// Fails:   a ConfigError for a file that cannot be read, a value above 64 KiB, and NAME beside
//          NAME_FILE. parse_config() judges the values. An unknown name is never an error.

#include "agent/base/config/config_error.hpp"
#include "agent/base/config/texts.hpp"

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace agent::config {

using Variables = std::map<std::string, std::string>;  // by name

// Returns the variables of this process that may be settings, without the quotes and CRs of an env
// file. A folder keeps its literal name if there is data under that name.
Variables own_variables();
std::vector<std::string> warn_of_literal_folders();  // a sentence for each such folder
std::string literal_value(const std::string& name);  // empty if the variable is not set
// False for an empty variable, a name without ROSTER_, and what has another purpose: variables of
// commands and of the programs that they start, and the links of Kubernetes and Docker.
bool may_be_setting(std::string_view name, std::string_view value);

std::string variable_of(std::string_view key);  // "dns.listen" -> "ROSTER_DNS_LISTEN"
// Returns the elements without the spaces and quotes around them, and leaves out empty ones.
std::vector<std::string> split_list(std::string_view value);

// Returns `files`, and after them a text for each variable that sets a key.
Configured<std::vector<ConfigText>> add_variables(Configured<std::vector<ConfigText>> files,
                                                  const Variables& variables);

struct UnknownVariable {
    std::string name;
    std::string meant;  // a known one that is spelt nearly the same; may be empty
};

// Returns the first 32 of those that set no key.
std::vector<UnknownVariable> find_unknown(const Variables& variables);
std::string format(const UnknownVariable& unknown);

}  // namespace agent::config
