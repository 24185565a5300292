#include "agent/discovery/sinks/haproxy.hpp"

#include "agent/base/config/settings/sinks.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/sinks/haproxy_inherited.hpp"
#include "coord/base/encoding.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <functional>
#include <utility>

namespace agent::sinks {
namespace {

// Bits of srv_admin_state: forced, inherited, or because a name did not resolve.
constexpr unsigned in_maintenance = 0x23;
constexpr unsigned forced_maintenance = 0x01;
constexpr unsigned in_drain = 0x08;
constexpr std::string_view backup_suffix = ".backup";  // of a server's name
// Without these, HAProxy 2.6 opens a new connection for each request to a server added at run time.
// Each delay closes half of the idle connections; with any left, a server cannot be deleted.
constexpr std::string_view pool_keywords = "pool-purge-delay 1s pool-max-conn -1";
// If a server refuses a request, another one gets it at once. If only backup servers are left, all
// of them are used, not just the first. Later lines can change this.
constexpr std::array<std::string_view, 2> backend_defaults{"option redispatch 1",
                                                           "option allbackups"};
// Bits of srv_agent_state.
constexpr unsigned is_configured = 0x02;
constexpr unsigned is_enabled = 0x04;
constexpr std::size_t instances_per_change_min = 50;

bool is_name_character(char c) { return c != '~' && coord::is_unreserved(c); }

std::string describe_server(const HaproxyServer& server, const std::string& keywords) {
    return server.address + " weight " + std::to_string(server.weight) +
           (server.backup ? " backup " : " ") + std::string(pool_keywords) +
           (keywords.empty() ? "" : " ") + keywords;
}

// The file sets a variable of this name, which `show env` prints. Its value is a hash of the
// settings that HAProxy takes only from the file.
std::string marker_name(const config::SinkConfig& config) { return "ROSTER_SINK_" + config.name; }

std::string marker_value(const config::SinkConfig& config) {
    std::string lines(pool_keywords);
    for (const auto line : backend_defaults) lines.append("\n").append(line);
    for (const auto& line : config.backend) lines += "\n" + line;
    return std::to_string(std::hash<std::string>()(lines + "\n" + config.server));
}

// Words between commas may be empty.
std::vector<std::string_view> split(std::string_view line, char separator) {
    std::vector<std::string_view> words;
    while (!line.empty()) {
        const auto end = std::min(line.find(separator), line.size());
        if (end > 0 || separator == ',') words.push_back(line.substr(0, end));
        line.remove_prefix(std::min(end + 1, line.size()));
    }
    return words;
}

std::string_view take_line(std::string_view& text) {
    const auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    return line;
}

// A row of a table with a header. The order of the columns differs between versions.
class HaproxyRow {
public:
    HaproxyRow(const std::vector<std::string_view>& header,
               std::string_view line,
               char separator = ' ')
        : header_(header), words_(split(line, separator)) {}

