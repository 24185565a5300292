#include "agent/base/host/sockets.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/base/net/moment.hpp"
#include "agent/base/net/short_duration.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/moment.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/services/changes.hpp"
#include "agent/cli/services/client_tables.hpp"
#include "agent/cli/services/instances.hpp"
#include "agent/cli/table.hpp"
#include "coord/base/encoding.hpp"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <variant>

namespace agent::cli {
namespace {

constexpr std::ptrdiff_t connections_column = 5;  // after the health
constexpr std::int64_t gone_shown_ms = 3'600'000;

struct ServicesOptions {
    std::string http_addr;
    std::string name;
    bool json = false;
    bool passing = false;
    bool held = false;
    bool connections = false;
    bool close = false;
    bool clients = false;
    std::string at;
    std::string site;
};

struct ServiceSum {
    std::string name;
    std::vector<std::string> tags;
    std::int64_t instances = 0;
    std::int64_t passing = 0;
    std::vector<Instance> held = {};  // may include others
};

std::string health_path(const ServicesOptions& options, const std::string& name) {
    return "/v1/health/service/" + coord::percent_encode(name) +
           (options.passing ? "?passing=1" : "");
}

// "critical for 3m12s: check tcp:8080: connection refused"
std::string remark_on(const Console& console, const Instance& instance) {
    auto text = instance.rule;
    if ((text == instance.health || text == "silent") && instance.since_ms > 0) {
        const std::chrono::milliseconds since(console.clock_ms() - instance.since_ms);
        const auto seconds = std::chrono::floor<std::chrono::seconds>(since);
        text += " for " + net::short_duration(std::max(seconds, std::chrono::seconds(0)));
    }
    text += (text.empty() || instance.why.empty() ? "" : ": ") + instance.why;
    return text + format_end(console, instance.until_ms);
}

Row row_of(const Console& console, const Instance& instance) {
    return {instance.node,
            instance.id,
            instance.address,
            std::to_string(instance.port),
            paint_health(console, instance.rule == "silent" ? instance.rule : instance.health),
            join(instance.tags)};
}

std::optional<host::Endpoint> endpoint_of(const Instance& instance) {
    boost::system::error_code is_name;
    const auto address = boost::asio::ip::make_address(instance.address, is_name);
    if (is_name || instance.port == 0) return std::nullopt;
    return host::Endpoint(address, instance.port);
}

// Connections to a draining instance end by themselves. Connections to a critical one could hang.
bool may_close(const Instance& instance) {
    return instance.health == "critical" || instance.health == "maintenance";
}

// Adds a column with this host's connections to each instance. Returns the error, if any.
std::string
add_connections(const std::vector<Instance>& instances, bool close, std::vector<Row>& rows) {
    host::ConnectionCounts open;
    host::ConnectionCounts closed;
    for (const auto& instance : instances) {
        const auto endpoint = endpoint_of(instance);
        if (endpoint) (close && may_close(instance) ? closed : open).emplace(*endpoint, 0);
    }
    const auto listed = host::count_connections(open);
    if (!listed) return "cannot list connections: " + listed.error().message();
    if (const auto done = host::close_connections(closed); !done)
        return "cannot close connections: " + done.error().message() + ": run it as root";
    rows.front().insert(rows.front().begin() + connections_column, "CONNECTIONS");
    for (std::size_t i = 0; i < instances.size(); ++i) {
        const auto endpoint = endpoint_of(instances[i]);
        std::string text = "-";
        if (endpoint && closed.contains(*endpoint))
            text = std::to_string(closed.at(*endpoint)) + " closed";
        else if (endpoint)
            text = std::to_string(open.at(*endpoint));
        rows[i + 1].insert(rows[i + 1].begin() + connections_column, text);
    }
    return "";
}

ApiResult ask_changes(const ServicesOptions& options, std::int64_t from_ms) {
    return ApiClient(options.http_addr)
        .get("/v1/roster/journal?stale&limit=100000&service=" +
             coord::percent_encode(options.name) + "&from=" + std::to_string(from_ms));
}

// Lists the instances that went in the last hour. Says nothing if the agent does not know.
void print_gone(const Console& console, const ServicesOptions& options) {
    const auto reply = ask_changes(options, console.clock_ms() - gone_shown_ms);
    const auto changes = read_objects(reply, read_change);
    if (!std::holds_alternative<std::vector<ChangeEntry>>(changes)) return;
    const auto gone = find_gone(std::get<std::vector<ChangeEntry>>(changes));
    if (gone.empty()) return;
    std::vector<Row> rows{{"GONE", "NODE", "ID", "ADDRESS", "WAS", "WHY"}};
    for (const auto& entry : gone)
        rows.push_back({format_moment(entry.time_ms, console.clock_ms()),
                        entry.host,
                        entry.instance,
                        entry.address,
                        paint_health(console, entry.from),
                        entry.by.empty() ? entry.why : entry.why + ", by " + entry.by});
    console.out << "\n" << format_table(std::move(rows));
}

bool was_answered(const Instance& instance) {
    return instance.health == "passing" || instance.health == "warning";
}

bool may_have_been_split(const ServicesOptions& options, const std::vector<ChangeEntry>& since) {
    if (std::ranges::any_of(since, [](const auto& one) { return one.what.starts_with("split"); }))
        return true;
    const auto split = ApiClient(options.http_addr)
                           .get("/v1/roster/splits/" + coord::percent_encode(options.name));
    return std::holds_alternative<net::HttpReply>(split);
}

// Prints the instances that were answered at an earlier time.
int print_past(const Console& console, const ServicesOptions& options) {
    const auto fail = [&](ExitCode code, std::string why) {
        return complain(console, "services", {code, std::move(why)});
    };
    const auto at_ms = net::parse_moment(options.at, console.clock_ms(), net::Tense::past);
    if (!at_ms)
        return fail(exit_usage,
                    "--at: \"" + options.at + "\" is not a time: write " +
                        std::string(net::moment_examples));
    if (*at_ms > console.clock_ms())
        return fail(exit_usage, "--at: \"" + options.at + "\" is in the future");
    // First the changes: what happens between the requests is then in neither.
    const auto reply = ask_changes(options, *at_ms + 1);
    const auto changes = read_objects(reply, read_change);
    if (const auto* failure = std::get_if<ApiFailure>(&changes))
        return complain(console, "services", *failure);
    const auto& header = std::get<net::HttpReply>(reply);
    const auto since_ms = net::parse_decimal(header.find("X-Roster-Since"));
    if (!since_ms) return fail(exit_failed, "--at needs an agent of version 0.3.0 or later");
    if (*since_ms > *at_ms || !header.find("X-Roster-Truncated").empty())
        return fail(exit_failed,
                    "this agent does not know what it answered then: its journal begins at " +
                        format_moment(*since_ms, console.clock_ms()));
    const auto now = read_objects(ApiClient(options.http_addr).get(health_path({}, options.name)),
                                  read_instance);
    if (const auto* failure = std::get_if<ApiFailure>(&now))
        return complain(console, "services", *failure);
    std::vector<Row> rows{{"NODE", "ID", "ADDRESS", "PORT", "HEALTH"}};
    for (const auto& one : undo(std::get<0>(now), std::get<0>(changes))) {
        if (!was_answered(one)) continue;
        rows.push_back(row_of(console, one));
        rows.back().pop_back();  // The journal does not have the tags.
    }
    if (rows.size() == 1)
        return fail(exit_not_found,
                    "no instance of " + options.name + " was in the answers at " +
                        format_moment(*at_ms, console.clock_ms()));
    console.out << format_table(std::move(rows));
    if (!may_have_been_split(options, std::get<0>(changes))) return exit_ok;
    return fail(exit_ok,
                "warning: a split may have kept clients from some of these: see 'roster journal " +
                    options.name + "'");
}

void print_virtual_name(const Console& console, const net::HttpReply& reply) {
    const auto name = reply.find("X-Roster-Virtual-Name");
    if (name.empty()) return;
    console.out << "\nPrograms on this host reach it at " << printable(name) << " ("
                << printable(reply.find("X-Roster-Virtual-Address")) << "), on any port.\n";
}

Row read_destination(const JsonReader& in) {
    const auto name = in.text("Name");
    const auto percent = in.number("Percent");
    const auto share = percent == 0 ? "<1%" : std::to_string(percent) + "%";
    return {or_dash(name),
            or_dash(in.text("Node")),
            or_dash(in.text("ID")),
            or_dash(in.text("Address")),
            name.empty()      ? "-"
            : in.flag("Used") ? share
                              : "none",
            in.text("Why")};
}

// Says nothing if the agent does not know.
void print_destinations(const Console& console, const ServicesOptions& options) {
    const auto path = "/v1/roster/destinations/" + coord::percent_encode(options.name);
    auto read = read_objects(ApiClient(options.http_addr).get(path), read_destination);
    constexpr int too_many = 400;
    if (const auto* failure = std::get_if<ApiFailure>(&read);
        failure != nullptr && failure->status == too_many)
        console.err << "roster services: " << printable(failure->message) << "\n";
    auto* const rows = std::get_if<std::vector<Row>>(&read);
    if (rows == nullptr || rows->empty()) return;
    rows->insert(rows->begin(), {"FROM THIS HOST", "NODE", "ID", "ADDRESS", "SHARE", "REMARK"});
    console.out << "\n" << format_table(std::move(*rows));
}

ApiResult ask_instances(const ServicesOptions& options) {
    const auto more =
        options.site.empty() ? "explain" : "dc=" + coord::percent_encode(options.site);
    return ApiClient(options.http_addr)
        .get(health_path(options, options.name) + (options.passing ? "&" : "?") + more);
}

// If the name can fail over, the list has the other sites too.
std::variant<std::vector<Instance>, ApiFailure> read_instances(const ServicesOptions& options,
                                                               const ApiResult& reply) {
    const auto* here = std::get_if<net::HttpReply>(&reply);
    if (here == nullptr || options.json || here->find("X-Roster-Failover").empty())
        return read_objects(reply, read_instance);
    const auto path = "/v1/roster/failover/" + coord::percent_encode(options.name);
    auto all = read_objects(ApiClient(options.http_addr).get(path), read_instance);
    if (auto* instances = std::get_if<0>(&all); instances != nullptr && options.passing)
        std::erase_if(*instances, [](const Instance& one) { return one.health != "passing"; });
    return all;
}

void add_site_column(const std::vector<Instance>& instances, std::vector<Row>& rows) {
    rows.front().insert(rows.front().begin(), "SITE");
    for (std::size_t i = 0; i < instances.size(); ++i)
        rows[i + 1].insert(rows[i + 1].begin(), instances[i].site);
}

std::vector<Row> make_instance_rows(const Console& console,
                                    const std::vector<Instance>& instances) {
    std::vector<Row> rows{{"NODE", "ID", "ADDRESS", "PORT", "HEALTH", "TAGS"}};
    const bool has_remarks = std::any_of(instances.begin(), instances.end(), [](const auto& one) {
        return !one.rule.empty() || !one.why.empty();
    });
    const bool has_shares =
        std::ranges::any_of(instances, [](const auto& one) { return one.share.has_value(); });
    if (has_shares) rows.front().emplace_back("SHARE");
    if (has_remarks) rows.front().emplace_back("REMARK");
    for (const auto& instance : instances) {
        rows.push_back(row_of(console, instance));
        if (has_shares) rows.back().push_back(fmt::format("{:.3g}%", instance.share.value_or(0)));
        if (!instance.rule.empty() || !instance.why.empty())
            rows.back().push_back(remark_on(console, instance));
    }
    return rows;
}

// A list of another site is also marked as old while that site is not linked.
void warn_if_old_or_silent(const Console& console,
                           const ServicesOptions& options,
                           const ApiResult& reply) {
    const auto* const list = std::get_if<net::HttpReply>(&reply);
    if (options.site.empty() || list == nullptr || list->find("X-Consul-KnownLeader") != "false")
        warn_if_old(console, "services", reply);
    else if (!warn_if_old(
                 console, "services", ApiClient(options.http_addr).get("/v1/roster/sites")))
        console.err << "roster services: warning: a site is silent, so this may be out of date: "
                       "see 'roster sites'\n";
}

int print_instances(const Console& console, const ServicesOptions& options) {
    if (options.clients)
        return print_clients(console, options.http_addr, options.name, options.json);
    if (!options.at.empty()) return print_past(console, options);
    const auto reply = ask_instances(options);
    const auto read = read_instances(options, reply);
    if (const auto* failure = std::get_if<ApiFailure>(&read))
        return complain(console, "services", *failure);
    warn_if_old_or_silent(console, options, reply);
    const auto& instances = std::get<std::vector<Instance>>(read);
    if (options.json) {
        print_json(console, reply);
    } else if (!instances.empty()) {
        auto rows = make_instance_rows(console, instances);
        if (options.connections) {
            auto failure = add_connections(instances, options.close, rows);
            if (!failure.empty())
                return complain(console, "services", {exit_failed, std::move(failure)});
        }
        if (!instances.front().site.empty()) add_site_column(instances, rows);
        console.out << format_table(rows);
    }
    if (!options.json) print_virtual_name(console, std::get<net::HttpReply>(reply));
    if (!options.json && options.site.empty()) {
        print_destinations(console, options);
        print_gone(console, options);
    }
    if (!instances.empty()) return exit_ok;
    const auto* kind = options.passing ? "no passing instances of " : "no instances of ";
    return complain(console, "services", {exit_not_found, kind + options.name});
}

void add_held(const Console& console,
              const std::string& service,
              const std::vector<Instance>& instances,
              std::vector<Row>& rows) {
    for (const auto& instance : instances) {
        if (instance.rule != "held") continue;
        rows.push_back({service,
                        instance.node,
                        instance.id,
                        instance.address,
                        std::to_string(instance.port),
                        remark_on(console, instance)});
    }
}

// Earlier releases have no request for all services at once.
std::variant<std::vector<ServiceSum>, ApiFailure> ask_each(const ApiClient& api,
                                                           const ServicesOptions& options) {
    const auto catalog = read_members(api.get("/v1/catalog/services"));
    if (const auto* failure = std::get_if<ApiFailure>(&catalog)) return *failure;
    std::vector<ServiceSum> sums;
    for (const auto& [name, tags] : std::get<0>(catalog)) {
        const auto path = health_path({}, name) + (options.held ? "?explain" : "");
        const auto answer = read_objects(api.get(path), read_instance);
        if (const auto* failure = std::get_if<ApiFailure>(&answer)) return *failure;
        const auto& instances = std::get<std::vector<Instance>>(answer);
        // The core's servers are listed for Consul's clients: see `roster servers`.
        const bool is_core = name == servers_service &&
                             std::all_of(instances.begin(), instances.end(), [](const auto& one) {
                                 return one.id == servers_service;
                             });
        if (is_core || instances.empty()) continue;
        const auto passing = std::count_if(instances.begin(), instances.end(), [](const auto& one) {
            return one.health == "passing";
        });
        ServiceSum sum{name, {}, static_cast<std::int64_t>(instances.size()), passing, instances};
        for (const auto& tag : tags.is_array() ? tags.get_array() : boost::json::array())
            if (tag.is_string()) sum.tags.push_back(to_text(tag));
        sums.push_back(std::move(sum));
    }
    return sums;
}

ServiceSum read_sum(const JsonReader& in) {
    return {in.text("Name"),
            read_texts(in, "Tags"),
            in.number("Instances"),
            in.number("Passing"),
            read_list(in, "Held", read_instance)};
}

std::variant<std::vector<ServiceSum>, ApiFailure>
ask_for_sums(const Console& console, const ApiClient& api, const ServicesOptions& options) {
    const auto reply = api.get("/v1/roster/services");
    const auto* refusal = std::get_if<ApiFailure>(&reply);
    if (refusal != nullptr && refusal->status == 404) return ask_each(api, options);
    warn_if_old(console, "services", reply);
    return read_objects(reply, read_sum);
}

int print_names(const Console& console, const ServicesOptions& options) {
    const auto reply = ApiClient(options.http_addr).get("/v1/catalog/services");
    warn_if_old(console, "services", reply);
    const auto names = read_members(reply);
    if (const auto* failure = std::get_if<ApiFailure>(&names))
        return complain(console, "services", *failure);
    return print_json(console, reply);
}

int print_services(const Console& console, const ServicesOptions& options) {
    if (options.json) return print_names(console, options);
    const auto answer = ask_for_sums(console, ApiClient(options.http_addr), options);
    if (const auto* failure = std::get_if<ApiFailure>(&answer))
        return complain(console, "services", *failure);
    std::vector<Row> rows;
    for (const auto& sum : std::get<std::vector<ServiceSum>>(answer)) {
        if (options.held)
            add_held(console, sum.name, sum.held, rows);
        else if (!options.passing || sum.passing > 0)
            rows.push_back({sum.name,
                            std::to_string(sum.instances),
                            std::to_string(sum.passing),
                            join(sum.tags)});
    }
    std::sort(rows.begin(), rows.end());
    rows.insert(rows.begin(),
                options.held ? Row{"SERVICE", "NODE", "ID", "ADDRESS", "PORT", "REMARK"}
                             : Row{"SERVICE", "INSTANCES", "PASSING", "TAGS"});
    console.out << format_table(rows);
    return exit_ok;
}

}  // namespace

void add_services_command(CLI::App& app, Choice& choice) {
    auto* command = app.add_subcommand(
        "services",
        "List the services, or the instances of one service and why some are not in DNS");
    command->footer(
        R"(A service is a name, such as web. Each running copy of it is an instance.

Examples:
  roster services                 List all services
  roster services web             List the instances of web, and their health
  roster services web --at 10m    List its instances as of ten minutes ago)");
    const auto options = std::make_shared<ServicesOptions>();
    auto* name = command->add_option("name", options->name, "List the instances of this service")
                     ->type_name("SERVICE");
    auto* passing = command->add_flag(
        "--passing", options->passing, "List only the instances that pass their checks");
    auto* json = command->add_flag("--json", options->json, "Print the agent's reply as JSON");
    command
        ->add_flag(
            "--held",
            options->held,
            "List the instances of all services that stay in DNS although their hosts are lost")
        ->excludes(name)
        ->excludes(passing)
        ->excludes(json);
    auto* connections = command
                            ->add_flag("--connections",
                                       options->connections,
                                       "Count this host's connections to each instance of SERVICE")
                            ->needs(name)
                            ->excludes(json);
    command
        ->add_flag("--close",
                   options->close,
                   "With --connections: close the connections to instances that are critical or in "
                   "maintenance; needs root")
        ->needs(connections);
    auto* clients =
        command
            ->add_flag(
                "--clients",
                options->clients,
                "Ask all hosts who uses SERVICE: connected units, sinks, and the last lookups")
            ->needs(name)
            ->excludes(passing)
            ->excludes(connections);
    command
        ->add_option("--at",
                     options->at,
                     "List the instances of SERVICE that lookups returned at this time: 14:05, "
                     "\"2026-12-24 14:05\" or 10m (ago)")
        ->type_name("TIME")
        ->needs(name)
        ->excludes(passing)
        ->excludes(json)
        ->excludes(connections)
        ->excludes(clients);
    command
        ->add_option("--site",
                     options->site,
                     "List the instances of SERVICE in this site; also 'any' or 'all'")
        ->type_name("SITE")
        ->needs(name)
        ->excludes(clients)
        ->excludes("--at");
    add_http_addr(*command, options->http_addr);
    command->callback([options, &choice] {
        choice.command = [options, &console = choice.console] {
            return options->name.empty() ? print_services(console, *options)
                                         : print_instances(console, *options);
        };
    });
}

}  // namespace agent::cli
