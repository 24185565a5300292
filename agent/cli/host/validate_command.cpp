#include "agent/base/config/agent_arguments.hpp"
#include "agent/base/config/config.hpp"
#include "agent/base/config/environment.hpp"
#include "agent/base/config/overlooked.hpp"
#include "agent/base/config/repairs.hpp"
#include "agent/base/config/sinks.hpp"
#include "agent/base/host/program_rights.hpp"
#include "agent/base/model/secret_text.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "agent/cluster/authority/shared_secret.hpp"
#include "agent/discovery/catalog/meta_settings.hpp"
#include "agent/discovery/sinks/sink_pace.hpp"
#include "agent/discovery/sinks/template_sink.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <unistd.h>
#include <utility>

namespace agent::cli {
namespace {

namespace fs = std::filesystem;

template <class T>
bool print(const Console& console,
           const std::string& file,
           const config::Configured<T>& configured) {
    const auto* errors = std::get_if<std::vector<config::ConfigError>>(&configured);
    if (errors == nullptr) {
        console.out << printable(file) << ": ok\n";
        return true;
    }
    for (const auto& error : *errors) console.err << printable(format(error)) << "\n";
    return false;
}

// Adds errors that only the users of the configuration can find.
void add_faults(const config::FindFaults& find_faults,
                const std::string& file,
                config::Configured<config::Config>& configured) {
    const auto* config = std::get_if<config::Config>(&configured);
    if (config == nullptr || !find_faults) return;
    std::vector<config::ConfigError> errors;
    for (auto& fault : find_faults(*config)) errors.push_back({file, 0, std::move(fault)});
    if (!errors.empty()) configured = std::move(errors);
}

// Only warns of a template that is missing or forbidden: the agent may have another machine or user.
std::vector<std::string>
check_templates(const Console& console, const std::string& file, const config::Config& config) {
    std::vector<std::string> errors;
    for (const auto& sink : config.sinks) {
        const auto fault = sinks::find_template_fault(sink);
        if (!fault) continue;
        if (fault->kind == sinks::TemplateFault::Kind::wrong)
            errors.push_back(fault->text);
        else
            console.err << printable(file) << ": warning: " << printable(fault->text) << "\n";
    }
    return errors;
}

std::string warn_of_meta(const ServiceDefinition& service) {
    const auto warning = catalog::warn_of_service_meta(service.meta);
    return warning.empty() ? "" : "service \"" + service.id + "\": " + warning;
}

// Finds what the agent starts with, but what cannot work.
class UseValidation {
public:
    UseValidation(const Choice& choice, std::string file)
        : console_(choice.console), extensions_(choice.extensions), file_(std::move(file)) {}

    // Prints the warnings, and returns the errors.
    std::vector<std::string> operator()(const config::Config& config) {
        errors_ = check_templates(console_, file_, config);
        check_join_files(config);
        const Validation validation{std::bind_front(&UseValidation::report, this),
                                    std::bind_front(&UseValidation::warn, this)};
        for (const auto validate : extensions_.validations) validate(config, validation);
        check_places(config);
        for (const auto& service : config.services) warn(warn_of_meta(service));
        return errors_;
    }

private:
    void check_places(const config::Config& config) {
        std::error_code unknown;
        if (::access((config.data_dir / "").c_str(), F_OK) != 0 && errno == ENOTDIR)
            report("data_dir cannot be a directory: " + config.data_dir.string(), {});
        check_listeners(config);
        for (const auto& sink : config.sinks) {
            if (sink.into.has_parent_path() && !fs::exists(sink.into.parent_path(), unknown) &&
                !unknown)
                warn("the folder of the sink " + sink.name +
                     " does not exist: " + sink.into.parent_path().string());
            warn(config::find_other_braces(
                "\"validate\" of the sink " + sink.name, sink.validate, "{candidate}"));
            warn(sinks::warn_of_long_wait(sink));
        }
    }

    void check_listeners(const config::Config& config) {
        auto places = config.http.listen;
        const auto add = [&](const auto& more) {
            places.insert(places.end(), more.begin(), more.end());
        };
        add(config.http.tls_listen);
        if (config.dns.enabled) add(config.dns.listen);
        if (config.coord.connect.empty()) add(config.coord.listen);
        std::map<std::uint16_t, std::set<std::string>> hosts;  // by port
        for (const auto& text : places) {
            const auto place = net::parse_host_port(text);
            if (!place || place->port == 0 || text.starts_with("unix:")) continue;
            auto& taken = hosts[place->port];
            const auto is_v4 = [](const std::string& host) {
                return host.find(':') == std::string::npos;
            };
            const bool overlaps = place->host == "0.0.0.0"
                                      ? std::ranges::any_of(taken, is_v4)
                                      : is_v4(place->host) && taken.contains("0.0.0.0");
            if (!taken.insert(place->host).second || overlaps)
                report("another listener of the agent has the port of " + text, {});
        }
    }

