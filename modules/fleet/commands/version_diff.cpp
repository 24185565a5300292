#include "modules/fleet/commands/version_diff.hpp"

#include "agent/base/host/child_process.hpp"

#include <cstring>
#include <set>
#include <sys/mman.h>
#include <unistd.h>

namespace agent::cli::fleet {
namespace {

struct DiffSide {
    std::string label = "/dev/null";
    files::File file = {};
};

DiffSide find_side(const NamedFiles& version, const std::string& name) {
    const auto found = version.files.find(name);
    return found == version.files.end() ? DiffSide()
                                        : DiffSide{version.name + "/" + name, found->second};
}

// One side is a file in memory, which diff(1) opens through /proc, and the other is its input. It
// returns 1 for a difference, and more if it fails.
Parsed<std::string> diff_file(const DiffSide& from, const DiffSide& to) {
    const auto& old = from.file.content;
    const int memory = ::memfd_create("diff", MFD_CLOEXEC);
    Parsed<std::string> result;
    if (memory < 0 || std::cmp_not_equal(::write(memory, old.data(), old.size()), old.size()))
        result.error = std::string("cannot compare: ") + std::strerror(errno);
    boost::asio::io_context io;
    const auto path = "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(memory);
    host::ChildProcess diff(
        io,
        {.args = {"diff", "-u", "--label", from.label, "--label", to.label, path, "-"},
         .input = to.file.content,
         .capture = true,
         .output_bytes_max = 8 * files::version_bytes_max});
    if (result.error.empty()) result.error = diff.start().why();
    if (result.error.empty()) {
        host::ChildEnd end;
        coord::spawn(io, "diff", [&]() -> coord::Task<void> { end = co_await diff.wait(); });
        io.run();
        if (end.exit_code > 1 || end.signal != 0)
            result.error = "diff has failed: " + end.output;
        else
            result.value = std::move(end.output);
    }
    ::close(memory);
    return result;
}

}  // namespace

Parsed<std::string> diff_versions(const NamedFiles& from, const NamedFiles& to) {
    std::set<std::string> names;
    for (const auto* version : {&from, &to})
        for (const auto& [name, file] : version->files) names.insert(name);
    std::string text;
    for (const auto& name : names) {
        const auto before = find_side(from, name);
        const auto after = find_side(to, name);
        const bool is_in_both = from.files.contains(name) && to.files.contains(name);
        if (is_in_both && before.file.is_executable != after.file.is_executable)
            text += after.label + (after.file.is_executable ? " is" : " is not") + " executable\n";
        if (before.file.content == after.file.content) {
            if (!is_in_both) text += "--- " + before.label + "\n+++ " + after.label + "\n";
            continue;
        }
        auto lines = diff_file(before, after);
        if (!lines.value) return lines;
        text += *lines.value;
    }
    return {std::move(text), {}};
}

}  // namespace agent::cli::fleet
