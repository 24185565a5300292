#include "agent/cli/api_client.hpp"
#include "agent/cli/cluster/stored_text.hpp"
#include "agent/cli/cluster/unfinished_file.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/table.hpp"
#include "coord/base/file.hpp"
#include "coord/server/backup_folder.hpp"
#include "coord/server/stored_state.hpp"

#include <CLI/CLI.hpp>
#include <cerrno>
#include <cstring>
#include <exception>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <unistd.h>

namespace agent::cli {
namespace {

namespace fs = std::filesystem;

struct SnapshotOptions {
    std::string http_addr;
    std::string file;
    bool stale = false;
    bool json = false;
    bool force = false;
    CoreDirectory where;
};

// Adds "roster snapshot NAME".
template <class Work>
int reported(const Console& console, const char* name, Work work) {
    try {
        return work();
    } catch (const std::exception& failure) {
        console.err << "roster snapshot " << name << ": " << printable(failure.what()) << "\n";
        return exit_failed;
    }
}

// Writes the snapshot to `out`. Returns the exit code.
int download(const Console& console, const SnapshotOptions& options, std::ostream& out) {
    const auto result =
        ApiClient(options.http_addr)
            .download(options.stale ? "/v1/snapshot?stale" : "/v1/snapshot",
                      [&out](std::string_view piece) {
                          out.write(piece.data(), static_cast<std::streamsize>(piece.size()));
                          return out.good();
                      });
    out.flush();
    const auto name = options.file == "-" ? "standard output" : options.file;
    if (!out) return complain(console, "snapshot save", {exit_failed, "cannot write " + name});
    const auto* failure = std::get_if<ApiFailure>(&result);
    return failure == nullptr ? exit_ok : complain(console, "snapshot save", *failure);
}

// Follows symbolic links, also to a file that does not exist yet.
fs::path find_target(fs::path path) {
    constexpr int links_max = 40;
    for (int i = 0; i < links_max && fs::is_symlink(path); ++i)
        path = path.parent_path() / fs::read_symlink(path);
    return path;
}

// Gives a file its name only when it is complete. Pipes and devices get a stream.
int save(const Console& console, const SnapshotOptions& options) {
    if (options.file == "-") return download(console, options, exact(console.out));
    std::error_code unknown;
    const auto status = fs::status(options.file, unknown);
    if (fs::exists(status) && !fs::is_regular_file(status)) {
        std::ofstream stream(options.file, std::ios::binary);
        return download(console, options, stream);
    }
    const auto target = find_target(options.file);
    UnfinishedFile unfinished(target.string() + ".unfinished");
    const int code = download(console, options, unfinished.out());
    if (code != exit_ok) return code;
    const auto saved = coord::inspect_snapshot(unfinished.path());
    unfinished.keep_as(target);
    console.out << options.file << ": index " << saved.index << ", " << saved.all.znodes
                << " znodes, " << fs::file_size(target) << " bytes\n";
    return exit_ok;
}

// The snapshot to read: a file, or "-" for standard input. It is opened at once, because root may be
// allowed to read it while the agent's user is not.
class Source {
public:
    explicit Source(fs::path name) : name_(std::move(name)) {
        if (name_ == "-") return;
        file_.open(name_, std::ios::binary);
        if (!file_)
            throw std::runtime_error("cannot read " + name_.string() + ": " + std::strerror(errno));
    }

    // Returns a file that this process can read more than once: a copy in `folder` if necessary.
    const fs::path& readable_in(const fs::path& folder) {
        auto& in = name_ == "-" ? std::cin : file_;
        refuse_other_files(in);
        if (::euidaccess(name_.c_str(), R_OK) == 0 && fs::is_regular_file(name_)) return name_;
        coord::make_directory(folder);
        copy_.emplace(folder / ("roster-snapshot-" + std::to_string(::getpid())));
        auto& out = copy_->out();
        out << begin_ << in.rdbuf() << std::flush;
        if (!out) throw std::runtime_error("cannot copy the snapshot to " + folder.string());
        return copy_->path();
    }

private:
    // Without this check, other files would be reported as damaged snapshots.
    void refuse_other_files(std::istream& in) {
        constexpr std::string_view magic = "RSTRSNP";  // at the start of every format
        begin_.resize(magic.size());
        in.read(begin_.data(), static_cast<std::streamsize>(begin_.size()));
        if (begin_ == magic) return;
        auto why = (name_ == "-" ? "standard input" : name_.string()) + " is not a Roster snapshot";
        if (begin_.starts_with("\x1f\x8b"))
            why += ". It is compressed with gzip, as a snapshot of Consul is. Roster cannot read "
                   "those: restore it in a Consul cluster, and run 'roster import consul URL'. If "
                   "you have compressed it yourself, unpack it";
        throw std::runtime_error(why);
    }

