#include "agent/fleet/files/install.hpp"

#include "agent/base/host/command.hpp"
#include "agent/base/host/reload.hpp"
#include "coord/base/encoding.hpp"

#include <utility>

namespace agent::files {
namespace {

using coord::on_disk;

constexpr std::string_view folder_mark = "{dir}";

std::vector<std::string> with_folder(std::vector<std::string> args, const std::string& folder) {
    for (auto& word : args) {
        for (auto mark = word.find(folder_mark); mark != std::string::npos;
             mark = word.find(folder_mark, mark + folder.size()))
            word.replace(mark, folder_mark.size(), folder);
    }
    return args;
}

Parsed<Files> unpack(const InstallRequest& request) {
    const auto bytes = coord::from_base64(request.files);
    if (!bytes || request.label.number == 0 || digest_of(*bytes) != request.label.digest)
        return {{}, describe(request.label) + " does not match its digest"};
    return decode_files(*bytes);
}

class Installation {
public:
    Installation(boost::asio::io_context& io,
                 boost::asio::thread_pool& disk,
                 const config::FilesConfig& config,
                 StagingFolder staging)
        : io_(io), disk_(disk), config_(config), staging_(std::move(staging)) {}

    coord::Task<InstallReply> perform(const InstallRequest& request) {
        reply_.error = co_await look();
        if (!reply_.error.empty() || request.verb == InstallVerb::look) co_return reply_;
        if (request.verb == InstallVerb::stage) reply_.error = co_await stage(request);
        if (request.verb == InstallVerb::activate) reply_.error = co_await activate(request.label);
        if (request.verb == InstallVerb::approve) reply_.error = co_await approve();
        if (request.verb == InstallVerb::restore) reply_.error = co_await restore();
        co_await look();
        co_return reply_;
    }

private:
    coord::Task<std::string> look() {
        auto found = co_await on_disk(disk_, [this] { return staging_.look(); });
        reply_.installed = std::move(found.value);
        co_return std::move(found.error);
    }

    [[nodiscard]] bool has(const Label& label) const {
        const auto& installed = *reply_.installed;
        return installed.label == label && installed.is_complete && installed.edits.empty() &&
               !installed.has_links;
    }

    coord::Task<std::string> stage(const InstallRequest& request) {
        if (has(request.label)) co_return std::string();
        const auto edits = reply_.installed->edits;
        if (!edits.empty() && !request.overwrites)
            co_return describe_edits(edits) + ": push with --overwrite to set that aside";
        const auto files = co_await on_disk(disk_, [&] { return unpack(request); });
        if (!files.value) co_return files.error;
        const auto staged =
            co_await on_disk(disk_, [&] { return staging_.stage(request.label, *files.value); });
        if (!staged.value) co_return staged.error;
        host::Command check{with_folder(config_.check, *staged.value), config_.timeout};
        const auto checked = co_await host::run_command(io_, std::move(check));
        auto failure = checked.why();
        if (!checked.failed()) failure = co_await look();
        if (failure.empty() && reply_.installed->edits != edits)
            failure = "while the check ran, " + describe_edits(reply_.installed->edits);
        co_await on_disk(disk_, [&] {
            if (failure.empty())
                failure = staging_.seal(*staged.value, request.label, *files.value);
            if (!failure.empty()) staging_.drop(*staged.value);
        });
        co_return failure;
    }

    coord::Task<std::string> activate(const Label& label) {
        if (has(label) && reply_.installed->is_approved) co_return std::string();
        std::string failure;
        if (!has(label)) {
            const auto sealed =
                co_await on_disk(disk_, [&] { return staging_.find_sealed(label); });
            reply_.is_unstaged = sealed.empty();
            if (sealed.empty()) co_return describe(label) + " is not staged";
            const auto switched =
                co_await on_disk(disk_, [&] { return staging_.activate(sealed); });
            reply_.note = switched.value.value_or("");
            failure = switched.error;
        }
        if (failure.empty()) failure = (co_await reload()).why();
        if (failure.empty()) co_return failure;
        const auto again = co_await restore();
        co_return "went back, because " + failure + (again.empty() ? "" : "; then " + again);
    }

    // If the reload fails, the version stays unapproved, so the keeper reloads again later.
    coord::Task<std::string> restore() {
        auto failure = co_await on_disk(disk_, [this] { return staging_.restore(); });
        if (failure.empty()) failure = (co_await reload()).why();
        if (failure.empty()) failure = co_await approve();
        co_return failure;
    }

    coord::Task<coord::Fallible> reload() {
        const host::Reload how{config_.reload, config_.timeout};
        auto before = co_await on_disk(disk_, [&] { return host::find_workers(how); });
        co_return co_await host::reload(io_, disk_, how, std::move(before));
    }

    coord::Task<std::string> approve() {
        co_return co_await on_disk(disk_, [this] { return staging_.approve(); });
    }

    boost::asio::io_context& io_;
    boost::asio::thread_pool& disk_;
    const config::FilesConfig& config_;
    StagingFolder staging_;
    InstallReply reply_;
};

}  // namespace

coord::Task<InstallReply> install(boost::asio::io_context& io,
                                  boost::asio::thread_pool& disk,
                                  config::FilesConfig config,
                                  InstallRequest request) {
    auto staging = co_await on_disk(
        disk, [&] { return std::optional(StagingFolder(config.set, config.into)); });
    Installation installation(io, disk, config, std::move(*staging));
    co_return co_await installation.perform(request);
}

}  // namespace agent::files
