#include "agent/cli/services/service_flags.hpp"

#include "agent/base/net/duration.hpp"
#include "agent/cli/whole_number.hpp"

#include <CLI/CLI.hpp>
#include <utility>

namespace agent::cli {
namespace {

std::string read_meta(const std::vector<std::string>& pairs, ServiceDefinition& service) {
    for (const auto& pair : pairs) {
        const auto equals = pair.find('=');
        if (equals == std::string::npos || equals == 0) return "each --meta must be KEY=VALUE";
        service.meta[pair.substr(0, equals)] = pair.substr(equals + 1);
    }
    return {};
}

std::string
read_duration(const char* flag, const std::string& text, std::chrono::milliseconds& to) {
    const auto duration = net::parse_duration(text);
    if (!duration)
        return std::string(flag) + " must be a duration such as 10s, found \"" + text + "\"";
    to = *duration;
    return {};
}

// Returns a check for each flag with a target that the agent tries at an interval.
std::vector<CheckDefinition> list_probes(const ServiceFlags& flags, const CheckDefinition& common) {
    using C = CheckDefinition;
    const auto& given = flags.targets;
    std::vector<CheckDefinition> checks;
    for (const auto target : {&C::http, &C::tcp, &C::udp, &C::grpc, &C::h2ping}) {
        if ((given.*target).empty()) continue;
        auto& check = checks.emplace_back(common);
        check.*target = given.*target;
        check.tls_skip_verify = given.tls_skip_verify;
        if (target == &C::http && check.http.find("://") == std::string::npos)
            check.http.insert(0, "http://");
        if (target == &C::tcp) check.tcp_use_tls = flags.uses_tls;
        if (target == &C::grpc) check.grpc_use_tls = flags.uses_tls;
        if (target == &C::h2ping) check.h2ping_use_tls = !flags.uses_h2c;
    }
    if (flags.check_command.empty()) return checks;
    auto& check = checks.emplace_back(common);
    check.args = {"/bin/sh", "-c", flags.check_command};
    check.docker_container_id = given.docker_container_id;
    return checks;
}

// Each --check-… flag with a target adds a check.
std::string read_checks(const ServiceFlags& flags, std::vector<CheckDefinition>& checks) {
    CheckDefinition common;
    const auto interval = flags.interval.empty() ? "10s" : flags.interval;
    auto wrong = read_duration("--interval", interval, common.interval);
    if (wrong.empty() && !flags.timeout.empty())
        wrong = read_duration("--timeout", flags.timeout, common.timeout);
    if (wrong.empty() && !flags.start_period.empty())
        wrong = read_duration("--start-period", flags.start_period, common.start_period);
    if (flags.uses_tls && flags.targets.tcp.empty() && flags.targets.grpc.empty())
        return "--check-tls needs --check-tcp or --check-grpc";
    checks = list_probes(flags, common);
    if (checks.empty() && !(flags.interval.empty() && flags.timeout.empty()))
        return "--interval and --timeout need --check-http or another check that the agent runs";
    if (checks.empty() && !flags.start_period.empty())
        return "--start-period needs --check-http or another check that the agent runs";
    const auto of_command = checks.size() - 1;
    if (const auto& alias = flags.check_alias; !alias.empty()) {
        const auto at = alias.rfind('@');
        auto& check = checks.emplace_back();
        check.alias_service = alias.substr(0, at);
        if (at != std::string::npos) check.alias_node = alias.substr(at + 1);
    }
    if (wrong.empty() && !flags.check_ttl.empty())
        wrong = read_duration("--check-ttl", flags.check_ttl, checks.emplace_back().ttl);
    for (auto& check : checks) check.kind = kind_of(check);
    if (!wrong.empty() || flags.targets.tag.empty()) return wrong;
    if (flags.check_command.empty() && checks.size() != 1)
        return "--check-tag needs --check-command, or exactly one other check";
    checks.at(flags.check_command.empty() ? 0 : of_command).tag = flags.targets.tag;
    return {};
}

void add_check_flags(CLI::App& command, ServiceFlags& flags) {
    const auto add = [&](const char* flag, const char* type, std::string& to, const char* help) {
        // An unset variable must not leave the service without its check.
        const auto refuse_empty = [](const std::string& text) {
            return text.empty() ? "it is empty" : "";
        };
        return command.add_option(flag, to, help)->type_name(type)->check(refuse_empty, "");
    };
    auto& to = flags.targets;
    add("--check-http",
        "URL",
        to.http,
        "Check that this URL answers with 2xx, such as localhost:9000/health");
    add("--check-tcp", "HOST:PORT", to.tcp, "Check that this address accepts connections");
    add("--check-udp", "HOST:PORT", to.udp, "Check that this address does not refuse a datagram");
    add("--check-grpc",
        "HOST:PORT[/NAME]",
        to.grpc,
        "Check that gRPC's health service says SERVING");
    auto* ping = add(
        "--check-h2ping", "HOST:PORT", to.h2ping, "Check that this address answers an HTTP/2 ping");
    add("--check-alias",
        "ID[@NODE]",
        flags.check_alias,
        "Check that this other instance is healthy");
    auto* line = add("--check-command",
                     "LINE",
                     flags.check_command,
                     "Check that this command line for /bin/sh exits with 0");
    add("--check-container",
        "NAME",
        to.docker_container_id,
        "Run --check-command in this container")
        ->needs(line);
    add("--check-ttl",
        "DURATION",
        flags.check_ttl,
        "Check that the service reports its status at least this often");
    add("--check-tag",
        "TAG",
        to.tag,
        "Let --check-command, or the only check, decide whether the instance has this tag, instead "
        "of deciding its health");
    command.add_flag("--check-tls", flags.uses_tls, "Use TLS for --check-tcp and --check-grpc");
    command.add_flag("--check-h2c", flags.uses_h2c, "Use no TLS for --check-h2ping")->needs(ping);
    command.add_flag(
        "--check-tls-skip-verify", to.tls_skip_verify, "Let checks accept any certificate");
    add("--interval",
        "DURATION",
        flags.interval,
        "The time between two runs of a check (default: 10s)");
    add("--timeout",
        "DURATION",
        flags.timeout,
        "The time limit of a check (default: 10s, and 30s for a command)");
    add("--start-period",
        "DURATION",
        flags.start_period,
        "The time in which failures of a new check do not count, until it has passed once");
}

}  // namespace

std::variant<ServiceDefinition, ApiFailure> read_service(const ServiceFlags& flags) {
    auto service = flags.definition;
    auto wrong = read_meta(flags.meta, service);
    if (wrong.empty()) wrong = read_checks(flags, service.checks);
    if (wrong.empty() && !flags.warm_up.empty())
        wrong = read_duration("--warm-up", flags.warm_up, service.warm_up);
    if (!wrong.empty()) return ApiFailure{exit_usage, std::move(wrong)};
    return service;
}

CLI::Option* add_service_flags(CLI::App& command, ServiceFlags& flags) {
    auto& service = flags.definition;
    auto* name =
        command.add_option("--name", service.name, "The service's name")->type_name("NAME");
    command
        .add_option("--id",
                    service.id,
                    "The instance's id, unique on this host (default: the service's name)")
        ->type_name("ID");
    command
        .add_option("--address",
                    service.address,
                    "The address to which clients are sent (default: the host's address)")
        ->type_name("ADDR");
    command.add_option("--port", service.port, "The port on which the service listens")
        ->type_name("PORT")
        ->transform(whole_number(1, 65535));
    command
        .add_option("--expect",
                    service.expect,
                    "How many instances should be in service, on all hosts together")
        ->type_name("COUNT")
        ->transform(whole_number(0, 65535));
    command
        .add_option("--weight",
                    service.weights.passing,
                    "The instance's share of the clients, relative to other instances (default: 1)")
        ->type_name("WEIGHT")
        ->transform(whole_number(1, 65535));
    command
        .add_option("--warm-up",
                    flags.warm_up,
                    "After each start of the instance, let its weight rise over this time")
        ->type_name("DURATION");
    command.add_flag("--ephemeral",
                     service.ephemeral,
                     "Deregister the instance when its port has been closed for 10s");
    command.add_option("--tag", service.tags, "Add a tag; repeatable")
        ->type_name("TAG")
        ->expected(1)
        ->take_all();
    command.add_option("--meta", flags.meta, "Add metadata; repeatable")
        ->type_name("KEY=VALUE")
        ->expected(1)
        ->take_all();
    command.add_flag("--enable-tag-override",
                     service.enable_tag_override,
                     "Let /v1/catalog/register change the instance's tags");
    add_check_flags(command, flags);
    return name;
}

}  // namespace agent::cli
