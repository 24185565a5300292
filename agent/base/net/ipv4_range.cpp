#include "agent/base/net/ipv4_range.hpp"

#include <boost/asio/ip/network_v4.hpp>

namespace agent::net {

std::optional<Ipv4Range> parse_ipv4_range(std::string_view text) {
    boost::system::error_code error;
    const auto network = boost::asio::ip::make_network_v4(std::string(text), error);
    if (error || network.prefix_length() < 1 || network.prefix_length() > 30) return std::nullopt;
    const Ipv4Range range{network.network().to_uint(), network.prefix_length()};
    // Boost ignores some of what follows the number.
    return format(range) == text ? std::optional(range) : std::nullopt;
}

std::string format(const Ipv4Range& range) {
    return format_ipv4(range.base) + "/" + std::to_string(range.bits);
}

std::string format_ipv4(Ipv4 address) { return boost::asio::ip::address_v4(address).to_string(); }

}  // namespace agent::net
