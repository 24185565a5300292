#pragma once
// Reads and writes the section [X-Roster] of a systemd unit, which declares its service.
//
// Fed by:  SystemdUnits, with the unit file and its drop-ins in order; `roster register --unit`.
// Thread:  any; pure functions.
// Holds:   as in systemd's own sections, a later value replaces an earlier one, lists grow, and an
//          empty value clears. The keys follow from the tables of fields. What is a table in a
//          file, such as a check, is a line of words KEY=VALUE with the keys of that file.
// Fails:   a unit with an error declares nothing; `fault` has the file and the line.

#include "agent/base/config/settings/repair.hpp"
#include "agent/base/model/service.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::config {

struct UnitFile {
    std::string path;
    std::string text;
};

struct UnitDeclaration {
    std::optional<ServiceDefinition> service;
    std::string fault;
    std::vector<RepairRule> repairs = {};
    std::string drain_remover = {};  // see find_drain_remover()
};

// `unit`: its name, such as "web@1.service". The service is "web" with the id "web@1" by default.
UnitDeclaration read_unit_files(std::string_view unit, const std::vector<UnitFile>& files);

// Returns the section for `service`, from which read_unit_files() reads the same service. Without a
// name or id, it has those of the unit. It lacks named ports and tagged addresses, which no
// flag sets.
std::string write_section(const ServiceDefinition& service);

// Returns the file whose empty ExecStop= removes the `roster drain` of an earlier one; empty: none.
std::string find_drain_remover(const std::vector<UnitFile>& files);

// Replaces %n, %N, %p, %i and %%, as systemd does.
std::string expand_specifiers(std::string_view text, std::string_view unit);

}  // namespace agent::config