    // A host needs these until it has joined. A server goes on using the secret, to admit others.
    void check_join_files(const config::Config& config) {
        const auto& secret_file = config.cluster.secret_file;
        const auto& token_file = config.cluster.token_file;
        std::error_code unknown;  // Another user cannot look into the data directory.
        const bool has_joined = fs::exists(config.data_dir / "authority", unknown) || unknown;
        const auto fault = secret_file.empty() ? "" : authority::read_secret(secret_file).error;
        if (!fault.empty() && has_joined) warn("cluster.secret_file: " + fault);
        if (has_joined) return;
        if (!fault.empty()) report("cluster.secret_file: " + fault, {secret_file});
        if (token_file.empty()) return;
        const auto token = authority::read_tokens(token_file);
        if (!token.error.empty()) report("cluster.token_file: " + token.error, {token_file});
    }

    // Only warns if this user may not read one of the files: the agent has another user.
    void report(const std::string& fault, const std::vector<fs::path>& files) {
        const auto is_forbidden = [](const fs::path& path) {
            return ::access(path.c_str(), R_OK) != 0 && errno == EACCES;
        };
        if (std::ranges::any_of(files, is_forbidden))
            warn(fault);
        else if (!fault.empty())
            errors_.push_back(fault);
    }

    void warn(const std::string& fault) const {
        if (!fault.empty())
            console_.err << printable(file_) << ": warning: " << printable(fault) << "\n";
    }

    const Console& console_;
    const Extensions& extensions_;
    std::string file_;
    std::vector<std::string> errors_;
};

// Reports problems that are not errors yet.
void print_warnings(const Console& console,
                    const std::string& file,
                    const config::Configured<config::Config>& configured) {
    const auto* config = std::get_if<config::Config>(&configured);
    if (config == nullptr) return;
    if (const auto fault = host::find_command_fault("[alerts]", config->alerts.command);
        !fault.empty())
        console.err << printable(file) << ": warning: " << printable(fault) << "\n";
    const auto& coord = config->coord;
    const auto* const peers = coord.peer_tls ? &*coord.peer_tls : nullptr;
    for (const auto* files : {&coord.tls.files, &coord.connect_tls.files, peers}) {
        if (files == nullptr || files->certificate.empty()) continue;
        const auto warning = ::coord::find_warning(*files);
        if (warning.empty()) continue;
        console.err << printable(file) << ": warning: " << files->certificate.string() << ": "
                    << warning << "\n";
    }
}

// The agent goes by where a link is, not by where it leads.
fs::path location_of(const fs::path& given) {
    std::error_code unknown;
    const bool goes_up = std::find(given.begin(), given.end(), "..") != given.end();
    auto path = fs::absolute(given, unknown);
    const bool is_file = !fs::is_directory(path, unknown);
    if (goes_up)
        path = is_file ? fs::weakly_canonical(path.parent_path(), unknown) / path.filename()
                       : fs::weakly_canonical(path, unknown);
    path = path.lexically_normal();
    return path.has_filename() ? path : path.parent_path();
}

bool is_hidden_file(const fs::path& file) { return file.filename().string().starts_with('.'); }

bool is_part_file(const fs::path& file) {
    return file.extension() == ".toml" && !is_hidden_file(file);
}

using config::unread_part;
using config::unread_services;

std::vector<fs::path> sorted_entries(const fs::path& folder, std::error_code& error) {
    std::vector<fs::path> entries;
    for (fs::directory_iterator entry(folder, error), end; !error && entry != end;
         entry.increment(error))
        entries.push_back(entry->path());
    std::sort(entries.begin(), entries.end());
    return entries;
}

// As an agent with --config would read it here. Without a file, as one without --config would.
config::Configured<config::Config> load_with_variables(const std::optional<fs::path>& file) {
    config::AgentArguments arguments;
    arguments.config = file;
    if (!file) return config::configure(arguments);
    const auto texts = config::read_texts(arguments);
    if (const auto* errors = std::get_if<std::vector<config::ConfigError>>(&texts)) return *errors;
    return config::parse_config(std::get<std::vector<config::ConfigText>>(texts));
}

// Returns the configuration beside a directory named services.d, if there is a valid one.
std::optional<config::Config> find_config_of(const fs::path& folder) {
    if (folder.filename() != "services.d") return std::nullopt;
    auto read = load_with_variables(folder.parent_path() / "roster.toml");
    auto* config = std::get_if<config::Config>(&read);
    return config == nullptr ? std::nullopt : std::optional(std::move(*config));
}

// Checks files that declare only services and checks, and what they say of each other.
class ServicesValidation {
public:
    // `config` has the commands, and says whether scripts may run; null: it is not known.
    ServicesValidation(const Console& console, const config::Config* config)
        : console_(console), config_(config) {
        if (config != nullptr) note("the configuration", {config->services, config->node_checks});
    }

