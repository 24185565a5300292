#include "agent/discovery/connections/routes.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <arpa/inet.h>
#include <sstream>

namespace agent::connections {
namespace {

bool overlaps_route(const char* interface, net::Ipv4 base, net::Ipv4 mask) {
    std::istringstream routes(
        fmt::format("Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\tMTU\n"
                    "{}\t{:08X}\t00000000\t0001\t0\t0\t0\t{:08X}\t0\n",
                    interface,
                    htonl(base),
                    htonl(mask)));
    return find_overlap({0xC612'0000, 15}, routes, {}).has_value();
}

TEST(RangeOverlap, a_route_within_or_around_the_range_counts) {
    EXPECT_TRUE(overlaps_route("eth0", 0xC613'0100, 0xFFFF'FF00));
    EXPECT_TRUE(overlaps_route("eth0", 0xC600'0000, 0xFF00'0000));
    EXPECT_FALSE(overlaps_route("eth0", 0xC614'0000, 0xFFFF'0000));
}

TEST(RangeOverlap, default_routes_and_black_holes_do_not_count) {
    EXPECT_FALSE(overlaps_route("eth0", 0, 0));
    EXPECT_FALSE(overlaps_route("tun0", 0x8000'0000, 0x8000'0000));
    EXPECT_FALSE(overlaps_route("*", 0xC612'0000, 0xFFFE'0000));
}

TEST(RangeOverlap, an_address_of_the_host_counts) {
    std::istringstream none;

    EXPECT_TRUE(find_overlap({0xC612'0000, 15}, none, {{"::1"}, {"198.19.0.1", 32, "lo"}}));
    EXPECT_FALSE(find_overlap({0xC612'0000, 15}, none, {{"10.0.0.1", 8, "eth0"}}));
}

}  // namespace
}  // namespace agent::connections
