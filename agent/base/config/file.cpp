#include "agent/base/config/file.hpp"

#include "agent/base/config/cluster.hpp"
#include "agent/base/config/consul_services.hpp"
#include "agent/base/config/coord.hpp"
#include "agent/base/config/dns.hpp"
#include "agent/base/config/hcl_text.hpp"
#include "agent/base/config/json_text.hpp"
#include "agent/base/config/module_sections.hpp"
#include "agent/base/config/services.hpp"
#include "agent/base/config/sinks.hpp"
#include "agent/base/config/table_reader.hpp"
#include "agent/base/config/written_table.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/url.hpp"
#include "agent/base/net/written_host.hpp"
#include "coord/base/encoding.hpp"
#include "coord/proto/path.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <unistd.h>
#include <utility>

namespace agent::config {
namespace {

using std::chrono::milliseconds;
using Errors = std::vector<ConfigError>;

bool is_name_pattern(std::string_view text) {
    if (text == "*") return true;
    if (text.starts_with("*.")) text.remove_prefix(2);
    return net::is_domain(text);
}

void read_http_tls(TableReader& in, HttpConfig& http) {
    in.take_list("tls_listen",
                 http.tls_listen,
                 text_that("an address such as \"10.0.0.1:8501\"", net::is_listen_address));
    auto certificate = http.tls_certificate.string();
    auto key = http.tls_key.string();
    in.take("tls_certificate", certificate, path_of_secret());
    in.take("tls_key", key, path_of_secret());
    http.tls_certificate = certificate;
    http.tls_key = key;
    if (!http.tls_listen.empty() && (certificate.empty() || key.empty()))
        in.report("HTTPS needs \"tls_certificate\" and \"tls_key\"", "tls_listen");
}

void read_http(TableReader& in, Config& config) {
    auto& http = config.http;
    in.take_list(
        "listen",
        http.listen,
        text_that("an address such as \"127.0.0.1:8500\" or \"unix:/run/roster/http.sock\"",
                  net::is_listen_address_or_unix));
    in.take("connections_max", http.connections_max, integer<std::size_t>(1, 1'000'000));
    in.take("body_bytes_max", http.body_bytes_max, integer<std::size_t>(1024, 1 << 28));
    in.take("clients_bytes_max",
            http.clients_bytes_max,
            integer<std::size_t>(1 << 24, std::int64_t{1} << 40));
    in.take("service_metrics_max", http.service_metrics_max, integer<std::size_t>(0, 10'000));
    in.take_map("response_headers", http.response_headers, text());
    in.take_list("names",
                 http.names,
                 text_that("a name such as \"roster.example\", \"*.corp.example\" or \"*\"",
                           is_name_pattern));
    in.take("page", http.page, boolean());
    if (const auto page = check_module_of("http.page");
        page.failed() && in.has("page") && http.page)
        in.report(page.why(), "page");
    read_http_tls(in, http);
    read_allowed_networks(in, config.grants);
    in.finish();
}

Kind<milliseconds> silence() {
    return {R"("0s", or a duration from "2s" to "1m")", [](const toml::node& node) {
                const auto read = duration(milliseconds(0), std::chrono::minutes(1)).convert(node);
                const bool is_short =
                    read > milliseconds(0) && read < GuardConfig::silent_after_min;
                return is_short ? std::nullopt : read;
            }};
}

void read_guard(TableReader& in, GuardConfig& guard) {
    in.take("share_percent", guard.share_percent, integer<unsigned>(1, 100));
    in.take("floor", guard.floor_percent, integer<unsigned>(0, 100));
    in.take("hold_max", guard.hold_max, duration(milliseconds(0), std::chrono::hours(24)));
    in.take("silent_after", guard.silent_after, silence());
    in.finish();
}

Kind<Follow> what_to_follow() {
    return {R"("all" or "asked")", [](const toml::node& node) -> std::optional<Follow> {
                const auto word = node.value_exact<std::string>();
                if (word == "all") return Follow::all;
                return word == "asked" ? std::optional(Follow::asked) : std::nullopt;
            }};
}

bool is_agent_url(const std::string& text) {
    const auto url = net::parse_url(text);
    return url && url->scheme != net::Url::Scheme::unix_socket && url->credentials.empty() &&
           url->target == "/";
}

bool is_service_pattern(const std::string& text) {
    return !text.empty() && text.find('*') >= text.size() - 1;
}

void read_catalog(TableReader& in, Config& config) {
    auto& catalog = config.catalog;
    in.take("follow", catalog.follow, what_to_follow());
    in.take_list("always",
                 catalog.always,
                 text_that(R"(a service's name, "prefix*" or "*")", is_service_pattern));
    in.take("keep", catalog.keep, duration(std::chrono::seconds(1), std::chrono::hours(24 * 30)));
    in.take("key_bytes_max", catalog.key_bytes_max, integer<std::size_t>(0, std::size_t{1} << 40U));
    in.take("follow_max", catalog.follow_max, integer<std::size_t>(1, 50'000));
    in.take_list("servers",
                 catalog.servers,
                 text_that(R"(an agent such as "http://10.0.0.1:8500")", is_agent_url));
    for (auto& url : catalog.servers)
        if (url.ends_with('/')) url.pop_back();
    if (catalog.follow == Follow::asked && !config.coord.connect.empty() && catalog.servers.empty())
        in.report("with coord.connect, follow = \"asked\" needs \"servers\": agents that follow "
                  "all, such as [\"http://10.0.0.1:8500\"]",
                  "follow");
    in.finish();
}

// Programs must go on reaching these: this host, loopback, link-local and multicast addresses.
Kind<net::Ipv4Range> virtual_range() {
    return {
        "an IPv4 network such as \"198.18.0.0/15\", at least a /30, and outside 0.0.0.0/8, "
        "127.0.0.0/8, 169.254.0.0/16 and 224.0.0.0/4",
        [](const toml::node& node) -> std::optional<net::Ipv4Range> {
            const auto range = net::parse_ipv4_range(node.value_or(std::string()));
            for (const auto* text : {"0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/4"})
                if (range && range->overlaps(*net::parse_ipv4_range(text))) return std::nullopt;
            return range;
        }};
}

void read_connections(TableReader& in, ConnectionsConfig& connections) {
    in.take("virtual", connections.is_virtual, boolean());
    in.take("close_dead", connections.close_dead, boolean());
    in.take(
        "close_hung", connections.close_hung, duration(milliseconds(0), std::chrono::hours(24)));
    in.take("range", connections.range, virtual_range());
    // A znode's path has the same rules: absolute, without "." and "..".
    in.take("cgroup",
            connections.cgroup,
            text_that(R"(a control group such as "/system.slice", or "/" for all programs)",
                      [](const auto& path) { return coord::is_valid_path(path); }));
    in.finish();
}

void read_alerts(TableReader& in, AlertsConfig& alerts) {
    constexpr milliseconds longest{300'000};
    in.take_list("command", alerts.command, text());
    in.take("timeout", alerts.timeout, duration(milliseconds(100), longest));
    in.take("after", alerts.after, duration(milliseconds(0), std::chrono::hours(24)));
    if (!alerts.command.empty() && !alerts.command.front().starts_with('/'))
        in.report("\"command\" must begin with the absolute path of a program", "command");
    in.finish();
}

void read_check_tls(TableReader& in, ChecksConfig& checks) {
    const auto path = text_that("an absolute path", [](const std::string& file) {
        return file.starts_with('/') && path_of_secret().convert(toml::value(file));
    });
    in.take("ca_file", checks.ca_file, path);
    in.take("cert_file", checks.cert_file, path);
    in.take("key_file", checks.key_file, path);
    in.take("certificate_for", checks.certificate_for_all, one_of_two("files", "all"));
    if (in.has("cert_file") != in.has("key_file"))
        in.report(R"("cert_file" and "key_file" must be set together)",
                  in.has("cert_file") ? "cert_file" : "key_file");
}

void read_checks(TableReader& in, ChecksConfig& checks) {
    read_check_tls(in, checks);
    in.take("enable_script_checks", checks.enable_script_checks, boolean());
    in.take("enable_local_script_checks", checks.enable_local_script_checks, boolean());
    in.take("share_outputs", checks.share_outputs, boolean());
    in.take("external", checks.external, boolean());
    in.take("external_loopback", checks.external_loopback, boolean());
    in.take("watch_listeners", checks.watch_listeners, boolean());
    in.take("keep_flapping_out",
            checks.keep_flapping_out,
            duration(milliseconds(0), std::chrono::hours(24)));
    in.finish();
}

void read_log(TableReader& in, LogConfig& log) {
    const auto level =
        text_that("one of trace, debug, info, warn, error, critical and off", is_log_level);
    in.take("level", log.level, level);
    in.take_map("levels", log.levels, level);
    in.finish();
}

bool is_uuid(const std::string& text) {
    if (text.size() != 36) return false;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const bool dash = i == 8 || i == 13 || i == 18 || i == 23;
        const bool hex =
            std::string_view("0123456789abcdefABCDEF").find(text[i]) != std::string::npos;
        if (dash ? text[i] != '-' : !hex) return false;
    }
    return true;
}

// DNS publishes this address.
Kind<std::string> node_address() {
    return {"an IP address that other hosts can reach",
            [](const toml::node& node) -> std::optional<std::string> {
                const auto written = net::read_host(node.value<std::string>().value_or(""));
                const bool is_usable = written.port == 0 && net::is_ip_address(written.host);
                return is_usable ? std::optional(written.host) : std::nullopt;
            }};
}

Kind<Leave> leave() {
    return {"true, false or \"auto\"", [](const toml::node& node) -> std::optional<Leave> {
                if (node.value_exact<std::string>() == "auto") return Leave::unless_restarted;
                const auto always = node.value_exact<bool>();
                if (!always) return std::nullopt;
                return *always ? Leave::always : Leave::never;
            }};
}

// Znodes of others in Roster's own subtrees would be taken for Roster's.
bool is_member_path(const std::string& path) {
    const auto top = path.substr(0, path.find('/', 1));
    return coord::is_valid_path(path) && path != "/" && top != "/roster" && top != "/services" &&
           top != "/zookeeper";
}

void read_top(TableReader& in, Config& config) {
    in.take(
        "node", config.node, text_that("a name of 1 to 255 printable characters", is_node_name));
    in.take("node_id", config.node_id, text_that("a UUID", is_uuid));
    in.take("address", config.address, node_address());
    in.take("wan_address", config.wan_address, node_address());
    in.take_map("meta", config.meta, text());
    std::optional<std::string> data_dir;
    std::optional<std::string> services_dir;
    in.take("data_dir", data_dir, text());
    in.take("services_dir", services_dir, text());
    if (data_dir) config.data_dir = *data_dir;
    if (services_dir) config.services_dir = *services_dir;
    in.take(
        "domain", config.domain, text_that("a domain such as \"roster.internal\"", net::is_domain));
    in.take("datacenter",
            config.datacenter,
            text_that("a name of letters, digits, hyphens and underscores", [](const auto& value) {
                return value.find('.') == std::string::npos && net::is_domain(value);
            }));
    in.take("zone", config.zone, text());
    in.take("member_path",
            config.member_path,
            text_that("a path outside /roster, /services and /zookeeper, such as "
                      "\"/clusterServers\"",
                      is_member_path));
    in.take("leave_on_terminate", config.leave_on_terminate, leave());
    read_access_control(in, config.access_control);
}

void check_plain_clients(TableReader& in, const Config& config) {
    if (config.access_control != AccessControl::on || config.coord.client_plain) return;
    if (!has_plain_clients(config.coord)) return;
    in.report("access_control = \"on\" does not let other hosts use the core without TLS, but "
              "coord.listen does: let hosts join with 'roster invite', or set coord.client_plain = "
              "true if the "
              "network is trusted",
              in.has("authority") ? "authority" : "access_control");
}

// "www.roster.internal" in the domain roster.internal.
bool has_domain(std::string_view name, std::string_view domain) {
    if (domain.ends_with('.')) domain.remove_suffix(1);
    if (name.size() < domain.size() || domain.empty()) return false;
    const auto rest = name.size() - domain.size();
    return fold_case(name.substr(rest)) == fold_case(domain) &&
           (rest == 0 || name[rest - 1] == '.');
}

// Names are relative to the domain unless they end with a dot, but people also write the whole name.
void complete_names(Config& config) {
    for (auto& record : config.dns.records) {
        for (auto* name : {&record.name, &record.cname})
            if (has_domain(*name, config.domain)) *name += '.';
    }
    for (auto& update : config.dns.updates) {
        for (auto& name : update.names) {
            if (!has_domain(name, config.domain)) continue;
            const auto domain = config.domain.size() - (config.domain.ends_with('.') ? 1 : 0);
            if (name.size() > domain) name.resize(name.size() - domain - 1);
        }
    }
}

Config read_config(TableReader& in) {
    Config config;
    read_top(in, config);
    read_section(in, "dns", config.dns, read_dns);
    read_section(in, "http", config, read_http);
    read_section(in, "coord", config.coord, read_coord);
    check_plain_clients(in, config);
    read_section(in, "cluster", config, read_cluster);
    read_section(in, "checks", config.checks, read_checks);
    read_section(in, "log", config.log, read_log);
    read_section(in, "guard", config.guard, read_guard);
    read_section(in, "catalog", config, read_catalog);
    read_section(in, "connections", config.connections, read_connections);
    read_section(in, "alerts", config.alerts, read_alerts);
    read_grants(in, config.grants);
    read_rate_limits(in, config.rate_limits);
    read_sinks(in, config.sinks);
    read_module_sections(in, config);
    ServicesFile declared;
    const auto scripts =
        config.checks.enable_local_script_checks ? Scripts::allowed : Scripts::refused;
    read_services(in, declared, scripts, &config.repair_commands);
    config.repairs.insert(config.repairs.begin(), declared.repairs.begin(), declared.repairs.end());
    config.services = std::move(declared.services);
    config.node_checks = std::move(declared.node_checks);
    in.finish();
    complete_names(config);
    return config;
}

// Reads the tables, and sorts the errors by file and line.
template <class T, class Read>
Configured<T> read_tables(TableParts parts, Read read, const NodePlaces& places, Errors errors) {
    std::map<std::string_view, std::size_t> order;  // of the files
    for (const auto* part : parts)
        if (part->source().path) order.emplace(*part->source().path, order.size());
    const auto rank = [&](const ConfigError& error) {
        const auto found = order.find(error.file);
        return std::pair(found == order.end() ? 0 : found->second, error.line);
    };
    TableReader in(std::move(parts), "", errors, places);
    T value = read(in);
    if (errors.empty()) return value;
    std::stable_sort(errors.begin(), errors.end(), [&](const auto& a, const auto& b) {
        return rank(a) < rank(b);
    });
    return errors;
}

// The exception of toml++ becomes an error with a line.
template <class T, class Read>
Configured<T> parse_with(const std::vector<ConfigText>& files, Read read) {
    Errors errors;
    std::vector<toml::table> roots;
    for (const auto& one : files) {
        try {
            roots.push_back(toml::parse(one.text, one.file));
        } catch (const toml::parse_error& wrong) {
            errors.push_back(
                {one.file, wrong.source().begin.line, std::string(wrong.description())});
        }
    }
    if (!errors.empty()) return errors;
    TableParts parts;
    for (const auto& root : roots) parts.push_back(&root);
    return read_tables<T>(std::move(parts), read, {}, {});
}

// A variable has no lines. The text of NAME_FILE may be a secret, and errors are logged.
void word_for_variable(ConfigError& error, const std::vector<ConfigText>& texts) {
    const auto text = std::ranges::find(texts, error.file, &ConfigText::file);
    if (text == texts.end() || !text->is_variable) return;
    error.line = 0;
    if (error.file.ends_with("_FILE")) error.message = error.without_value();
}

// Returns the first character after spaces and lines of comment; 0 if there is none.
char first_sign(std::string_view text) {
    for (;;) {
        text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
        if (!text.starts_with('#') && !text.starts_with("//")) return text.empty() ? '\0' : text[0];
        text.remove_prefix(std::min(text.find('\n'), text.size()));
    }
}

// Any other file is in Consul's format. Without a known extension, a file that begins with `[` is
// TOML.
bool is_toml(std::string_view text, std::string_view file) {
    if (file.ends_with(".toml")) return true;
    return !file.ends_with(".json") && !file.ends_with(".hcl") && first_sign(text) == '[';
}

}  // namespace

// A file with only comments declares nothing, also if it is named *.json.
Configured<WrittenValue> parse_consul_file(std::string_view text,
                                           const std::string& file,
                                           Repeats in_json,
                                           std::vector<ConfigError>& warnings) {
    auto read = parse_hcl(text, file);
    const auto* hcl = std::get_if<WrittenValue>(&read);
    if (hcl != nullptr && hcl->get_if<WrittenValue::Members>()->empty()) return read;
    const bool is_json = file.ends_with(".json") || first_sign(text) == '{';
    if (is_json) read = parse_json(text, file);
    if (auto* value = std::get_if<WrittenValue>(&read))
        settle_repeated_keys(*value, is_json ? in_json : Repeats::hcl, file, warnings);
    return read;
}

std::string format(const ConfigError& error) {
    const auto line = error.line == 0 ? std::string() : ":" + std::to_string(error.line);
    return coord::printable(error.file + line + ": " + error.message);
}

bool is_node_name(std::string_view text) {
    const auto is_printable = [](char c) {
        return static_cast<unsigned char>(c) > ' ' && c != 127;
    };
    return !text.empty() && text.size() <= 255 &&
           std::all_of(text.begin(), text.end(), is_printable);
}

bool is_log_level(std::string_view text) {
    for (const auto* level : {"trace", "debug", "info", "warn", "error", "critical", "off"}) {
        if (text == level) return true;
    }
    return false;
}

void complete(Config& config) {
    complete_names(config);
    const bool is_older = has_plain_clients(config.coord) && !config.coord.client_plain;
    if (!config.access_control)
        config.access_control = is_older ? AccessControl::warn : AccessControl::on;
    if (config.node.empty()) {
        char name[256] = {};
        const bool known = ::gethostname(name, sizeof(name) - 1) == 0 && is_node_name(name);
        config.node = known ? name : "localhost";
    }
    complete_peer_address(config.coord, config.node);
    if (!config.address.empty()) return;
    config.address = "127.0.0.1";
    for (const auto& listen : config.http.listen) {
        const auto endpoint = net::parse_host_port(listen);
        if (!endpoint || endpoint->host.starts_with("127.") || endpoint->host == "::1") continue;
        if (!net::read_host(endpoint->host).fault.empty()) continue;
        config.address = endpoint->host;
        return;
    }
    config.finds_address = true;
}

Configured<Config> parse_config(const std::vector<ConfigText>& files) {
    auto config = parse_with<Config>(files, read_config);
    if (auto* errors = std::get_if<Errors>(&config)) {
        for (auto& error : *errors) word_for_variable(error, files);
    } else if (auto& read = std::get<Config>(config);
               read.services_dir.empty() && !files.front().is_variable) {
        read.services_dir = std::filesystem::path(files.front().file).parent_path() / "services.d";
    }
    return config;
}

void each_plain_key(const VisitKey& visit) {
    const auto empty = toml::parse(std::string_view(), std::string_view("survey"));
    const NodePlaces places;
    Errors of_empty_tables;
    TableReader in({&empty}, "", of_empty_tables, places, &visit);
    read_config(in);
}

bool is_services_file(const std::filesystem::path& file) {
    const auto extension = file.extension();
    const bool is_known = extension == ".toml" || extension == ".json" || extension == ".hcl";
    return is_known && !file.filename().string().starts_with('.');
}

Configured<ServicesFile> parse_services_file(std::string_view text,
                                             const std::string& file,
                                             Scripts scripts,
                                             std::vector<ConfigError>* warnings,
                                             const std::vector<RepairCommand>* commands) {
    const auto read_all = [&](TableReader& in) {
        ServicesFile declared;
        read_services(in, declared, scripts, commands);
        in.finish();
        return declared;
    };
    if (is_toml(text, file)) return parse_with<ServicesFile>({{file, std::string(text)}}, read_all);
    Errors found;
    const auto read = parse_consul_file(text, file, Repeats::json_with_all_blocks, found);
    if (const auto* errors = std::get_if<Errors>(&read)) return *errors;
    const auto translated = translate_services(std::get<WrittenValue>(read), file);
    found.insert(found.end(), translated.warnings.begin(), translated.warnings.end());
    if (warnings != nullptr) *warnings = std::move(found);
    const WrittenTable table(translated.root, file);
    return read_tables<ServicesFile>({&table.root()}, read_all, table.places(), table.errors());
}

Configured<Config> load_config(const std::filesystem::path& file) {
    const auto texts = read_texts(file);
    if (const auto* errors = std::get_if<Errors>(&texts)) return *errors;
    return parse_config(std::get<std::vector<ConfigText>>(texts));
}

Configured<ServicesFile> load_services_file(const std::filesystem::path& file,
                                            Scripts scripts,
                                            std::vector<ConfigError>* warnings,
                                            const std::vector<RepairCommand>* commands) {
    const auto read = read_text(file);
    if (const auto* errors = std::get_if<Errors>(&read)) return *errors;
    return parse_services_file(
        std::get<ConfigText>(read).text, file.string(), scripts, warnings, commands);
}

}  // namespace agent::config