    bool validate(const std::string& file) {
        const bool has_scripts = config_ == nullptr || config_->checks.enable_local_script_checks;
        std::vector<config::ConfigError> warnings;
        const auto read = config::load_services_file(
            file,
            has_scripts ? config::Scripts::allowed : config::Scripts::refused,
            &warnings,
            config_ == nullptr ? nullptr : &config_->repair_commands);
        for (const auto& warning : warnings)
            warn(file + ":" + std::to_string(warning.line), warning.message);
        if (const auto* declared = std::get_if<config::ServicesFile>(&read)) {
            note(file, *declared);
            for (const auto& service : declared->services)
                if (const auto text = warn_of_meta(service); !text.empty()) warn(file, text);
        }
        return print(console_, file, read);
    }

    // Call it after all files of a directory.
    void warn_of_missing_services() const {
        for (const auto& [service, file] : named_) {
            if (owners_.contains("service \"" + service + "\"")) continue;
            warn(file,
                 "a check names the service \"" + service + "\", which no valid file declares");
        }
    }

    void warn(const std::string& place, const std::string& message) const {
        console_.err << printable(place) << ": warning: " << printable(message) << "\n";
    }

private:
    void note(const std::string& file, const config::ServicesFile& declared) {
        const auto own = [&](const std::string& what) {
            const auto [owner, is_new] = owners_.emplace(what, file);
            if (!is_new) warn(file, what + " is also declared by " + owner->second);
        };
        const auto find_program = [&](const CheckDefinition& check) {
            if (check.kind == CheckKind::docker && config_ != nullptr &&
                !config_->follows_containers)
                warn(file, "the check " + check.id + " needs containers.socket");
            if (check.kind != CheckKind::script) return;
            const auto fault = host::find_command_fault("the check " + check.id, check.args);
            if (!fault.empty()) warn(file, fault);
        };
        for (const auto& service : declared.services) {
            own("service \"" + service.id + "\"");
            std::ranges::for_each(service.checks, find_program);
        }
        for (const auto& check : declared.node_checks) {
            find_program(check);
            own("check \"" + check.id + "\"");
            if (!check.service_id.empty()) named_.emplace(check.service_id, file);
        }
        for (const auto& rule : declared.repairs) {
            if (config_ != nullptr || rule.action == config::restart_action) continue;
            warn(file,
                 "the repair command \"" + rule.action +
                     "\" is not checked: that needs a valid roster.toml beside services.d");
        }
    }

