#include "agent/orders/server_link.hpp"

#include "agent/net/endpoint.hpp"

#include <algorithm>
#include <utility>

namespace agent::orders {

ServerLink::ServerLink(boost::asio::io_context& io,
                       coord::TlsOptions certificate,
                       std::vector<std::string> configured)
    : io_(io),
      tls_(io, "link to the servers", coord::TlsRole::client, std::move(certificate)),
      configured_(std::move(configured)) {}

std::vector<std::string> ServerLink::list_servers(const std::vector<std::string>& addresses) const {
    std::vector<std::string> servers;
    const auto add = [&servers](const std::string& server) {
        if (std::find(servers.begin(), servers.end(), server) == servers.end())
            servers.push_back(server);
    };
    for (const auto& address : addresses) {
        std::optional<net::HostPort> server;
        for (const auto& written : configured_) {
            const auto known = net::parse_host_port(written);
            if (known && (!server || known->host == address)) server = {address, known->port};
        }
        if (server) add(net::format(*server));
    }
    const auto last = std::find(servers.begin(), servers.end(), last_);
    if (last != servers.end()) std::rotate(servers.begin(), last, servers.end());
    std::for_each(configured_.begin(), configured_.end(), add);
    return servers;
}

coord::Task<std::variant<net::HttpReply, net::HttpFailure>>
ServerLink::send(net::HttpRequest request, std::vector<std::string> addresses) {
    net::HttpFailure failure{"this agent knows no server"};
    const auto target = request.url;
    request.tls = tls_.current();
    for (const auto& server : list_servers(addresses)) {
        request.url = "https://" + server + target;
        auto reply = co_await net::fetch(io_, request);
        if (std::holds_alternative<net::HttpReply>(reply)) {
            last_ = server;
            co_return reply;
        }
        failure = std::get<net::HttpFailure>(std::move(reply));
        failure.message = server + ": " + failure.message;
        if (request.method != "GET" && !failure.unreachable) break;
    }
    co_return failure;
}

}  // namespace agent::orders
