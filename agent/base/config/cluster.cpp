#include "agent/base/config/cluster.hpp"

#include "agent/base/config/config.hpp"
#include "agent/base/config/table_reader.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/base/net/written_host.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace agent::config {
namespace {

// Other servers compare the list as text.
std::string as_listed(const std::string& server) {
    auto host = fold_case(net::read_host(server).host);
    if (host.ends_with('.')) host.pop_back();
    return host;
}

void read_named_servers(TableReader& in, std::vector<std::string>& servers) {
    constexpr std::size_t servers_max = 15;
    const auto is_server = [](const std::string& text) {
        const auto written = net::read_host(text);
        return written.fault.empty() && written.port == 0 && net::is_host(written.host);
    };
    in.take_list(
        "servers", servers, text_that("a server's name or IP address, without a port", is_server));
    std::ranges::transform(servers, servers.begin(), as_listed);
    std::ranges::sort(servers);
    if (const auto twice = std::ranges::adjacent_find(servers); twice != servers.end())
        in.report("\"servers\" lists " + *twice + " twice", "servers");
    if (servers.size() > servers_max)
        in.report("\"servers\" can have at most 15 entries", "servers");
}

void take_join_file(TableReader& in,
                    std::string_view key,
                    const CoordConfig& coord,
                    std::filesystem::path& file) {
    std::string path;
    in.take(key, path, path_of_secret());
    file = path;
    const bool has_core =
        !coord.connect.empty() || !coord.peer_listen.empty() || !coord.tls.listen.empty();
    if (has_core && !path.empty())
        in.report("\"" + std::string(key) + "\" cannot be used with coord.connect, " +
                      "coord.peer_listen or [coord.tls], which name another cluster",
                  key);
}

// Hosts that are not servers may have the same file, and then ignore these keys.
void read_servers_settings(TableReader& in, Config& config) {
    auto& cluster = config.cluster;
    constexpr std::int64_t voters_max = 7;
    in.take("voters", cluster.voters, integer<std::size_t>(1, voters_max));
    if (cluster.voters > 0 && cluster.voters % 2 == 0)
        in.report(R"("voters" must be odd: 3 survive the loss of one, and 5 of two)", "voters");
    in.take("replace_after",
            cluster.replace_after,
            duration(std::chrono::seconds(5), std::chrono::days(30)));
    if (in.has("replace_after") && !in.has("voters"))
        in.report(R"("replace_after" needs "voters")", "replace_after");
    in.take_list("tokens", cluster.tokens, text_that(token_name_rule, is_token_name));
    if (!config.coord.connect.empty() || !config.coord.peer_listen.empty()) {
        for (const auto* key : {"voters", "tokens"})
            if (in.has(key))
                in.report('"' + std::string(key) +
                              "\" is not available with coord.connect or coord.peer_listen",
                          key);
    }
    if (!cluster.tokens.empty() && !cluster.joins_at_start())
        in.report(R"("tokens" needs "secret_file", from which the tokens are made)", "tokens");
}

}  // namespace

bool is_token_name(std::string_view name) {
    constexpr std::size_t bytes_max = 32;
    constexpr std::size_t digits_max = 9;
    const auto family = name.substr(0, name.find('.'));
    const auto number = name.substr(std::min(family.size() + 1, name.size()));
    const bool is_numbered = !number.empty() && number.size() <= digits_max &&
                             number.find_first_not_of("0123456789") == std::string_view::npos;
    return !family.empty() && family.size() <= bytes_max &&
           family.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") ==
               std::string_view::npos &&
           (family == name || is_numbered);
}

void read_cluster(TableReader& in, Config& config) {
    auto& cluster = config.cluster;
    read_named_servers(in, cluster.servers);
    take_join_file(in, "secret_file", config.coord, cluster.secret_file);
    take_join_file(in, "token_file", config.coord, cluster.token_file);
    in.take("sidecar", cluster.sidecar, boolean());
    read_servers_settings(in, config);
    if (!cluster.secret_file.empty() && !in.has("servers"))
        in.report(R"("secret_file" needs "servers": the names of all servers)", "secret_file");
    if (!cluster.secret_file.empty() && cluster.sidecar)
        in.report(R"(a sidecar is not a server: give it "token_file" instead of "secret_file")",
                  "sidecar");
    in.finish();
}

std::string find_own_server(const std::vector<std::string>& servers,
                            std::string_view node,
                            const net::OwnAddresses& own) {
    const auto named = fold_case(node) + ".";
    std::string by_address;
    std::vector<std::string> by_name;
    for (const auto& server : servers) {
        const auto listed = fold_case(server) + ".";
        const bool has_name = listed.starts_with(named) || named.starts_with(listed);
        if (net::find_address(own, server) != nullptr) by_address = server;
        if (has_name && !net::is_ip_address(server)) by_name.push_back(server);
    }
    return by_address.empty() && by_name.size() == 1 ? by_name.front() : by_address;
}

}  // namespace agent::config
