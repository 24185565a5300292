// Tested by: tests/system/expect_test.py
#include "agent/discovery/following/server_requests.hpp"

#include <cassert>
#include <utility>
#include <vector>

namespace agent::following {

ServerRequests::ServerRequests(boost::asio::io_context& io,
                               bool is_server,
                               const net::Servers& servers) {
    if (!is_server && servers.certificate)
        link_.emplace(io, net::Servers{servers.certificate, servers.joined});
}

void ServerRequests::publish(const catalog::Publication& publication) {
    has_core_ = publication.synced && publication.connected;
    for (const auto& [before, after] : publication.nodes) {
        const auto& node = (after ? after : before)->record;
        if (after && !node.raft_id.empty())
            addresses_[node.name] = node.address;
        else
            addresses_.erase(node.name);
    }
}

coord::Task<std::variant<net::HttpReply, net::HttpFailure>>
ServerRequests::pass_on(net::HttpRequest request) {
    assert(link_);
    std::vector<std::string> present;
    present.reserve(addresses_.size());
    for (const auto& [name, address] : addresses_) present.push_back(address);
    if (has_core_) request.header.emplace_back(net::needs_core_header, "1");
    return link_->send(std::move(request), std::move(present));
}

}  // namespace agent::following
