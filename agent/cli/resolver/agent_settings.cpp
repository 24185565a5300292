#include "agent/cli/resolver/agent_settings.hpp"

#include "agent/cli/api_client.hpp"
#include "agent/cli/table.hpp"

#include <boost/asio/ip/udp.hpp>

#include <algorithm>
#include <sstream>
#include <sys/stat.h>

namespace agent::cli {
namespace {

// Reads the lines that format_settings() writes.
AgentSettings read_own_settings(std::string_view text) {
    AgentSettings settings;
    std::istringstream lines{std::string(text)};
    for (std::string line; std::getline(lines, line);) {
        if (!line.starts_with("dns.")) continue;
        auto& list = settings[line.substr(0, line.find_first_of(" ="))];
        std::istringstream parts(line);
        for (std::string between, item;
             std::getline(parts, between, '"') && std::getline(parts, item, '"');)
            list.push_back(item);
    }
    return settings;
}

HostFile plan_settings(const ResolverOptions& options, const AgentSettings& settings) {
    const auto path = dns_settings_file(options);
    return {path, format_settings(settings, read_file(below(options, path)))};
}

// The packaged unit gives the agent the right to use port 53.
bool may_use_port_53(const config::Config& config) {
    struct ::stat data {};
    if (::stat(config.data_dir.c_str(), &data) != 0 || data.st_uid == 0) return true;
    int first_free = 1024;
    std::istringstream(read_file("/proc/sys/net/ipv4/ip_unprivileged_port_start")) >> first_free;
    const auto has_it = [](const std::string& listen) { return listen.ends_with(":53"); };
    return first_free <= 53 || std::ranges::any_of(config.dns.listen, has_it) ||
           (has_systemd() &&
            run_to_end({"systemctl", "is-active", "roster.service"}).error.empty());
}

// An agent that cannot listen would not come back from its restart.
coord::Fallible check_listener(const config::Config& config, const std::string& listen) {
    if (!may_use_port_53(config))
        return coord::failure("the agent must listen on " + listen +
                              ", but does not run as root: give it CAP_NET_BIND_SERVICE, and add "
                              "that address to dns.listen");
    const auto place = net::parse_host_port(listen).value();
    boost::asio::io_context io;
    boost::asio::ip::udp::socket probe(io, boost::asio::ip::udp::v4());
    boost::system::error_code error;
    probe.bind({boost::asio::ip::make_address(place.host), place.port}, error);
    if (error != boost::asio::error::address_in_use) return {};
    // The agent keeps its listeners from a `remove` until its restart.
    if (!ask_agent(place, node_name(config)).addresses.empty()) return {};
    return coord::failure(
        "the agent must listen on " + listen +
        ", but another program does: stop it, or add port 53 of another address to dns.listen");
}

}  // namespace

std::string format_settings(AgentSettings settings, std::string_view present) {
    for (const auto& [key, list] : read_own_settings(present)) {
        settings[key].insert(settings[key].begin(), list.begin(), list.end());
    }
    std::string text = std::string(file_mark) + "# These keys replace those of roster.toml.\n";
    for (const auto& [key, list] : settings) {
        std::vector<std::string> items;
        for (const auto& item : list) {
            auto quoted = "\"" + item + "\"";
            if (std::ranges::count(items, quoted) == 0) items.push_back(std::move(quoted));
        }
        text += key + " = " + (items.empty() ? "true" : "[" + join(items) + "]") + "\n";
    }
    return text;
}

void print_settings(const ResolverSetup& setup, const AgentSettings& settings) {
    if (settings.empty()) return;
    ResolverPlan plan;
    plan.files = {plan_settings(setup.options, settings)};
    plan.notes = {"the agent restarts"};
    print_plan(setup.console, plan);
}

coord::Fallible configure_agent(ResolverSetup& setup, const FindLacking& find_lacking) {
    const auto& options = setup.options;
    const auto settings = find_lacking(setup.config);
    if (settings.empty()) return {};
    if (is_live(options)) {
        if (auto checked = check_agent(options); checked.failed()) return checked;
        if (const auto listen = settings.find("dns.listen"); listen != settings.end()) {
            if (auto checked = check_listener(setup.config, listen->second.back());
                checked.failed())
                return checked;
        }
    }
    ResolverPlan plan;
    plan.files = {plan_settings(options, settings)};
    write_files(setup, plan);
    if (!is_live(options)) return {};
    const auto config = read_config(setup.console, options);
    if (!config) return coord::failure("the configuration is not valid");
    auto lacking = find_lacking(*config);
    lacking.erase(rebind_key);  // A later file may turn the filter on again.
    if (!lacking.empty())
        return coord::failure(
            "a flag, a variable or a file after " + dns_settings_file(options).string() + " sets " +
            lacking.begin()->first + ": move that setting into " + config_file(options).string());
    setup.has_restarted_agent = true;
    if (auto restarted = restart_agent(options, true); restarted.failed()) return restarted;
    const auto agent = agent_dns(*config);
    if (!agent.value) return coord::failure(agent.error);
    // It may still read its catalog. The proof that follows says what else is wrong.
    repeat_until(std::chrono::seconds(20), [&] {
        const auto own = ask_agent(agent.value->server, node_name(*config));
        return own.is_silent || !own.addresses.empty();
    });
    return {};
}

coord::Fallible check_agent(const ResolverOptions& options) {
    if (!std::filesystem::exists(config_file(options)))
        return coord::failure("there is no " + config_file(options).string() +
                              ": create it, even empty, and start the agent with it");
    const auto self = own_agent(options).get("/v1/agent/self");
    const auto* failure = std::get_if<ApiFailure>(&self);
    return failure == nullptr ? coord::Fallible() : coord::failure(failure->message);
}

}  // namespace agent::cli
