#pragma once
// The names and records that DNS UPDATE may create.
//
// Fed by:  UpdateReader and UpdateTransaction, before a write; DynamicAnswers and UpdateZone, after
//          a read, because any client of the core can write a znode.
// Thread:  any; pure functions.
// Holds:   records that pass these checks can be answered, transferred and written back. Each name
//          has one spelling.
// Fails:   returns false or an empty optional.

#include "agent/discovery/dns_updates/names.hpp"
#include "dns/names/grammar.hpp"
#include "dns/wire/name.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dns {

inline constexpr std::size_t dynamic_records_max = 100;  // per name; BIND accepts 100 per RRset
inline constexpr std::size_t dynamic_rdata_bytes_max = 4096;
inline constexpr std::size_t dynamic_name_bytes_max = 60'000;  // its records must fit in a message
inline constexpr std::uint32_t dynamic_ttl_max = 0x7FFF'FFFF;  // RFC 2181 §8

// Convert a key to text, relative to the domain, and back. dynamic_key() returns nothing if the
// name is reserved or not in its canonical spelling.
std::string dynamic_name(const Labels& key);
std::optional<Labels> dynamic_key(const Grammar& grammar, const std::string& name);
// Returns the address of a reverse name in a configured zone. Reverse names are complete and end
// with a dot ("5.0.0.10.in-addr.arpa."). Names below the domain do not.
std::optional<IpAddress> dynamic_address(const Grammar& grammar, const std::string& name);

// Whether DNS UPDATE can store such a record. Names in the rdata must be uncompressed. The rdata of
// unknown types is not checked (RFC 3597).
bool can_store(std::uint16_t type, std::string_view rdata);
// The size of a record as counted against dynamic_name_bytes_max.
inline std::size_t dynamic_bytes(std::string_view rdata) { return 12 + rdata.size(); }

// Returns the valid records of a znode in order, without duplicates. `left_out` counts the others.
std::vector<agent::dns_updates::DynamicRecord>
valid_records(const agent::dns_updates::DynamicName& name, std::size_t& left_out);

}  // namespace dns
