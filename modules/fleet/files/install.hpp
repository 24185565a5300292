#pragma once
// The steps that bring a version onto this host: stage and check, activate and reload, go back.
//
// Fed by:  Keeper; for a set with `as_root`, through the root helper.
// Thread:  the one that runs `io`; the staging folder is used on a thread of `disk`.
// Holds:   a request has the name of a set and the files of a version. Paths and commands come from
//          this host's configuration. A set gets one request at a time.
// Fails:   InstallReply::error. If a switch or a reload fails, the last good version is back.

#include "agent/base/host/programs.hpp"
#include "coord/base/async.hpp"
#include "coord/base/executor.hpp"
#include "modules/fleet/files/settings.hpp"
#include "modules/fleet/files/staging_folder.hpp"

#include <boost/asio/io_context.hpp>

#include <array>
#include <optional>
#include <string>
#include <string_view>

namespace agent::files {

enum class InstallVerb : std::uint8_t {
    look,
    stage,
    activate,  // switch and reload; `approve` or `restore` must follow
    approve,
    restore,
};
constexpr std::array<std::string_view, 5> words(InstallVerb) {
    return {"look", "stage", "activate", "approve", "restore"};
}

struct InstallRequest {
    InstallVerb verb{};
    std::string set = {};
    Label label = {};
    std::string files = {};   // to stage: the version's bytes, in base64
    bool overwrites = false;  // stage even if files were edited by hand

    bool operator==(const InstallRequest&) const = default;
};

struct InstallReply {
    std::string error = {};
    std::string note = {};
    bool is_unstaged = false;                        // stage it, and activate again
    std::optional<InstalledVersion> installed = {};  // afterwards; nothing: unknown

    bool operator==(const InstallReply&) const = default;
};

constexpr auto fields_of(const InstallRequest*) {
    return std::tuple{
        Field{&InstallRequest::verb, {.znode = "verb"}},
        Field{&InstallRequest::set, {.znode = "set"}},
        Field{&InstallRequest::label, {.znode = "version"}},
        Field{&InstallRequest::files, {.znode = "files"}},
        Field{&InstallRequest::overwrites, {.znode = "overwrite"}},
    };
}
constexpr auto fields_of(const InstallReply*) {
    return std::tuple{
        Field{&InstallReply::error, {.znode = "error"}},
        Field{&InstallReply::note, {.znode = "note"}},
        Field{&InstallReply::is_unstaged, {.znode = "unstaged"}},
        Field{&InstallReply::installed, {.znode = "holding"}},
    };
}

coord::Task<InstallReply> install(boost::asio::io_context& io,
                                  host::Programs& programs,
                                  coord::Executor& disk,
                                  FilesConfig config,
                                  InstallRequest request);

}  // namespace agent::files
