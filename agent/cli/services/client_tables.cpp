// Tested by: tests/system/split_test.py
#include "agent/cli/services/client_tables.hpp"

#include "agent/base/net/short_duration.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/table.hpp"
#include "coord/base/encoding.hpp"

#include <chrono>
#include <utility>
#include <variant>
#include <vector>

namespace agent::cli {
namespace {

struct ServiceUse {
    std::vector<Row> connections;
    std::vector<Row> others;  // sinks, xDS clients and lookups
    std::string why;          // hosts are missing
    std::string unseen;       // empty in releases before 0.6.0
};

Row read_connected_unit(const JsonReader& in) {
    const auto user = in.text("User");
    return {in.text("Node"),
            user.empty() ? "(others)" : or_dash(in.text("Unit")),
            or_dash(user),
            std::to_string(in.number("Connections"))};
}

Row read_following_sink(const JsonReader& in) {
    return {in.text("Node"), "sink " + in.text("Sink"), "follows it now"};
}

Row read_subscriber(const JsonReader& in) {
    const auto lapse = in.text("Lapse");
    return {in.text("Node"), "xDS, " + in.text("Client"), lapse.empty() ? "follows it now" : lapse};
}

Row read_last_lookup(const JsonReader& in) {
    const std::chrono::seconds ago(in.number("AgoSeconds"));
    return {in.text("Node"), in.text("By"), net::short_duration(ago) + " ago"};
}

ServiceUse read_service_use(const JsonReader& in) {
    require(in, "Clients");
    ServiceUse use{read_list(in, "Clients", read_connected_unit),
                   read_list(in, "Sinks", read_following_sink),
                   in.text("Why"),
                   in.text("Unseen")};
    for (auto& row : read_list(in, "Subscribers", read_subscriber))
        use.others.push_back(std::move(row));
    for (auto& row : read_list(in, "Lookups", read_last_lookup))
        use.others.push_back(std::move(row));
    return use;
}

void print_service_use(const Console& console, const std::string& service, ServiceUse use) {
    if (!use.connections.empty()) {
        use.connections.insert(use.connections.begin(), {"NODE", "UNIT", "USER", "CONNECTIONS"});
        console.out << format_table(std::move(use.connections));
    } else if (use.why.empty()) {
        console.out << "No program has an open connection to " << printable(service) << " now.\n";
    }
    if (!use.others.empty()) {
        use.others.insert(use.others.begin(), {"NODE", "ASKS BY", "LAST"});
        console.out << "\n" << format_table(std::move(use.others));
    } else if (use.why.empty() && !use.unseen.empty()) {
        console.out << "No sink follows it, and no host remembers a lookup by DNS or HTTP.\n";
    }
    if (!use.unseen.empty()) console.out << "\n" << printable(use.unseen) << "\n";
}

}  // namespace

int print_clients(const Console& console,
                  const std::string& http_addr,
                  const std::string& service,
                  bool as_json) {
    const auto reply =
        ApiClient(http_addr).get("/v1/roster/clients/" + coord::percent_encode(service));
    const auto read = read_object(reply, read_service_use);
    if (const auto* failure = std::get_if<ApiFailure>(&read))
        return complain(console, "services", *failure);
    warn_if_partial(console, "services", reply);
    const auto& use = std::get<ServiceUse>(read);
    if (as_json)
        print_json(console, reply);
    else
        print_service_use(console, service, use);
    return use.why.empty() ? exit_ok : complain(console, "services", {exit_failed, use.why});
}

}  // namespace agent::cli
