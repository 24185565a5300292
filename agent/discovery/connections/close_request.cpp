#include "agent/discovery/connections/close_request.hpp"

#include "agent/base/net/decimal.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/connections/endpoints.hpp"

#include <fmt/format.h>

#include <sstream>

namespace agent::connections {
namespace {

bool is_spared(const CloseRequest& request, const host::TcpConnection& connection) {
    return connection.inode == 0 ||
           (request.spared_user != 0 && connection.user == request.spared_user);
}

bool has_peer(const UnwantedPeers& unwanted, const host::Endpoint& peer) {
    const auto found = unwanted.lower_bound({peer});
    return found != unwanted.end() && found->to == peer;
}

}  // namespace

bool CloseRequest::names(const host::Endpoint& peer) const {
    return dead.contains(peer) || has_peer(unwanted, peer);
}

std::string encode(const CloseRequest& request) {
    auto line = fmt::format("{} {}", request.spared_user, request.spared_process);
    for (const auto& [to, since] : request.dead)
        line += fmt::format(
            " {} {}", format_endpoint(to), since.time_since_epoch() / std::chrono::milliseconds(1));
    for (const auto& [to, through] : request.unwanted)
        line += fmt::format(" {} @{}", format_endpoint(to), through);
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
        const bool is_unwanted = (words >> std::ws).peek() == '@' && words.ignore();
        const auto number = read_number(is_unwanted ? UINT32_MAX : latest);
        const auto count = is_unwanted ? request.unwanted.size() : request.dead.size();
        if (!to || !number || count == dead_endpoints_max) return std::nullopt;
        boost::system::error_code error;
        const host::Endpoint peer(boost::asio::ip::make_address(to->host, error), to->port);
        if (error) return std::nullopt;
        if (is_unwanted)
            request.unwanted.insert({peer, static_cast<net::Ipv4>(*number)});
        else
            request.dead.emplace(peer, std::chrono::milliseconds(*number));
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
    for (const auto& connection : connections)
        if (!is_spared(request, connection) && dead.contains(connection.peer))
            inodes.insert(connection.inode);
    return inodes;
}

std::set<std::uint64_t>
choose_unwanted(const CloseRequest& request,
                const std::vector<host::TcpConnection>& connections,
                const std::function<net::Ipv4(std::uint64_t inode)>& find_asked) {
    const auto& unwanted = request.unwanted;
    std::set<std::uint64_t> inodes;
    for (const auto& connection : connections) {
        const auto& peer = connection.peer;
        if (is_spared(request, connection) || !has_peer(unwanted, peer)) continue;
        if (unwanted.contains({peer}) || unwanted.contains({peer, find_asked(connection.inode)}))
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
