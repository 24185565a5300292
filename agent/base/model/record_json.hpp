#pragma once
// Reads and writes services and checks as JSON, for znodes and for saved registrations.
//
// Fed by:  encode/decode of records (znodes), Registrations.
// Thread:  any; pure functions.
// Holds:   the output is valid UTF-8, whatever a check has printed. Default values are omitted.
// Fails:   a reader keeps the first error and continues.

#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/service.hpp"

#include <boost/json/object.hpp>

#include <cstddef>
#include <optional>
#include <string_view>

namespace agent {

// Whether to write the parts of a check that may hold passwords: the user and the query of its URL,
// and the fields that fields.hpp marks as secret.
enum class Secrets { kept, left_out };

// Returns the check without these parts.
CheckDefinition public_part(CheckDefinition check);

boost::json::object to_json(const ServiceDefinition& service);  // without its checks
boost::json::object to_json(const CheckDefinition& check, Secrets secrets);
boost::json::object to_json(const Check& check, Secrets secrets, std::size_t output_bytes_max);
boost::json::object to_json(const Drain& drain);
// The drain in the format of the first release: `maintenance`, in znodes and in registrations.json.
boost::json::object maintenance_json(const Drain& drain);

ServiceDefinition read_service(const JsonReader& in);  // without its checks
// An unknown type is read as ttl.
CheckDefinition read_check_definition(const JsonReader& in);
Check read_check(const JsonReader& in);
std::optional<Drain> read_drain(const JsonReader& in, std::string_view key);
std::optional<Drain> read_maintenance(const JsonReader& in);

}  // namespace agent
