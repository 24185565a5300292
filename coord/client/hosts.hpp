#pragma once
// The servers of an ensemble: the connection string, and the order in which to try them.
//
// Fails:   Errc::bad_arguments for an invalid connection string.

#include "coord/base/result.hpp"

#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace coord {

struct EnsembleHost {
    std::string name;  // host name or address; IPv6 without brackets
    std::uint16_t port = 2181;

    bool operator==(const EnsembleHost&) const = default;
};

struct ConnectString {
    std::vector<EnsembleHost> hosts;
    std::string chroot;  // "/a/b"; empty when there is none
};

// "zk1:2181,zk2,[::1]:2181/chroot". The port defaults to 2181.
Result<ConnectString> parse_connect_string(std::string_view text);

// Returns the hosts in a random order, again and again. So clients that start together connect to
// different servers. A client that knows better ranks them itself.
class HostCycle {
public:
    HostCycle(std::vector<EnsembleHost> hosts, std::uint64_t seed);

    const EnsembleHost& next();
    // Returns true if there is another host than the last one.
    [[nodiscard]] bool has_another() const;
    // Starts again with other hosts.
    void replace(std::vector<EnsembleHost> hosts);
    // Starts again with other hosts, and keeps their order.
    void rank(std::vector<EnsembleHost> hosts);
    // Call it when the connection to the last host has ended. Ranked hosts then start again with
    // the best one, and the last host comes last.
    void lost();
    // Starts again with `host`. If that fails, the last host is next.
    void move_to(const EnsembleHost& host);

    // How many hosts are tried within a session timeout, and without a pause. With more than a few,
    // none would have time to answer.
    [[nodiscard]] std::size_t attempts_per_round() const;

private:
    std::mt19937_64 random_;
    std::vector<EnsembleHost> ranked_;  // empty: the order is random
    std::vector<EnsembleHost> hosts_;   // in the order of the next attempts
    EnsembleHost last_;
    std::size_t at_ = 0;
};

}  // namespace coord
