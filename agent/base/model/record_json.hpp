#pragma once
// Reads and writes services and checks as JSON, for znodes and for saved registrations.
//
// Fed by:  encode/decode of records (znodes), Registrations.
// Thread:  any; pure functions.
// Holds:   the output is valid UTF-8, whatever a check has printed. Default values are omitted.
// Fails:   a reader keeps the first error and continues.

#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/json_writer.hpp"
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

void put_check(JsonWriter& out, const CheckDefinition& check, Secrets secrets);
void put_status(JsonWriter& out, const CheckStatus& status, std::size_t output_bytes_max);
// The drain in the format of the first release: `maintenance`, in znodes and in registrations.json.
void put_maintenance(JsonWriter& out, const std::optional<Drain>& drain);
boost::json::object to_json(const Drain& drain);

ServiceDefinition read_service(const JsonReader& in);  // without its checks
// An unknown type is read as ttl.
CheckDefinition read_check_definition(const JsonReader& in);
Check read_check(const JsonReader& in);
std::optional<Drain> read_drain(const JsonReader& in, std::string_view key);
std::optional<Drain> read_maintenance(const JsonReader& in);

}  // namespace agent
