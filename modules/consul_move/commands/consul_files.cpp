// Tested by: tests/system/import_files_test.py
#include "modules/consul_move/commands/consul_files.hpp"

#include "agent/base/config/config.hpp"
#include "agent/base/config/config_error.hpp"
#include "agent/base/config/file.hpp"
#include "agent/base/config/settings/services.hpp"
#include "agent/base/config/texts.hpp"
#include "agent/base/host/network.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/console.hpp"
#include "coord/base/file.hpp"
#include "modules/consul_move/commands/address_template.hpp"
#include "modules/consul_move/commands/consul_config.hpp"
#include "modules/consul_move/commands/conversion.hpp"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <filesystem>
#include <net/if.h>
#include <string>
#include <sys/stat.h>
#include <system_error>
#include <utility>
#include <variant>
#include <vector>

namespace agent::cli::consul_move {
namespace {

namespace fs = std::filesystem;
using ImportErrors = std::vector<config::ConfigError>;

// Returns the files that Consul reads, in its order. `unread` receives the others.
config::Configured<std::vector<fs::path>> list_consul_files(const fs::path& source,
                                                            ImportErrors& unread) {
    constexpr std::size_t files_max = 1000;
    std::error_code error;
    if (!fs::is_directory(source, error)) return std::vector{source};
    std::vector<fs::path> files;
    for (fs::directory_iterator entry(source, error), end; !error && entry != end;
         entry.increment(error)) {
        const auto& path = entry->path();
        std::error_code is_dangling;
        if (entry->is_directory(is_dangling)) continue;
        if (path.native().ends_with(".json") || path.native().ends_with(".hcl"))
            files.push_back(path);
        else
            unread.push_back({path.string(), 0, "not read: Consul reads only *.json and *.hcl"});
        if (files.size() + unread.size() > files_max)
            return ImportErrors{{source.string(), 0, "has more than 1000 files"}};
    }
    if (error) return ImportErrors{{source.string(), 0, "cannot read: " + error.message()}};
    if (files.empty()) return ImportErrors{{source.string(), 0, "has no *.json or *.hcl file"}};
    std::ranges::sort(files);
    std::ranges::sort(unread, {}, &config::ConfigError::file);
    return files;
}

// Go lists the addresses by interface, and knows no labels such as "eth0:1".
HostAddresses read_host_addresses() {
    HostAddresses host{net::list_own_addresses(), {}};
    for (auto& own : host.all)
        own.interface.resize(std::min(own.interface.find(':'), own.interface.size()));
    std::ranges::stable_sort(
        host.all, {}, [](const auto& own) { return ::if_nametoindex(own.interface.c_str()); });
    if (const auto* own =
            net::find_address(host.all, host::linux_network().find_source_address({})))
        host.default_interface = own->interface;
    return host;
}

config::Configured<Conversion> convert_consul_files(const fs::path& source) {
    ImportErrors unread;
    const auto files = list_consul_files(source, unread);
    if (const auto* errors = std::get_if<ImportErrors>(&files)) return *errors;
    auto texts = config::read_all_texts(std::get<std::vector<fs::path>>(files));
    if (const auto* errors = std::get_if<ImportErrors>(&texts)) return *errors;
    auto converted = convert_consul_config(
        std::get<std::vector<config::ConfigText>>(texts), read_host_addresses(), source.string());
    if (auto* done = std::get_if<Conversion>(&converted))
        done->remarks.insert(done->remarks.end(), unread.begin(), unread.end());
    return converted;
}

// Returns what `roster validate` would say about the files on this host.
ImportErrors find_import_faults(const Choice& choice, const Conversion& conversion) {
    const std::string name = "roster.toml";
    auto read = config::parse_config({{name, conversion.files.at(name)}});
    if (const auto* errors = std::get_if<ImportErrors>(&read)) return *errors;
    auto& settings = std::get<config::Config>(read);
    config::complete(settings);
    ImportErrors faults;
    if (choice.find_faults)
        for (auto& fault : choice.find_faults(settings))
            faults.push_back({name, 0, std::move(fault)});
    const auto scripts = settings.checks.enable_local_script_checks ? config::Scripts::allowed
                                                                    : config::Scripts::refused;
    for (const auto& [path, text] : conversion.files) {
        if (!path.starts_with("services.d/")) continue;
        const auto declared = config::parse_services_file(text, path, scripts);
        if (const auto* errors = std::get_if<ImportErrors>(&declared))
            faults.insert(faults.end(), errors->begin(), errors->end());
    }
    return faults;
}

// Checks may have passwords, so others cannot read the files.
bool write_imported(const Console& console, const Conversion& conversion, const fs::path& into) {
    ::umask(::umask(0) | 022U);  // The root helper refuses folders that others can write.
    std::vector<fs::path> created;
    try {
        for (const auto& [name, text] : conversion.files) {
            if (!fs::exists(fs::symlink_status(into / name))) continue;
            console.err << "roster import: " << printable((into / name).string())
                        << " exists, so nothing is written\n";
            return false;
        }
        for (const auto& [name, text] : conversion.files) {
            const auto path = into / name;
            fs::path folder;
            for (const auto& part : path.parent_path())
                if (fs::create_directory(folder /= part)) created.push_back(folder);
            coord::File file(path, coord::File::Mode::create);
            created.push_back(path);
            file.write_at(0, text);
            if (::fchmod(file.descriptor(), S_IRUSR | S_IWUSR | S_IRGRP) != 0)
                throw std::system_error(errno, std::generic_category(), path.string());
        }
    } catch (const std::system_error& unwritable) {
        for (std::error_code ignored; !created.empty(); created.pop_back())
            fs::remove(created.back(), ignored);
        console.err << "roster import: " << printable(unwritable.what())
                    << ", so nothing is written\n";
        return false;
    }
    for (const auto& [name, text] : conversion.files)
        console.out << printable((into / name).string()) << "\n";
    return true;
}

}  // namespace

int import_consul_files(const Choice& choice, const fs::path& source, const fs::path& into) {
    const auto& console = choice.console;
    const auto converted = convert_consul_files(source);
    if (const auto* errors = std::get_if<ImportErrors>(&converted)) {
        for (const auto& error : *errors) console.err << format(error) << "\n";
        return exit_failed;
    }
    const auto& conversion = std::get<Conversion>(converted);
    if (into.empty()) {
        for (const auto& [name, text] : conversion.files)
            console.out << "# ==> " << printable(name) << " <==\n" << text << "\n";
    } else if (!write_imported(console, conversion, into)) {
        return exit_failed;
    }
    console.out.flush();
    for (const auto& remark : conversion.remarks) console.err << format(remark) << "\n";
    const auto faults = find_import_faults(choice, conversion);
    for (const auto& fault : faults)
        console.err << config::format(
                           {fault.file, fault.line, "NOT VALID: " + fault.without_value()})
                    << "\n";
    if (conversion.losses == 0 && faults.empty()) return exit_ok;
    console.err
        << "roster import: with these files, something will stop working: see the lines with NOT\n";
    return exit_failed;
}

}  // namespace agent::cli::consul_move