    [[nodiscard]] std::string text(std::string_view column) const {
        const auto found = std::find(header_.begin(), header_.end(), column);
        const auto place = static_cast<std::size_t>(found - header_.begin());
        const bool is_there = found != header_.end() && place < words_.size();
        return is_there ? std::string(words_[place]) : std::string();
    }
    [[nodiscard]] unsigned number(std::string_view column) const {
        unsigned value = 0;
        const auto written = text(column);
        std::from_chars(written.data(), written.data() + written.size(), value);
        return value;
    }

private:
    const std::vector<std::string_view>& header_;
    std::vector<std::string_view> words_;
};

// A row of `show backend`, `show servers state` or `show servers conn`.
void take_row(const HaproxyRow& row, HaproxyBackends& backends) {
    if (const auto backend = row.text("name"); !backend.empty()) backends[backend];
    if (const auto name = row.text("srv_name"); !name.empty()) {
        auto& server = backends[row.text("be_name")][name];
        const net::HostPort endpoint{row.text("srv_addr"),
                                     static_cast<std::uint16_t>(row.number("srv_port"))};
        server.address = net::format(endpoint);
        server.weight = row.number("srv_uweight");
        server.admin_state = row.number("srv_admin_state");
        server.id = row.text("be_id") + " 4 " + row.text("srv_id");
        server.has_agent = (row.number("srv_agent_state") & is_configured) != 0;
        server.obeys_agent = (row.number("srv_agent_state") & is_enabled) != 0;
    }
    const auto path = row.text("bkname/svname");
    const auto slash = path.find('/');
    if (slash != std::string::npos)
        backends[path.substr(0, slash)][path.substr(slash + 1)].sessions = row.number("used_cur");
}

void change_server(const std::string& path,
                   const HaproxyServer& wanted,
                   const HaproxyServer& now,
                   std::vector<std::string>& commands) {
    const auto colon = wanted.address.rfind(':');
    if (now.address != wanted.address)
        commands.push_back("set server " + path + " addr " + wanted.address.substr(0, colon) +
                           " port " + wanted.address.substr(colon + 1));
    const bool drains = wanted.weight == 0;
    if (drains && now.obeys_agent) commands.push_back("disable agent " + path);
    if (now.weight != wanted.weight && (drains || !now.obeys_agent))
        commands.push_back("set server " + path + " weight " + std::to_string(wanted.weight));
}

void add_commands(const std::string& path,
                  const HaproxyServer& wanted,
                  const HaproxyServers& found,
                  const std::string& keywords,
                  std::vector<std::string>& commands) {
    const auto known = found.find(path.substr(path.rfind('/') + 1));
    const bool is_new = known == found.end();
    const auto now =
        is_new ? HaproxyServer{.has_agent = has_keyword(keywords, "agent-check")} : known->second;
    if (is_new)
        commands.push_back("add server " + path + " " + describe_server(wanted, keywords));
    else
        change_server(path, wanted, now, commands);
    const bool is_off = (now.admin_state & (in_maintenance | in_drain)) != 0;
    if (is_new || (is_off && !now.obeys_agent)) {
        if (has_keyword(keywords, "check")) commands.push_back("enable health " + path);
        commands.push_back("set server " + path + " state ready");
    }
    if (now.has_agent && !now.obeys_agent && wanted.weight > 0)
        commands.push_back("enable agent " + path);
}

std::string server_name(std::string_view id, std::string_view node) {
    return haproxy_name(id) + "." + haproxy_name(node);
}

// A backup instance that drains may have sessions under both of its names.
bool is_busy(const HaproxyServers& found, const InstanceKey& instance) {
    const auto name = server_name(instance.id, instance.node);
    const auto has_sessions = [&](const std::string& server) {
        const auto one = found.find(server);
        return one != found.end() && one->second.sessions > 0;
    };
    return has_sessions(name) || has_sessions(name + std::string(backup_suffix));
}

using NodeAndId = std::pair<std::string_view, std::string_view>;

NodeAndId node_and_id(const DesiredInstance& instance) { return {instance.node, instance.id}; }

std::set<NodeAndId> find_different(const DesiredService& before, const DesiredService& after) {
    std::set<NodeAndId> different;
    auto was = before.instances.begin();
    for (const auto& is : after.instances) {
        for (; was != before.instances.end() && node_and_id(*was) < node_and_id(is); ++was)
            different.insert(node_and_id(*was));
        if (was != before.instances.end() && *was == is)
            ++was;
        else
            different.insert(node_and_id(is));
    }
    for (; was != before.instances.end(); ++was) different.insert(node_and_id(*was));
    return different;
}

HaproxyServers servers_among(const DesiredService& service, const std::set<NodeAndId>& chosen) {
    DesiredService part;
    for (const auto& instance : service.instances)
        if (chosen.contains(node_and_id(instance))) part.instances.push_back(instance);
    return haproxy_servers(part, {});
}

bool has_scaled_weights(const DesiredService& service) {
    return std::ranges::any_of(service.instances,
                               [](const auto& one) { return one.weight > haproxy_weight_max; });
}

}  // namespace

std::string haproxy_name(std::string_view text) {
    auto name = coord::percent_encode(text, is_name_character);
    std::replace(name.begin(), name.end(), '%', ':');
    return name;
}

HaproxyServers haproxy_servers(const DesiredService& service, std::string_view keywords) {
    unsigned heaviest = has_keyword(keywords, "agent-check") ? 1 : haproxy_weight_max;
    for (const auto& instance : service.instances)
        heaviest = std::max<unsigned>(heaviest, instance.weight);
    HaproxyServers servers;
    for (const auto& instance : service.instances) {
        const auto name = server_name(instance.id, instance.node) +
                          std::string(instance.backup ? backup_suffix : "");
        const auto weight = std::max(1U, unsigned{instance.weight} * haproxy_weight_max / heaviest);
        servers.emplace(
            name,
            HaproxyServer{.address = net::format(net::HostPort{instance.address, instance.port}),
                          .weight = instance.draining ? 0 : weight,
                          .backup = instance.backup});
    }
    return servers;
}

std::string haproxy_file(const DesiredSet& set, const config::SinkConfig& config) {
    std::string text = "# Written by Roster: changes by hand are lost.\nglobal\n    setenv " +
                       marker_name(config) + " " + marker_value(config) + "\n";
    const auto keywords = dynamic_keywords({}, config);
    for (const auto& service : set) {
        text += "\nbackend " + haproxy_name(service->name) + "\n";
        for (const auto line : backend_defaults) text.append("    ").append(line).append("\n");
        for (const auto& line : config.backend) text += "    " + line + "\n";
        for (const auto& [name, server] : haproxy_servers(*service, keywords))
            text += "    server " + name + " " + describe_server(server, config.server) + "\n";
    }
    return text;
}

std::vector<std::string> haproxy_questions(const DesiredSet& set,
                                           const config::SinkConfig& config) {
    std::vector<std::string> questions{"show info",
                                       "show env HAPROXY_CFGFILES",
                                       "show env " + marker_name(config),
                                       "show backend"};
    for (const auto& service : set) {
        questions.push_back("show servers state " + haproxy_name(service->name));
        questions.push_back("show servers conn " + haproxy_name(service->name));
    }
    return questions;
}

HaproxyBackends parse_haproxy(std::string_view replies) {
    HaproxyBackends backends;
    std::vector<std::string_view> header;
    while (!replies.empty()) {
        const auto line = take_line(replies);
        if (line.starts_with("# ")) {
            header = split(line.substr(2), ' ');
        } else if (line.empty()) {
            header.clear();
        } else {
            take_row({header, line}, backends);
        }
    }
    return backends;
}

HaproxyProcess parse_haproxy_process(std::string_view replies, const config::SinkConfig& config) {
    constexpr std::string_view id = "Pid: ";
    constexpr std::string_view files = "HAPROXY_CFGFILES=";
    const auto marker = marker_name(config) + "=" + marker_value(config);
    HaproxyProcess process;
    while (!replies.empty()) {
        const auto line = take_line(replies);
        if (line.starts_with(id))
            std::from_chars(line.data() + id.size(), line.data() + line.size(), process.id);
        if (line.starts_with(files))
            for (const auto file : split(line.substr(files.size()), ';'))
                process.files.emplace_back(file);
        process.has_lines = process.has_lines || line == marker;
    }
    return process;
}

HaproxyDifference compare_haproxy(const DesiredSet& wanted,
                                  const HaproxyBackends& found,
                                  const std::string& keywords) {
    HaproxyDifference all;
    for (const auto& service : wanted) {
        const auto backend = haproxy_name(service->name);
        const auto now = found.find(backend);
        if (now == found.end()) {
            all.missing.push_back(backend);
            continue;
        }
        const auto servers = haproxy_servers(*service, keywords);
        const auto before = all.commands.size() + all.leaving.size();
        for (const auto& [name, server] : servers)
            add_commands(backend + "/" + name, server, now->second, keywords, all.commands);
        auto& retired = all.retired[backend];
        for (const auto& [name, server] : now->second) {
            const auto path = backend + "/" + name;
            const auto kept = servers.find(name);
            const bool is_gone = kept == servers.end();
            const bool is_off = (server.admin_state & in_maintenance) != 0;
            if (is_gone && server.obeys_agent) all.commands.push_back("disable agent " + path);
            if (is_gone && !is_off) all.commands.push_back("set server " + path + " state maint");
            if (server.sessions > 0 && (is_gone || kept->second.weight == 0))
                all.leaving[path] = server.sessions;
            else if (is_gone && is_off)
                retired.emplace(name, server);
        }
        for (const auto& instance : service->drained)
            if (is_busy(now->second, instance))
                all.busy.insert(instance_name(instance.id, instance.node));
        if (all.commands.size() + all.leaving.size() == before) all.settled.push_back(service);
    }
    return all;
}

std::optional<HaproxyChanges> advance(SettledBackend& backend,
                                      std::shared_ptr<const DesiredService> wanted,
                                      const std::string& keywords) {
    const auto& before = *backend.service;
    if (has_keyword(keywords, "agent-check") || has_scaled_weights(before) ||
        has_scaled_weights(*wanted))
        return std::nullopt;
    auto drained = before.drained.begin();
    for (const auto& instance : wanted->drained) {
        drained = std::find(drained, before.drained.end(), instance);
        if (drained == before.drained.end()) return std::nullopt;
    }
    const auto different = find_different(before, *wanted);
    if (std::max<std::size_t>(different.size(), 1) * instances_per_change_min >
        wanted->instances.size())
        return std::nullopt;

    const auto prefix = haproxy_name(wanted->name) + "/";
    auto found = servers_among(before, different);
    HaproxyChanges changes;
    for (const auto& [name, server] : servers_among(*wanted, different)) {
        found.insert(backend.retired.extract(name));
        add_commands(prefix + name, server, found, keywords, changes.commands);
        if (server.weight == 0) changes.leaving.push_back(prefix + name);
        found.erase(name);
    }
    for (auto& [name, server] : found) {
        changes.leaving.push_back(prefix + name);
        changes.commands.push_back("set server " + changes.leaving.back() + " state maint");
        server.admin_state = forced_maintenance;
    }
    backend.retired.merge(found);
    backend.service = std::move(wanted);
    return changes;
}

bool are_accepted(std::string_view replies) {
    constexpr std::array<std::string_view, 3> successes{
        "New server registered.", "IP changed from ", "no need to change the addr"};
    while (!replies.empty()) {
        const auto line = take_line(replies);
        const auto begins_line = [line](auto words) { return line.starts_with(words); };
        if (!line.empty() && std::ranges::none_of(successes, begins_line)) return false;
    }
    return true;
}

bool are_idle(std::string_view replies, const std::vector<std::string>& paths) {
    const auto find_line = [replies](const std::string& first_word) {
        const auto found = replies.find("\n" + first_word + " ");
        auto rest = found == std::string_view::npos ? "" : replies.substr(found + 1);
        return take_line(rest);
    };
    const auto header_line = find_line("# bkname/svname");
    if (header_line.empty()) return paths.empty();
    const auto header = split(header_line.substr(2), ' ');
    return std::ranges::all_of(paths, [&](const auto& path) {
        return HaproxyRow(header, find_line(path)).text("used_cur") == "0";
    });
}

bool has_been_unused(std::string_view reply,
                     const HaproxyPlace& place,
                     std::chrono::seconds quiet) {
    const auto header_line = take_line(reply);
    if (!header_line.starts_with("# ")) return false;
    const auto header = split(header_line.substr(2), ',');
    const HaproxyRow row(header, take_line(reply), ',');
    if (row.text("pxname") != place.backend || row.text("svname") != place.server) return false;
    const auto last = row.text("lastsess");  // seconds since the last attempt; -1: never
    return row.text("scur") == "0" && row.text("qcur") == "0" && !last.empty() &&
           (last == "-1" || std::chrono::seconds(row.number("lastsess")) >= quiet);
}

}  // namespace agent::sinks
