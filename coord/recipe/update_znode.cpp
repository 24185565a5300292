#include "coord/recipe/update_znode.hpp"

#include "coord/proto/path.hpp"
#include "coord/recipe/container.hpp"

#include <cstdint>
#include <utility>

namespace coord {
namespace {

constexpr int conflicts_max = 100;

// `version`: as it was read; none: there was no such znode.
Task<Error> write(Client& client,
                  std::string path,
                  std::optional<std::int32_t> version,
                  std::optional<std::string> content,
                  const Note& note) {
    if (note) {
        std::vector<Op> ops;
        if (content && version)
            ops.emplace_back(SetDataOp{path, std::move(*content), *version});
        else if (content)
            ops.emplace_back(CreateOp{path, std::move(*content)});
        else
            ops.emplace_back(RemoveOp{path, version.value_or(-1)});
        co_return co_await commit_all(client, std::move(ops), note);
    }
    if (!version) {
        const auto made = co_await client.create(path, *content, CreateMode::persistent);
        co_return made ? Error{} : made.error();
    }
    if (content) {
        const auto set = co_await client.set_data(path, std::move(*content), *version);
        co_return set ? Error{} : set.error();
    }
    const auto removed = co_await client.remove(path, *version);
    co_return removed ? Error{} : removed.error();
}

}  // namespace

bool is_conflict(const Error& error) {
    return error == Errc::bad_version || error == Errc::no_node || error == Errc::node_exists;
}

Error error_of(const Result<MultiResult>& done) {
    if (!done) return done.error();
    return done->first_error() == Errc::ok ? Error() : make_error_code(done->first_error());
}

Task<Error> commit_all(Client& client, std::vector<Op> ops, Note note) {
    const auto done = co_await commit(client, std::move(ops), std::move(note));
    co_return error_of(done);
}

Task<Error>
update_znode(Client& client, std::string path, ZnodeEdit edit, CreateMode parent, Note note) {
    Error error = Errc::bad_version;
    for (int i = 0; i < conflicts_max && is_conflict(error); ++i) {
        const auto found = co_await client.get_data(path);
        if (!found && found.error() != Errc::no_node) co_return found.error();
        auto content = found ? std::optional(found->data) : std::nullopt;
        edit(content, found ? found->stat : Stat{});
        if (found ? content == found->data : !content) co_return Error{};
        const auto version = found ? std::optional(found->stat.version) : std::nullopt;
        error = co_await write(client, path, version, std::move(content), note);
        if (found || error != Errc::no_node) continue;
        if (const auto failed = co_await ensure_parent(client, path, parent)) co_return failed;
    }
    co_return error;
}

}  // namespace coord