    const fs::path name_;
    std::ifstream file_;
    std::string begin_;  // already read
    std::optional<UnfinishedFile> copy_;
};

// Returns the newest backup in the folder that is whole.
fs::path find_good_backup(const Console& console, const fs::path& folder) {
    for (const auto& backup : coord::find_backups(folder)) {
        try {
            coord::verify_snapshot(backup.path);
            console.out << "restoring " << backup.path.string() << "\n";
            return backup.path;
        } catch (const std::exception&) {
            console.err << backup.path.string()
                        << " is damaged or unreadable: trying an older backup\n";
        }
    }
    throw std::runtime_error("no intact backup in " + folder.string() +
                             ": give a file, or another folder");
}

int restore(const Console& console, const SnapshotOptions& options) {
    std::string fault;
    const auto core = find_core(options.where, fault);
    if (!core) {
        console.err << "roster snapshot restore: " << printable(fault) << "\n";
        return exit_failed;
    }
    if (!options.force && fs::exists(core->path / "raft")) {
        console.err << "roster snapshot restore: " << core->path.string()
                    << " already has a server's data: use --force to set it aside\n";
        return exit_failed;
    }
    fs::path file = options.file.empty() ? core->backups : fs::path(options.file);
    std::error_code unreadable;
    if (options.file.empty() || fs::is_directory(file, unreadable))
        file = find_good_backup(console, file);
    Source source(file);
    become_owner(*core);
    const auto aside = coord::restore_server(source.readable_in(core->path.parent_path()),
                                             core->path,
                                             core->address,
                                             options.force ? coord::Overwrite::set_aside
                                                           : coord::Overwrite::refuse);
    if (aside) console.out << "the previous data is now in " << aside->string() << "\n";
    console.out << core->path.string()
                << ": restored the snapshot as a new cluster of one server.\n"
                   "If you only want to read this copy, leave the cluster's servers alone.\n"
                   "If it is to replace the cluster's core, stop the agents of all other servers "
                   "first.\nThen start the agent here, and do this.\n"
                << others_start_again;
    return exit_ok;
}

int inspect(const Console& console, const SnapshotOptions& options) {
    const fs::path at(options.file);
    if (!fs::is_directory(at)) {
        Source source(at);
        const auto& file = source.readable_in(fs::temp_directory_path());
        console.out << describe(coord::inspect_snapshot(file), options.json);
        return exit_ok;
    }
    // Accepts the agent's data directory, or the core's in it.
    const auto core = fs::exists(at / "coord" / "raft") ? at / "coord" : at;
    console.out << describe(coord::inspect_server(core), options.json);
    return exit_ok;
}

void add_save(CLI::App& snapshot, Choice& choice) {
    auto* command = snapshot.add_subcommand(
        "save", "Save the cluster's data to a file, while the cluster runs");
    const auto options = std::make_shared<SnapshotOptions>();
    command->add_option("FILE", options->file, "The file to write; - for standard output")
        ->required()
        ->type_name("");
    command->add_flag("--stale",
                      options->stale,
                      "Save this server's copy of the data, even if there is no leader");
    add_http_addr(*command, options->http_addr);
    command->callback([options, &choice] {
        choice.command = [options, &console = choice.console] {
            return reported(console, "save", [&] { return save(console, *options); });
        };
    });
}

void add_restore(CLI::App& snapshot, Choice& choice) {
    auto* command =
        snapshot.add_subcommand("restore", "Start a new cluster of one server from a snapshot");
    const auto options = std::make_shared<SnapshotOptions>();
    command
        ->add_option("FILE",
                     options->file,
                     "A file from 'snapshot save', - for standard input, or a folder, whose newest "
                     "intact backup is used (default: the folder of [coord.backup])")
        ->type_name("");
    add_core_directory(*command, options->where);
    command->add_flag("--force", options->force, "Move the existing data aside");
    command->callback([options, &choice] {
        choice.command = [options, &console = choice.console] {
            return reported(console, "restore", [&] { return restore(console, *options); });
        };
    });
}

void add_inspect(CLI::App& snapshot, Choice& choice) {
    auto* command = snapshot.add_subcommand(
        "inspect", "Describe a snapshot, or the data directory of a stopped server");
    const auto options = std::make_shared<SnapshotOptions>();
    command->add_option("PATH", options->file, "A file, - for standard input, or a data directory")
        ->required()
        ->type_name("");
    command->add_flag("--json", options->json, "Print JSON");
    command->callback([options, &choice] {
        choice.command = [options, &console = choice.console] {
            return reported(console, "inspect", [&] { return inspect(console, *options); });
        };
    });
}

}  // namespace

void add_snapshot_command(CLI::App& app, Choice& choice) {
    auto* command =
        app.add_subcommand("snapshot", "Back up, restore or inspect the cluster's data");
    command->footer(
        R"(Examples:
  roster snapshot save backup.snap
  roster snapshot inspect backup.snap)");
    command->require_subcommand(1);
    add_save(*command, choice);
    add_restore(*command, choice);
    add_inspect(*command, choice);
}

}  // namespace agent::cli
