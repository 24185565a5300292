#include "agent/discovery/connections/routes.hpp"

#include <arpa/inet.h>
#include <bit>
#include <sstream>

namespace agent::connections {

std::optional<std::string>
find_overlap(const net::Ipv4Range& range, std::istream& routes, const net::OwnAddresses& own) {
    constexpr int routes_max = 20'000;
    std::string line;
    for (int count = 0; count < routes_max && std::getline(routes, line); ++count) {
        std::istringstream fields(line);
        std::string interface;
        std::string skipped;
        std::uint32_t destination = 0;
        std::uint32_t mask = 0;
        fields >> interface >> std::hex >> destination;
        fields >> skipped >> skipped >> skipped >> skipped >> skipped >> mask;
        const net::Ipv4Range route{ntohl(destination), static_cast<unsigned>(std::popcount(mask))};
        if (fields && interface != "*" && route.bits > 1 && route.overlaps(range))
            return "the route to " + net::format(route) + " over " + interface;
    }
    for (const auto& each : own) {
        ::in_addr address{};
        if (::inet_pton(AF_INET, each.address.c_str(), &address) == 1 &&
            range.contains(ntohl(address.s_addr)))
            return "the address " + each.address + " of " + each.interface;
    }
    return std::nullopt;
}

}  // namespace agent::connections
