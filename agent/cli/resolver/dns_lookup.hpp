#pragma once
// Sends a DNS query to a server and returns the answer in presentation format.
//
// Fed by:  `roster resolve`, `roster resolver`.
// Thread:  main's; lookup() runs an io_context until the answer arrives.
// Holds:   asks over UDP first, and over TCP if the answer is truncated (RFC 1035 §4.2, RFC 7766).
//          ldns writes and reads the messages.
// Fails:   returns a sentence.

#include "agent/base/model/service.hpp"
#include "agent/base/net/endpoint.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace agent::cli {

struct DnsRecord {
    std::string name;  // with its final dot
    std::uint32_t ttl = 0;
    std::string type;  // "SRV"; "TYPE1234" if the type has no name
    std::string text;  // "1 1 8080 host1.node.roster.internal."

    bool operator==(const DnsRecord&) const = default;
};

struct DnsAnswer {
    int rcode = 0;
    bool truncated = false;
    std::vector<DnsRecord> answer;
    std::vector<DnsRecord> additional;  // without OPT
};

// Parses "SRV", "a" or "TYPE33". Returns 0 for an unknown type.
std::uint16_t parse_type(std::string_view text);
std::string format_rcode(int rcode);  // "NXDOMAIN"

// Returns an empty string if `name` is not a domain name.
std::string encode_question(std::uint16_t id, const std::string& name, std::uint16_t type);
Parsed<DnsAnswer> decode_answer(std::span<const std::byte> message, std::uint16_t id);

enum class DnsTransport { udp_first, tcp };

Parsed<DnsAnswer> lookup(const net::HostPort& server,
                         const std::string& name,
                         std::uint16_t type,
                         std::chrono::milliseconds timeout,
                         DnsTransport transport = DnsTransport::udp_first);

}  // namespace agent::cli
