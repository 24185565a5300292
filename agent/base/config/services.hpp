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
                   const std::vector<RepairCommand>* commands = nullptr);

// Finds the service that a check names. While it is used, the list must keep its services and
// their ids.
class ServicesById {
public:
    explicit ServicesById(std::vector<ServiceDefinition>& services);

    // Returns null if the check names none of them.
    [[nodiscard]] ServiceDefinition* find_service_of(const CheckDefinition& check) const;
    // Adds the check to its service. Returns false if that is not one of these.
    [[nodiscard]] bool attach(const CheckDefinition& check) const;

private:
    std::map<std::string_view, ServiceDefinition*> services_;
};

// Returns why a repair cannot run the command of this name; empty: it can.
std::string find_repair_fault(const std::string& name, const std::vector<RepairCommand>& commands);
// Reports that as an error at `key`.
void check_repair_command(TableReader& in,
                          std::string_view key,
                          const std::string& name,
                          const std::vector<RepairCommand>& commands);

}  // namespace agent::config
