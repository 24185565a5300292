#include "agent/base/config/texts.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/services/external_machine.hpp"
#include "agent/cli/services/lookup_wait.hpp"
#include "agent/cli/services/registration.hpp"
#include "agent/cli/services/service_flags.hpp"
#include "agent/cli/services/unit_drop_in.hpp"
#include "agent/cli/services/unused_ports.hpp"
#include "agent/cli/standard_input.hpp"
#include "agent/discovery/catalog/meta_settings.hpp"
#include "coord/base/encoding.hpp"

#include <boost/json.hpp>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <set>
#include <utility>

namespace agent::cli {
namespace {

struct RegisterOptions {
    std::string http_addr;
    std::string file;
    std::string unit;
    std::string node;
    ServiceFlags service;
    bool replace_checks = false;
};

// A service, or a check of the node.
struct Registration {
    std::string id;
    std::string title;  // for messages
    std::string body;
    std::vector<CheckDefinition> checks;  // with their ids
    bool is_check = false;
};

struct Registrations {
    std::vector<ServiceDefinition> services;
    std::vector<CheckDefinition> node_checks;
    std::vector<config::ConfigError> warnings;
};

Registration registration_of(const ServiceDefinition& service) {
    const auto id = service.id.empty() ? service.name : service.id;
    auto completed = service;
    complete(completed);
    return {id,
            service.name + " (id " + id + ")",
            encode_registration(service),
            std::move(completed.checks)};
}

Registration registration_of(const CheckDefinition& check) {
    return {check.id,
            "check " + check.id,
            boost::json::serialize(fields_json(check, &Keys::consul)),
            {check},
            true};
}

std::string name_of_file(const std::string& file) { return file == "-" ? "standard input" : file; }

config::Configured<config::ServicesFile> read_services(const std::string& file,
                                                       std::vector<config::ConfigError>& warnings) {
    if (file != "-") return config::load_services_file(file, config::Scripts::allowed, &warnings);
    const auto name = name_of_file(file);
    const auto text = read_input(config::texts_bytes_max);
    if (const auto* failure = std::get_if<ApiFailure>(&text))
        return std::vector<config::ConfigError>{{name, 0, failure->message}};
    const auto decoded = config::to_utf8(std::get<std::string>(text));
    if (!decoded)
        return std::vector<config::ConfigError>{{name, 0, "is not UTF-8 text: convert it"}};
    return config::parse_services_file(*decoded, name, config::Scripts::allowed, &warnings);
}

bool looks_like_file(const std::string& word) {
    return word == "-" || word.find('/') != std::string::npos || word.ends_with(".toml") ||
           word.ends_with(".json") || word.ends_with(".hcl");
}

std::variant<Registrations, ApiFailure> from_file(const std::string& file) {
    if (std::error_code ignored; !looks_like_file(file) && !std::filesystem::exists(file, ignored))
        return ApiFailure{exit_failed,
                          "there is no file " + printable(file) +
                              ". To register a service of that name, add --port PORT"};
    Registrations read;
    const auto declared = read_services(file, read.warnings);
    if (const auto* errors = std::get_if<std::vector<config::ConfigError>>(&declared)) {
        std::string text;
        for (const auto& error : *errors)
            text += (text.empty() ? "" : "\n") + printable(config::format(error));
        return ApiFailure{exit_failed, text};
    }
    const auto& [services, node_checks, repairs] = std::get<config::ServicesFile>(declared);
    read.services = services;
    read.node_checks = node_checks;
    if (!repairs.empty())
        read.warnings.push_back(
            {name_of_file(file), 0, "\"repair\" has no effect: put the file into services.d"});
    if (services.empty() && node_checks.empty())
        return ApiFailure{exit_failed, name_of_file(file) + " declares no services or checks"};
    return read;
}

std::variant<Registrations, ApiFailure> read(const RegisterOptions& options) {
    if (!options.file.empty()) return from_file(options.file);
    if (options.service.definition.name.empty())
        return ApiFailure{exit_usage, "FILE, or a name with flags such as --port, is required"};
    auto service = read_service(options.service);
    if (auto* failure = std::get_if<ApiFailure>(&service)) return std::move(*failure);
    return Registrations{{std::get<ServiceDefinition>(service)}, {}, {}};
}

// Registers all or nothing: after a refusal, it deregisters the new ones again.
class Registering {
public:
    Registering(const Console& console, const ApiClient& api, bool replace_checks)
        : console_(console), api_(api), replace_checks_(replace_checks) {}

    std::optional<ApiFailure> run(const std::vector<Registration>& all) {
        if (auto failure = all.size() > 1 ? find_present() : std::nullopt) return failure;
        std::optional<ApiFailure> last;
        for (const auto& one : all) {
            const auto result = api_.put(path_of(one), one.body);
            if (const auto* failure = std::get_if<ApiFailure>(&result)) {
                auto message = (all.size() > 1 ? one.title + ": " : "") + failure->message;
                last = ApiFailure{failure->code, std::move(message)};
                if (failure->status >= 500)
                    continue;  // The agent has accepted it, and keeps trying.
                withdraw();
                return last;
            }
            print_warning(console_, "register", std::get<net::HttpReply>(result));
            done_.push_back(&one);
        }
        std::vector<CheckDefinition> checks;
        for (const auto* one : done_)
            checks.insert(checks.end(), one->checks.begin(), one->checks.end());
        await_first_results(console_, api_, std::move(checks));
        for (const auto* one : done_)
            console_.out << "registered " << printable(one->title) << "\n";
        return last;
    }

private:
    [[nodiscard]] std::string path_of(const Registration& one) const {
        if (one.is_check) return "/v1/agent/check/register";
        return std::string("/v1/agent/service/register") +
               (replace_checks_ ? "?replace-existing-checks" : "");
    }

