#pragma once
// Reads the address of a service or a node as people write it: "[fd00::1]", "10.0.0.5:8080 ".
//
// Fed by:  addresses, fields and endpoint.
// Thread:  any; pure functions.
// Holds:   DNS can publish each host that is returned.
// Fails:   `fault` says why DNS cannot use the text, as in `"10.0.0.300" is …`.

#include <cstdint>
#include <string>
#include <string_view>

namespace agent::net {

struct WrittenHost {
    std::string host;        // an IP address or a host name; empty if the text is blank
    std::uint16_t port = 0;  // 0: none was written
    std::string fault = {};
};

WrittenHost read_host(std::string_view text);

}  // namespace agent::net
