#include "agent/discovery/connections/close_request.hpp"

#include "agent/base/net/decimal.hpp"
#include "agent/base/net/endpoint.hpp"

#include <fmt/format.h>

#include <sstream>

namespace agent::connections {

std::string encode(const CloseRequest& request) {
    auto line = fmt::format("{} {}", request.spared_user, request.spared_process);
    for (const auto& [to, since] : request.dead)
        line += fmt::format(" {} {}",
                            net::format(net::HostPort{to.address().to_string(), to.port()}),
                            since.time_since_epoch() / std::chrono::milliseconds(1));
    return line;
}

std::optional<CloseRequest> decode_close_request(std::string_view line) {
    constexpr auto latest =
        std::chrono::steady_clock::duration::max() / std::chrono::milliseconds(1);
    std::istringstream words{std::string(line)};
    const auto read_number = [&](std::int64_t max) {
        std::string word;
        words >> word;
        const auto number = net::parse_decimal(word);
        return number && *number >= 0 && *number <= max ? number : std::nullopt;
    };
    const auto user = read_number(UINT32_MAX);
    const auto process = read_number(INT32_MAX);
    if (!user || !process) return std::nullopt;
    CloseRequest request{static_cast<std::uint32_t>(*user), static_cast<std::int32_t>(*process)};
    for (std::string word; words >> word;) {
        const auto to = net::parse_host_port(word);
        const auto since = read_number(latest);
        if (!to || !since || request.dead.size() == dead_endpoints_max) return std::nullopt;
        boost::system::error_code error;
        const auto address = boost::asio::ip::make_address(to->host, error);
        if (error) return std::nullopt;
        request.dead.emplace(host::Endpoint(address, to->port), std::chrono::milliseconds(*since));
    }
    return request;
}

std::set<std::uint64_t> choose_sockets(const CloseRequest& request,
                                       const std::vector<host::TcpConnection>& connections) {
    auto dead = request.dead;
    for (const auto& connection : connections) {
        const auto found = dead.find(connection.peer);
        if (found != dead.end() && connection.heard >= found->second) dead.erase(found);
    }
    std::set<std::uint64_t> inodes;
    for (const auto& connection : connections) {
        const bool is_spared = request.spared_user != 0 && connection.user == request.spared_user;
        if (connection.inode != 0 && !is_spared && dead.contains(connection.peer))
            inodes.insert(connection.inode);
    }
    return inodes;
}

std::vector<host::TcpConnection> find_quiet(const std::set<std::uint64_t>& chosen,
                                            const std::vector<host::TcpConnection>& connections) {
    std::set<host::Endpoint> stalled;
    for (const auto& connection : connections)
        if (connection.has_stalled) stalled.insert(connection.peer);
    std::vector<host::TcpConnection> quiet;
    for (const auto& connection : connections) {
        const bool is_stuck = connection.retransmits ||
                              connection.heard == std::chrono::steady_clock::time_point::min();
        if (chosen.contains(connection.inode) && !is_stuck && !stalled.contains(connection.peer))
            quiet.push_back(connection);
    }
    return quiet;
}

}  // namespace agent::connections
