// Tested by: tests/system/named_servers_test.py
#include "agent/cluster/authority/former_core.hpp"

#include "agent/base/model/imported_node.hpp"
#include "agent/base/model/record_json.hpp"
#include "agent/base/model/service.hpp"
#include "coord/base/async.hpp"
#include "coord/base/file.hpp"
#include "coord/base/log.hpp"
#include "coord/client/client.hpp"
#include "coord/server/server.hpp"
#include "coord/server/server_options.hpp"

#include <boost/asio/io_context.hpp>
#include <fmt/format.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::authority {
namespace {

constexpr const char* core_is_silent = "the core does not answer, so its data cannot be checked";

std::string examine_core(const std::filesystem::path& data_dir) {
    const auto give_up = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    boost::asio::io_context io;
    coord::ServerOptions options;
    options.listen.clear();
    options.data_dir = data_dir / "coord";
    options.has_feeds = false;
    coord::Server server(io, std::move(options));
    server.start();
    coord::ClientOptions to_server;
    to_server.connect = "127.0.0.1:2181";  // stands for the dialled server
    to_server.dial = [&server] { return server.dial(); };
    coord::Client client(io, std::move(to_server));
    client.start();
    while (client.state() != coord::SessionState::connected && io.run_one_until(give_up) > 0) {
    }
    std::optional<std::string> loss;
    coord::spawn(io, "examine core", [&]() -> coord::Task<void> {
        loss = co_await find_loss(client, data_dir);
    });
    while (!loss && io.run_one_until(give_up) > 0) {
    }
    client.abandon();
    return loss.value_or(core_is_silent);
}

}  // namespace

// After a rename, the host's old entry remains until its old session ends. Imported nodes do not
// count, because their source still has them.
coord::Task<OtherNodes> find_other_nodes(coord::Client& client,
                                         std::filesystem::path data_dir,
                                         std::vector<std::string> names) {
    std::string own;
    std::ifstream(data_dir / "node-id") >> own;
    OtherNodes others;
    for (const auto& name : names) {
        const auto found = co_await client.get_data(std::string(nodes_root) + "/" + name);
        if (!found) continue;
        const auto record = decode_node(found->data).value;
        if (record && (record->id == own || (record->external && is_imported(*record)))) continue;
        (record && record->external ? others.has_machines : others.has_hosts) = true;
        if (others.has_hosts) break;
    }
    co_return others;
}

coord::Task<std::string> find_loss(coord::Client& client, std::filesystem::path data_dir) {
    std::vector<std::vector<std::string>> found;
    for (const auto root : {nodes_root, kv_root, std::string_view("/roster/dns")}) {
        const auto children = co_await client.get_children(std::string(root));
        if (!children && children.error() != coord::Errc::no_node) co_return core_is_silent;
        found.push_back(children ? children->names : std::vector<std::string>());
    }
    const auto others = co_await find_other_nodes(client, data_dir, found[0]);
    if (others.has_hosts) co_return has_other_hosts;
    if (others.has_machines) co_return "this host has registered machines without an agent";
    if (!found[1].empty())
        co_return fmt::format("this host has {} keys in its key-value store", found[1].size());
    if (!found[2].empty())
        co_return fmt::format("this host has {} names made by DNS UPDATE", found[2].size());
    co_return std::string();
}

bool keeps_core(const std::filesystem::path& data_dir) {
    const auto core = data_dir / "coord";
    if (!std::filesystem::exists(core)) return false;
    if (!examine_core(data_dir).empty()) return true;
    const auto old = data_dir / "coord.replaced";
    std::filesystem::remove_all(old);
    coord::rename_durably(core, old);
    coord::logger("agent.authority").info("the former core is set aside to={}", old.string());
    return false;
}

}  // namespace agent::authority
