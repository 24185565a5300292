#include "agent/cli/commands.hpp"
#include "agent/cli/version.hpp"

#include <CLI/CLI.hpp>
#include <fstream>
#include <memory>
#include <re2/re2.h>
#include <string>
#include <string_view>

namespace agent::cli {
namespace {

namespace fs = std::filesystem;

// Escapes text for roff, with hyphens that can be copied.
std::string roff(std::string_view text) {
    std::string safe;
    bool at_line_start = true;
    for (const char c : text) {
        if (at_line_start && (c == '.' || c == '\'')) safe += "\\&";
        at_line_start = c == '\n';
        if (c == '\\') {
            safe += "\\e";
        } else if (c == '-') {
            safe += "\\-";
        } else if (c == '"') {
            safe += "\\(dq";  // A plain one groups the words of a request.
        } else {
            safe += c;
        }
    }
    return safe;
}

std::string heading(std::string_view page, char section, std::string_view about) {
    const std::string name(page);
    return ".TH \"" + name + "\" " + section + " \"\" \"Roster " + roster_version +
           "\"\n.SH NAME\n" + roff(name) + " \\- " + roff(about) + "\n";
}

std::string paragraph(std::string_view text) {
    return text.empty() ? std::string() : ".PP\n.nf\n" + roff(text) + "\n.fi\n";
}

std::string usage(const CLI::App& command, const std::string& called) {
    std::string line = ".B " + roff(called) + "\n";
    if (!command.get_subcommands({}).empty()) line += "COMMAND\n";
    line += "[OPTIONS]\n";
    for (const auto* option : command.get_options()) {
        if (!option->get_positional()) continue;
        const auto name =
            option->get_type_name().empty() ? option->get_name() : option->get_type_name();
        line += ".I " + roff(option->get_required() ? name : "[" + name + "]") + "\n";
    }
    return line + ".br\n";
}

std::string options(const CLI::App& command) {
    std::string list;
    for (const auto* option : command.get_options()) {
        if (option->get_positional() || option->get_group().empty()) continue;
        list += ".TP\n.B " + roff(option->get_name(false, true));
        if (option->get_items_expected_max() > 0) list += " " + roff(option->get_type_name());
        list += "\n" + roff(option->get_description());
        if (!option->get_default_str().empty()) {
            list += " (default: " + roff(option->get_default_str()) + ")";
        }
        list += "\n";
    }
    return list;
}

bool is_shown(const CLI::App* command) { return !command->get_group().empty(); }

void describe_command(const CLI::App& command, const std::string& called, std::string& page) {
    page += ".SH \"" + roff(called) + "\"\n" + usage(command, called) + ".PP\n" +
            roff(command.get_description()) + "\n" + options(command) +
            paragraph(command.get_footer());
    for (const auto* below : command.get_subcommands(is_shown)) {
        describe_command(*below, called + " " + below->get_name(), page);
    }
}

std::string overview(const CLI::App& app) {
    auto page = heading("roster", '1', app.get_description()) + ".SH SYNOPSIS\n" +
                usage(app, "roster") + ".SH COMMANDS\n";
    std::string group;
    for (const auto* command : app.get_subcommands(is_shown)) {
        if (command->get_group() != group) page += ".SS \"" + command->get_group() + "\"\n";
        group = command->get_group();
        page += ".TP\n.BR roster\\-" + command->get_name() + " (1)\n" +
                roff(command->get_description()) + "\n";
    }
    return page + ".SH OPTIONS\n" + options(app) + ".SH NOTES\n" + paragraph(app.get_footer()) +
           ".SH SEE ALSO\n.BR roster.toml (5)\n";
}

// The commented configuration as a page: "#key = value   # what it is" below its [table].
std::string configuration_page(std::istream& commented) {
    static const RE2 table(R"(^#? *(\[\[?[a-z._]+\]\]?) *(?:# *(.*))?$)");
    static const RE2 key(R"(^# *([a-z_]+ = .*?)(?: +# (.*))?$)");
    auto page =
        heading("roster.toml", '5', "configuration of the Roster agent") + ".SH DESCRIPTION\n";
    for (std::string line; std::getline(commented, line);) {
        std::string name;
        std::string comment;
        if (RE2::FullMatch(line, table, &name, &comment)) {
            page += ".SH \"" + roff(name) + "\"\n" + roff(comment) + "\n";
        } else if (RE2::FullMatch(line, key, &name, &comment)) {
            page += ".TP\n.B " + roff(name) + "\n" + roff(comment) + "\n";
        } else if (line.starts_with('#')) {
            page += roff(line.substr(line.find_first_not_of("# "))) + "\n.br\n";
        }
    }
    return page + ".SH SEE ALSO\n.BR roster (1)\n";
}

bool write(const fs::path& file, const std::string& page) {
    std::ofstream out(file);
    out << page;
    out.close();
    return out.good();
}

int write_manual(const Console& console,
                 const CLI::App& app,
                 const fs::path& folder,
                 const fs::path& configuration) {
    std::error_code failed;
    fs::create_directories(folder / "man1", failed);
    fs::create_directories(folder / "man5", failed);
    bool good = write(folder / "man1/roster.1", overview(app));
    for (const auto* command : app.get_subcommands(is_shown)) {
        const auto name = "roster-" + command->get_name();
        auto page = heading(name, '1', command->get_description());
        describe_command(*command, "roster " + command->get_name(), page);
        good =
            write(folder / "man1" / (name + ".1"), page + ".SH SEE ALSO\n.BR roster (1)\n") && good;
    }
    std::ifstream commented(configuration);
    good = commented && write(folder / "man5/roster.toml.5", configuration_page(commented)) && good;
    if (good) return exit_ok;
    console.err << "roster manual: cannot write the pages to " << folder.string() << "\n";
    return exit_failed;
}

}  // namespace

void add_manual_command(CLI::App& app, Choice& choice) {
    auto* command = app.add_subcommand("manual", "Write the manual pages");
    const auto folder = std::make_shared<fs::path>();
    const auto configuration = std::make_shared<fs::path>();
    command->add_option("folder", *folder, "Gets man1/ and man5/")->required();
    command->add_option("configuration", *configuration, "A commented roster.toml")->required();
    command->callback([&app, &choice, folder, configuration] {
        choice.command = [&app, folder, configuration, &console = choice.console] {
            return write_manual(console, app, *folder, *configuration);
        };
    });
}

}  // namespace agent::cli