    const Console& console_;
    const config::Config* config_;
    std::map<std::string, std::string> owners_;  // the file of each service and check
    std::map<std::string, std::string> named_;   // a file whose check names this service
};

bool validate_whole(const Choice& choice, const fs::path& file);

// `config`: the configuration whose services.d this is. Without it, the directory must have files,
// and one of them may be roster.toml.
bool validate_folder(const Choice& choice, const fs::path& folder, const config::Config* config) {
    const auto& console = choice.console;
    std::error_code error;
    const auto entries = sorted_entries(folder, error);
    if (config != nullptr && error == std::errc::no_such_file_or_directory) return true;
    if (error) {
        console.err << printable(folder.string()) << ": " << error.message() << "\n";
        return false;
    }
    if (config == nullptr &&
        std::none_of(entries.begin(), entries.end(), config::is_services_file)) {
        console.err << printable(folder.string()) << ": contains no *.toml, *.json or *.hcl file\n";
        return false;
    }
    const bool is_watched = config != nullptr || location_of(folder).filename() == "services.d";
    const auto beside = config == nullptr ? find_config_of(location_of(folder)) : std::nullopt;
    ServicesValidation services(console, beside ? &*beside : config);
    bool all = true;
    for (const auto& file : entries) {
        if (!is_watched && file.filename() == "roster.toml")
            all = validate_whole(choice, file) && all;
        else if (config::is_services_file(file))
            all = services.validate(file.string()) && all;
        else if (is_watched && !is_hidden_file(file))
            services.warn(file.string(), unread_services);
    }
    services.warn_of_missing_services();
    return all;
}

// Checks all that an agent reads with this file: roster.d and services.d, too.
bool validate_whole(const Choice& choice, const fs::path& file) {
    const auto& console = choice.console;
    auto read = load_with_variables(file);
    add_faults(choice.find_faults, file.string(), read);
    print_warnings(console, file.string(), read);
    add_faults(UseValidation(choice, file.string()), file.string(), read);
    std::error_code reported;
    for (const auto& part : sorted_entries(file.parent_path() / "roster.d", reported)) {
        if (is_part_file(part) || is_hidden_file(part)) continue;
        console.err << printable(part.string()) << ": warning: " << unread_part << "\n";
    }
    if (!print(console, file.string(), read)) return false;
    const auto& config = std::get<config::Config>(read);
    return validate_folder(choice, config.services_dir, &config);
}

// The files of roster.d are parts of the roster.toml beside it. A file in services.d declares only
// services and checks, and so does one in JSON or HCL. Any other file is a whole configuration.
bool validate_given(const Choice& choice, const std::string& given) {
    const auto refuse = [&](const char* why) {
        choice.console.err << printable(given) << ": " << why << "\n";
        return false;
    };
    std::error_code unknown;
    if (!fs::exists(given, unknown)) {
        choice.console.err << printable(name_missing_file(given))
                           << ": no such file or directory\n";
        return false;
    }
    const auto path = location_of(given);
    const auto folder = path.parent_path();
    if (path.filename() == "roster.d") return validate_whole(choice, folder / "roster.toml");
    if (folder.filename() == "roster.d") {
        if (!is_part_file(path)) return refuse(unread_part);
        return validate_whole(choice, folder.parent_path() / "roster.toml");
    }
    if (fs::is_directory(path, unknown)) return validate_folder(choice, given, nullptr);
    const bool is_watched = folder.filename() == "services.d";
    if (!is_watched && path.extension() != ".json" && path.extension() != ".hcl")
        return validate_whole(choice, given);
    const auto config = find_config_of(folder);
    ServicesValidation services(choice.console, config ? &*config : nullptr);
    if (is_watched && !config::is_services_file(path)) services.warn(given, unread_services);
    return services.validate(given);
}

// Checks what `roster agent` reads without flags. An image has no file.
bool validate_default(const Choice& choice) {
    std::error_code unknown;
    if (fs::exists(config::default_config, unknown))
        return validate_whole(choice, config::default_config);
    const std::string origin = "the environment";
    auto read = load_with_variables(std::nullopt);
    add_faults(choice.find_faults, origin, read);
    print_warnings(choice.console, origin, read);
    add_faults(UseValidation(choice, origin), origin, read);
    if (!print(choice.console, origin, read)) return false;
    const auto& config = std::get<config::Config>(read);
    return validate_folder(choice, config.services_dir, &config);
}

int validate_all(const Choice& choice, const std::vector<std::string>& files) {
    for (const auto& unknown : config::find_unknown(config::own_variables()))
        choice.console.err << "roster validate: warning: " << format(unknown) << "\n";
    for (const auto& warning : config::warn_of_literal_folders())
        choice.console.err << "roster validate: warning: " << warning << "\n";
    bool all = !files.empty() || validate_default(choice);
    for (const auto& given : files) all = validate_given(choice, given) && all;
    return all ? exit_ok : exit_failed;
}

}  // namespace

void add_validate_command(CLI::App& app, Choice& choice) {
    auto* command =
        app.add_subcommand("validate", "Check configuration files and variables for errors");
    command->footer(
        R"(Examples:
  roster validate
  roster validate /etc/roster/services.d/web.toml)");
    const auto files = std::make_shared<std::vector<std::string>>();
    command
        ->add_option("files",
                     *files,
                     "A roster.toml (with its directories), files of services, or a directory "
                     "(default: the files that the agent reads)")
        ->type_name("FILE");
    command->callback([files, &choice] {
        choice.command = [files, &choice] { return validate_all(choice, *files); };
    });
}

}  // namespace agent::cli
