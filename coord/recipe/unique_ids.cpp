#include "coord/recipe/unique_ids.hpp"

#include "coord/base/awaited.hpp"
#include "coord/proto/path.hpp"
#include "coord/proto/zxid_jump.hpp"

#include <algorithm>
#include <cassert>
#include <charconv>
#include <limits>
#include <optional>
#include <utility>

namespace coord {
namespace {

using Ids = std::int64_t;

constexpr std::size_t types_kept_max = 1000;
constexpr Ids ids_max = std::numeric_limits<Ids>::max();
constexpr Ids ids_lost_max = 1'000'000'000;  // of each type, by one restore

struct LastId {
    Ids value = 0;
    std::optional<std::int32_t> version;  // nullopt if there is no znode
    SessionId session{};  // that has read or written it; a restore ends all sessions
};

// Reads the last id of a type, and skips the ids that a restore may have lost. The restore may have
// lost the whole znode, too.
Task<Result<LastId>> read_last(Client& client, std::string path) {
    const auto session = client.session().id;
    const auto found = co_await client.get_data(std::move(path));
    const auto restores = count_restores(client.last_zxid());
    if (!found && found.error() == Errc::no_node)
        co_return LastId{restores * ids_lost_max, std::nullopt, session};
    if (!found) co_return found.error();
    LastId last{0, found->stat.version, session};
    const auto* const end = found->data.data() + found->data.size();
    const auto [rest, error] = std::from_chars(found->data.data(), end, last.value);
    if (error != std::errc() || rest != end || last.value < 0) co_return Errc::marshalling_error;
    const auto lost = (restores - count_restores(found->stat.mzxid)) * ids_lost_max;
    last.value += std::min(lost, ids_max - last.value);
    co_return last;
}

// Fails if another agent has written since we read.
Task<Result<LastId>> write_last(Client& client, std::string path, LastId last) {
    const auto text = std::to_string(last.value);
    if (last.version) {
        const auto set = co_await client.set_data(std::move(path), text, *last.version);
        if (!set) co_return set.error();
        co_return LastId{last.value, set->version, last.session};
    }
    const auto made = co_await client.create(path, text, CreateMode::persistent);
    if (!made && made.error() == Errc::no_node)
        (void)co_await client.ensure_path(std::string(parent_path(path)));
    if (!made) co_return made.error();
    co_return LastId{last.value, 0, last.session};
}

bool is_worth_retrying(const Error& error) {
    return error == Errc::bad_version || error == Errc::node_exists || error == Errc::no_node ||
           error == Errc::connection_loss;  // If it was written after all, these ids are skipped.
}

// `known` is what this agent wrote last. The znode is read again only if another agent has written
// to it, or after a new session.
Task<Result<Ids>>
reserve(Client& client, std::string path, std::optional<LastId>& known, Ids count) {
    for (;;) {
        if (!known || known->session != client.session().id) {
            const auto read = co_await read_last(client, path);
            if (!read) co_return read.error();
            known = *read;
        }
        auto last = *std::exchange(known, std::nullopt);
        if (last.value > ids_max - count) co_return Errc::quota_exceeded;
        last.value += count;
        const auto written = co_await write_last(client, path, last);
        if (written) {
            known = *written;
            co_return last.value - count + 1;
        }
        if (!is_worth_retrying(written.error())) co_return written.error();
    }
}

}  // namespace

// The requests that arrived while the previous batch was being written.
struct UniqueIds::Batch {
    explicit Batch(boost::asio::io_context& io) : first(io) {}

    Ids count = 0;
    Awaited<Result<Ids>> first;
};

struct UniqueIds::Type {
    std::string path;
    std::shared_ptr<Batch> next;
    std::optional<LastId> last;
    bool is_served = false;
};

UniqueIds::UniqueIds(Client& client, std::string root) : client_(client), root_(std::move(root)) {}

Task<Result<Ids>> UniqueIds::take(std::string type, Ids count) {
    assert(count > 0);
    auto path = root_ + "/" + type;
    if (!is_valid_path(path) || parent_path(path) != root_) co_return Errc::bad_arguments;
    if (types_.size() >= types_kept_max)
        std::erase_if(types_, [](const auto& one) { return !one.second->is_served; });
    auto& known = types_[type];
    if (!known) known = std::make_shared<Type>(Type{std::move(path), {}, {}, false});
    if (!known->next) known->next = std::make_shared<Batch>(client_.io());
    const auto batch = known->next;
    if (count > ids_max - batch->count) co_return Errc::quota_exceeded;
    const auto offset = std::exchange(batch->count, batch->count + count);
    if (!std::exchange(known->is_served, true)) spawn(client_.io(), "ids", serve(client_, known));
    const auto first = co_await batch->first.wait();
    if (!*first) co_return first->error();
    co_return **first + offset;
}

Task<void> UniqueIds::serve(Client& client, std::shared_ptr<Type> type) {
    while (const auto batch = std::exchange(type->next, nullptr)) {
        batch->first.set(co_await reserve(client, type->path, type->last, batch->count));
    }
    type->is_served = false;
}

}  // namespace coord
