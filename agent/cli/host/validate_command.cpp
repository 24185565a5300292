#include "agent/cli/commands.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <memory>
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

// Reports problems that are not errors yet.
void print_warnings(const Console& console,
                    const std::string& file,
                    const config::Configured<config::Config>& configured) {
    const auto* config = std::get_if<config::Config>(&configured);
    if (config == nullptr) return;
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

enum class FileKind { whole, services };

bool validate_services(const Console& console, const std::string& file) {
    std::vector<config::ConfigError> warnings;
    const auto declared = config::load_services_file(file, config::Scripts::allowed, &warnings);
    for (const auto& warning : warnings)
        console.err << printable(warning.file) << ":" << warning.line
                    << ": warning: " << printable(warning.message) << "\n";
    return print(console, file, declared);
}

// A file in a directory named services.d declares only services and checks, and so does one in JSON or
// HCL. In any other directory, roster.toml is a whole configuration.
bool validate_file(const Choice& choice, const fs::path& file, FileKind kind) {
    const auto& console = choice.console;
    std::error_code unknown;
    const auto folder = fs::weakly_canonical(file, unknown).parent_path().filename();
    const bool is_main = file.filename() == "roster.toml";
    const bool is_foreign = file.extension() == ".json" || file.extension() == ".hcl";
    if (folder == "services.d" || is_foreign || (kind == FileKind::services && !is_main))
        return validate_services(console, file.string());
    auto config = config::load_config(file);
    add_faults(choice.find_faults, file.string(), config);
    print_warnings(console, file.string(), config);
    return print(console, file.string(), config);
}

bool validate_folder(const Choice& choice, const fs::path& folder) {
    const auto& console = choice.console;
    std::vector<fs::path> files;
    std::error_code error;
    for (fs::directory_iterator entry(folder, error), end; !error && entry != end;
         entry.increment(error)) {
        if (config::is_services_file(entry->path())) files.push_back(entry->path());
    }
    if (error) {
        console.err << printable(folder.string()) << ": " << error.message() << "\n";
        return false;
    }
    if (files.empty()) {
        console.err << printable(folder.string()) << ": contains no *.toml, *.json or *.hcl file\n";
        return false;
    }
    std::sort(files.begin(), files.end());
    bool all = true;
    for (const auto& file : files) {
        all = validate_file(choice, file, FileKind::services) && all;
    }
    return all;
}

// The files of roster.d are parts of the roster.toml beside it, so the whole configuration is checked.
std::string whole_of(const std::string& given) {
    std::error_code unknown;
    const auto path = fs::weakly_canonical(given, unknown);
    for (const auto& folder : {path, path.parent_path()}) {
        if (folder.filename() == "roster.d") return folder.parent_path() / "roster.toml";
    }
    return given;
}

int validate_all(const Choice& choice, const std::vector<std::string>& files) {
    bool all = true;
    for (const auto& given : files) {
        std::error_code unknown;
        if (!fs::exists(given, unknown)) {
            choice.console.err << printable(given) << ": no such file or directory\n";
            all = false;
            continue;
        }
        const auto file = whole_of(given);
        const bool is_folder = fs::is_directory(file, unknown);
        all = (is_folder ? validate_folder(choice, file)
                         : validate_file(choice, file, FileKind::whole)) &&
              all;
    }
    return all ? exit_ok : exit_failed;
}

}  // namespace

void add_validate_command(CLI::App& app, Choice& choice) {
    auto* command =
        app.add_subcommand("validate", "Check configuration files, and report all errors");
    const auto files = std::make_shared<std::vector<std::string>>();
    command
        ->add_option(
            "files", *files, "roster.toml, files of a services.d, or a directory of such files")
        ->type_name("FILE")
        ->required();
    command->callback([files, &choice] {
        choice.command = [files, &choice] { return validate_all(choice, *files); };
    });
}

}  // namespace agent::cli
