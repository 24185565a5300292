#include "agent/cli/services/open_connections.hpp"

#include "agent/base/host/sockets.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/base/net/url.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/console.hpp"
#include "agent/cli/pause.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/table.hpp"
#include "coord/base/result.hpp"

#include <boost/asio/ip/address.hpp>
#include <boost/system/error_code.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace agent::cli {
namespace {

// The connection of a balancer's health check has ended after this time.
constexpr std::chrono::milliseconds second_look_after{300};
// Each look may be a question to other hosts.
constexpr std::chrono::seconds connections_pause{1};

struct OpenConnections {
    bool is_listed = false;    // not if the instances have no port
    bool is_complete = false;  // it also has clients on hosts without an agent
    std::int64_t count = 0;
    std::vector<Row> clients = {};
    std::string why = {};  // there may be more
    std::string node = {};
    std::vector<host::Endpoint> addresses =
        {};                     // of the instances, if they are on the agent's host
    bool gets_clients = false;  // again

    [[nodiscard]] bool is_clear() const { return count == 0 && why.empty(); }
};

Row read_connected(const JsonReader& in) {
    return {or_dash(in.text("Node")),
            or_dash(in.text("Unit")),
            or_dash(in.text("User")),
            std::to_string(in.number("Connections"))};
}

host::Endpoint read_instance_address(const JsonReader& in) {
    boost::system::error_code is_malformed;
    return {boost::asio::ip::make_address(in.text("Address"), is_malformed),
            static_cast<std::uint16_t>(in.number("Port"))};
}

OpenConnections read_open_connections(const JsonReader& reply) {
    auto open = read_inner(reply, "Connections", [](const JsonReader& in) {
        return OpenConnections{.is_listed = in.find("Count") != nullptr,
                               .is_complete = in.flag("Complete"),
                               .count = in.number("Count"),
                               .clients = read_list(in, "Clients", read_connected),
                               .why = in.text("Why"),
                               .addresses = read_list(in, "Addresses", read_instance_address)};
    });
    open.node = reply.text("Node");
    const auto waits = read_texts(reply, "Waits");
    open.gets_clients = !waits.empty() && !reply.flag("OnlyClients");  // Those have had their time.
    if (open.gets_clients) open.why = "new clients may come from: " + waits.front();
    return open;
}

OpenConnections look_at_connections(const OpenConnectionsPlan& plan) {
    constexpr int unknown_parameter = 400;
    auto read = read_object(plan.ask(), read_open_connections);
    const auto* failure = std::get_if<ApiFailure>(&read);
    if (failure == nullptr) return std::get<OpenConnections>(std::move(read));
    return {.why = failure->status == unknown_parameter ? "the agent is older than 0.5.0"
                                                        : failure->message};
}

// However long the first look takes, short connections get a second one.
OpenConnections find_lasting_connections(const OpenConnectionsPlan& plan) {
    if (auto open = look_at_connections(plan); open.is_clear()) return open;
    pause_for(second_look_after);
    return look_at_connections(plan);
}

OpenConnections watch_connections(const OpenConnectionsPlan& plan,
                                  std::chrono::steady_clock::time_point until) {
    for (;;) {
        auto open = look_at_connections(plan);
        const auto now = std::chrono::steady_clock::now();
        if (open.is_clear() || now >= until) return open;
        pause_for(std::min(now + connections_pause, until) - now);
    }
}

std::string count_connections_in_words(std::int64_t count) {
    return std::to_string(count) + (count == 1 ? " connection" : " connections");
}

std::string describe_open(const OpenConnections& open) {
    if (open.count == 0) return "connections may still be open: " + printable(open.why);
    auto rows = open.clients;
    rows.insert(rows.begin(), {"NODE", "UNIT", "USER", "CONNECTIONS"});
    auto table = format_table(std::move(rows));
    table.pop_back();
    return "a stop may lose requests on " + count_connections_in_words(open.count) + ":\n" + table +
           (open.why.empty() ? "" : "\nThere may be more connections: " + printable(open.why));
}

// The agent's addresses, such as 127.0.0.1, mean other programs on another host.
bool is_agent_here(const std::string& http_addr) {
    const auto url = net::parse_url(ApiClient(http_addr).request("/").url);
    return url &&
           (url->scheme == net::Url::Scheme::unix_socket || net::is_loopback_host(url->host) ||
            net::find_address(net::list_own_addresses(), url->host) != nullptr);
}

coord::Result<std::size_t> close_accepted(const std::vector<host::Endpoint>& addresses) {
    const std::set<host::Endpoint> wanted(addresses.begin(), addresses.end());
    std::set<std::uint64_t> inodes;
    const auto listed = host::visit_connections([&](const host::TcpConnection& one) {
        if (one.is_established && one.inode != 0 && wanted.contains(one.own))
            inodes.insert(one.inode);
    });
    if (!listed) return listed.error();
    return host::abort_connections(inodes);
}

// Returns why it cannot close them.
std::string
close_open(const Console& console, const OpenConnectionsPlan& plan, const OpenConnections& open) {
    if (open.addresses.empty() || !is_agent_here(plan.http_addr))
        return "run it as root on " + printable(open.node);
    const auto closed = close_accepted(open.addresses);
    if (closed.error() == boost::system::errc::operation_not_permitted) return "run it as root";
    if (!closed) return closed.error().message();
    if (closed.value() > 0)
        console.err << "roster drain: warning: closed "
                    << count_connections_in_words(static_cast<std::int64_t>(closed.value()))
                    << "; requests that were in progress have failed\n";
    return {};
}

}  // namespace

int settle_connections(const Console& console, const OpenConnectionsPlan& plan) {
    auto open = plan.wait_until ? watch_connections(plan, *plan.wait_until)
                                : find_lasting_connections(plan);
    if (plan.closes && open.count > 0 && !open.gets_clients) {
        if (const auto why = close_open(console, plan, open); !why.empty())
            return complain(console,
                            "drain",
                            {exit_failed,
                             "it stays out of service, but " + describe_open(open) +
                                 "\nCannot close them: " + why});
        open = find_lasting_connections(plan);
    }
    if (open.is_clear()) {
        if (open.is_listed)
            console.out << (open.is_complete ? "no connections are open\n"
                                             : "no agent sees an open connection\n");
        return exit_ok;
    }
    if (open.gets_clients && (plan.wait_until || plan.closes))
        return complain(console,
                        "drain",
                        {exit_late, "it may still get new clients, and " + describe_open(open)});
    if (plan.wait_until || plan.closes)
        return complain(
            console, "drain", {exit_late, "it stays out of service, but " + describe_open(open)});
    const auto* next =
        open.count == 0 ? "" : "\nAdd --connections to wait for them, or --close to close them.";
    return complain(console, "drain", {exit_ok, "warning: " + describe_open(open) + next});
}

}  // namespace agent::cli
