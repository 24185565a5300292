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
        if (equals == std::string::npos || equals == 0) {
            return "--meta must be KEY=VALUE, found \"" + pair + "\"";
        }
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

// Each --check-… flag adds a check.
std::string read_checks(const ServiceFlags& flags, ServiceDefinition& service) {
    CheckDefinition common;
    const bool has_probe = !flags.check_http.empty() || !flags.check_tcp.empty();
    if (!has_probe && !(flags.interval.empty() && flags.timeout.empty()))
        return "--interval and --timeout need --check-http or --check-tcp";
    const auto interval = flags.interval.empty() ? "10s" : flags.interval;
    if (auto wrong = read_duration("--interval", interval, common.interval); !wrong.empty()) {
        return wrong;
    }
    if (!flags.timeout.empty()) {
        auto wrong = read_duration("--timeout", flags.timeout, common.timeout);
        if (!wrong.empty()) return wrong;
    }
    if (!flags.check_http.empty()) {
        auto& check = service.checks.emplace_back(common);
        check.kind = CheckKind::http;
        check.http = flags.check_http;
        if (check.http.find("://") == std::string::npos) check.http.insert(0, "http://");
    }
    if (!flags.check_tcp.empty()) {
        auto& check = service.checks.emplace_back(common);
        check.kind = CheckKind::tcp;
        check.tcp = flags.check_tcp;
    }
    if (!flags.check_ttl.empty()) {
        auto& check = service.checks.emplace_back();
        check.kind = CheckKind::ttl;
        return read_duration("--check-ttl", flags.check_ttl, check.ttl);
    }
    return {};
}

}  // namespace

std::variant<ServiceDefinition, ApiFailure> read_service(const ServiceFlags& flags) {
    auto service = flags.definition;
    auto wrong = read_meta(flags.meta, service);
    if (wrong.empty()) wrong = read_checks(flags, service);
    if (!wrong.empty()) return ApiFailure{exit_usage, std::move(wrong)};
    return service;
}

CLI::Option* add_service_flags(CLI::App& command, ServiceFlags& flags) {
    auto& service = flags.definition;
    auto* name =
        command.add_option("--name", service.name, "The service's name")->type_name("NAME");
    command
        .add_option("--id", service.id, "The service's id, unique on this host (default: the name)")
        ->type_name("ID");
    command
        .add_option(
            "--address", service.address, "Where the service listens (default: the host's address)")
        ->type_name("ADDR");
    command.add_option("--port", service.port, "The service's port")
        ->type_name("PORT")
        ->transform(whole_number(1, 65535));
    command.add_option("--expect", service.expect, "How many instances should serve, on all hosts")
        ->type_name("COUNT")
        ->transform(whole_number(0, 65535));
    command.add_flag(
        "--ephemeral", service.ephemeral, "Deregister it after 10s without a listener on its port");
    command.add_option("--tag", service.tags, "A tag; repeatable")
        ->type_name("TAG")
        ->expected(1)
        ->take_all();
    command.add_option("--meta", flags.meta, "Metadata; repeatable")
        ->type_name("KEY=VALUE")
        ->expected(1)
        ->take_all();
    command
        .add_option("--check-http",
                    flags.check_http,
                    "Check that this URL answers 2xx: localhost:9000/health")
        ->type_name("URL");
    command
        .add_option("--check-tcp", flags.check_tcp, "Check that this address accepts connections")
        ->type_name("HOST:PORT");
    command
        .add_option("--check-ttl",
                    flags.check_ttl,
                    "Check that the service reports its status at least this often")
        ->type_name("DURATION");
    command.add_option("--interval", flags.interval, "Time between checks (default 10s)")
        ->type_name("DURATION");
    command.add_option("--timeout", flags.timeout, "Time limit of a check (default 10s)")
        ->type_name("DURATION");
    return name;
}

}  // namespace agent::cli