    std::optional<ApiFailure> find_present() {
        for (const auto* path : {"/v1/agent/services", "/v1/agent/checks"}) {
            auto present = read_members(api_.get(path));
            if (auto* failure = std::get_if<ApiFailure>(&present)) return std::move(*failure);
            for (const auto& [id, one] : std::get<0>(present)) present_.insert(id);
        }
        return std::nullopt;
    }

    void withdraw() {
        for (const auto* one : done_) {
            if (present_.contains(one->id)) {
                console_.err << "roster register: " << printable(one->title)
                             << " existed before, and keeps its new definition\n";
                continue;
            }
            const auto* path =
                one->is_check ? "/v1/agent/check/deregister/" : "/v1/agent/service/deregister/";
            const auto result = api_.put(path + coord::percent_encode(one->id), "");
            if (const auto* failure = std::get_if<ApiFailure>(&result))
                complain(console_, "register", *failure);
        }
    }

    const Console& console_;
    const ApiClient& api_;
    bool replace_checks_;
    std::set<std::string> present_;  // ids
    std::vector<const Registration*> done_;
};

int register_unit(const Console& console, const RegisterOptions& options) {
    auto service = read_service(options.service);
    if (const auto* failure = std::get_if<ApiFailure>(&service))
        return complain(console, "register", *failure);
    auto& definition = std::get<ServiceDefinition>(service);
    definition.unit = options.unit;
    if (const auto warning = catalog::warn_of_service_meta(definition.meta); !warning.empty())
        console.err << "roster register: warning: " << warning << "\n";
    return write_drop_in(console, ApiClient(options.http_addr), std::move(definition));
}

int register_all(const Console& console, const RegisterOptions& options) {
    const auto fail = [&](const ApiFailure& failure) {
        return complain(console, "register", failure);
    };
    const auto registrations = read(options);
    if (const auto* failure = std::get_if<ApiFailure>(&registrations)) return fail(*failure);
    const auto& [services, node_checks, warnings] = std::get<Registrations>(registrations);
    for (const auto& warning : warnings)
        console.err << "roster register: warning: " << printable(config::format(warning)) << "\n";
    const ApiClient api(options.http_addr);
    if (!options.node.empty())
        return register_machine(
            console, api, {options.node, services, node_checks, options.replace_checks});
    std::vector<Registration> all;
    all.reserve(services.size() + node_checks.size());
    for (const auto& service : services) all.push_back(registration_of(service));
    for (const auto& check : node_checks) all.push_back(registration_of(check));
    const auto failure = Registering(console, api, options.replace_checks).run(all);
    if (failure) return fail(*failure);
    warn_of_unused_ports(console, api, services);
    return exit_ok;
}

// With flags that describe a service, the word is its name: `roster register web --port 8080`. A
// file of that name may well exist, such as the service's program.
void take_name(RegisterOptions& options, const std::vector<CLI::Option*>& flags) {
    const auto given = std::ranges::find_if(flags, [](auto* flag) { return flag->count() > 0; });
    if (options.file.empty() || given == flags.end()) return;
    if (looks_like_file(options.file))
        throw CLI::ValidationError((*given)->get_name(), "cannot be used with a file");
    if (!options.service.definition.name.empty())
        throw CLI::ValidationError("--name", "another argument is a name or a file as well");
    options.service.definition.name = std::exchange(options.file, {});
}

}  // namespace

void add_register_command(CLI::App& app, Choice& choice) {
    auto* command = app.add_subcommand("register", "Register a service with this agent");
    command->footer(
        R"(Without --unit or --ephemeral, the service stays registered until you run
'roster deregister'. You get a warning if nothing listens on its port.

Examples:
  roster register web --port 8080
  roster register web --port 8080 --check-http localhost:8080/health
  roster register --unit web --port 8080
  roster register --unit db --check-command 'pg_isready || exit 2' --interval 2s
  roster register services.toml)");
    const auto options = std::make_shared<RegisterOptions>();
    add_service_flags(*command, options->service);
    auto* unit = command
                     ->add_option("--unit",
                                  options->unit,
                                  "Register the service whenever this systemd unit is active. This "
                                  "writes a drop-in file, and needs root. If a file declares the "
                                  "unit's service, --unit alone only adds the drain before a stop")
                     ->type_name("UNIT");
    const auto flags = command->get_options();
    command
        ->add_option(
            "file",
            options->file,
            "A file of services: TOML, the API's JSON, or Consul's JSON or HCL; - for standard "
            "input. With options such as --port, it is the service's name instead")
        ->type_name("FILE|NAME");
    command
        ->add_option("--node",
                     options->node,
                     "Register the service for this machine, which has no agent; not with --unit")
        ->type_name("NODE")
        ->check([](const std::string& name) { return name.empty() ? "it is empty" : ""; }, "")
        ->excludes(unit);
    command->add_flag(
        "--replace-checks", options->replace_checks, "Remove the service's earlier checks");
    add_http_addr(*command, options->http_addr);
    command->callback([options, flags, &choice] {
        take_name(*options, flags);
        choice.command = [options, &console = choice.console] {
            return options->unit.empty() ? register_all(console, *options)
                                         : register_unit(console, *options);
        };
    });
}

}  // namespace agent::cli
