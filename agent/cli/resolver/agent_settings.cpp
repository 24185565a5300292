#include "agent/cli/resolver/agent_settings.hpp"

#include "agent/base/config/table_reader.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/reply.hpp"

#include <boost/asio/ip/udp.hpp>

#include <algorithm>
#include <ranges>
#include <sstream>
#include <sys/stat.h>

namespace agent::cli {
namespace {

// A text that is not valid is reported when the configuration is read.
toml::table parse_settings(std::string_view text) {
    try {
        return toml::parse(text);
    } catch (const toml::parse_error&) {
        return {};
    }
}

std::size_t offset_of(std::string_view text, toml::source_position position) {
    std::size_t line_at = 0;
    for (auto line = position.line; line > 1; --line) line_at = text.find('\n', line_at) + 1;
    return line_at + position.column - 1;
}

// The items of `present` come first.
std::vector<std::string> merge_items(const toml::array* present,
                                     const std::vector<std::string>& wanted) {
    std::vector<std::string> items;
    const auto add = [&](const std::string& item) {
        if (std::ranges::count(items, item) == 0) items.push_back(item);
    };
    if (present != nullptr) {
        for (const auto& item : *present) add(item.value_or(std::string()));
    }
    std::ranges::for_each(wanted, add);
    return items;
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

// The node of the agent that runs now. --domain or an edited file may name another.
std::string running_node_name(const ResolverSetup& setup) {
    const auto name =
        read_object(own_agent(setup.options).get("/v1/agent/self"), [](const JsonReader& self) {
            const auto text = [&](const char* part, const char* key) -> std::string {
                return read_inner(self, part, [&](const JsonReader& in) { return in.text(key); });
            };
            return text("Config", "NodeName") + ".node." + text("DebugConfig", "DNSDomain");
        });
    const auto* found = std::get_if<std::string>(&name);
    return found != nullptr ? *found : node_name(setup.config);
}

// An agent that cannot listen would not come back from its restart.
coord::Fallible check_listener(const ResolverSetup& setup, const std::string& listen) {
    if (!may_use_port_53(setup.config))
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
    if (!ask_agent(place, running_node_name(setup)).addresses.empty()) return {};
    return coord::failure("the agent must listen on " + listen +
                          ", but another program listens there: stop that program, or add port 53 "
                          "of another address to dns.listen");
}

}  // namespace

// Users edit this file, too, so only the values of `settings` change.
std::string format_settings(const AgentSettings& settings, std::string_view present) {
    const auto head = std::string(file_mark) + "# These keys replace those of roster.toml.\n";
    auto text = present.find(file_mark) != std::string_view::npos ? std::string(present) : head;
    const auto keys_at =
        text.starts_with(head) ? head.size() : text.find(file_mark) + file_mark.size();
    for (const auto& [key, list] : std::views::reverse(settings)) {
        const auto table = parse_settings(text);
        if (const auto* value = table.at_path(key).node()) {
            const auto begin = offset_of(text, value->source().begin);
            const auto items = merge_items(key == servers_key ? nullptr : value->as_array(), list);
            text.replace(
                begin, offset_of(text, value->source().end) - begin, format_setting(key, items));
        } else {
            text.insert(keys_at,
                        key + " = " + format_setting(key, merge_items(nullptr, list)) + "\n");
        }
    }
    if (const auto servers = settings.find(servers_key); servers != settings.end()) {
        if (!text.ends_with('\n')) text += '\n';
        if (const auto at = text.find(servers_mark); at != std::string::npos)
            text.erase(at, text.find('\n', at) + 1 - at);
        text += mark_servers(servers->second);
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
            if (auto checked = check_listener(setup, listen->second.back()); checked.failed())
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
    lacking.erase(timeout_key);  // A later file may choose the default.
    const bool still_filters = lacking.erase(rebind_key) > 0;  // A later file may turn it on again.
    if (setup.config.dns.forward.enabled && settings.contains(rebind_key) && !still_filters)
        setup.console.out << "note: the agent no longer removes private addresses from forwarded "
                             "answers, for any client: see "
                          << rebind_key << "\n";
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
