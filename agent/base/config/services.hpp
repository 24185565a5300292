#pragma once
// Reads the services and checks of roster.toml and of files in services.d.
//
// Fed by:  file.cpp.
// Thread:  any.
// Fails:   ConfigErrors, through the reader.

#include "agent/base/config/table_reader.hpp"

namespace agent::config {

// `commands`: those that `repair` may name; null: they are not known here.
void read_services(TableReader& in,
                   ServicesFile& out,
                   Scripts scripts,
                   const std::vector<CommandConfig>* commands = nullptr);

// Adds the check to the service that it names. Returns false if that is not one of these.
bool attach_check(const CheckDefinition& check, std::vector<ServiceDefinition>& services);

// Returns why a repair cannot run the command of this name; empty: it can.
std::string find_repair_fault(const std::string& name, const std::vector<CommandConfig>& commands);
// Reports that as an error at `key`.
void check_repair_command(TableReader& in,
                          std::string_view key,
                          const std::string& name,
                          const std::vector<CommandConfig>& commands);

}  // namespace agent::config
