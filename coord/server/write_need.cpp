#include "coord/server/write_need.hpp"

#include "coord/proto/requests.hpp"
#include "coord/tree/multi.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <utility>
#include <variant>

namespace coord {
namespace {

// The znode of a lock contains the owner's name, and a locked key often has a small value. Anything
// larger counts as data.
constexpr std::size_t lock_bytes_max = 4096;

bool is_below(std::string_view path, std::string_view top) {
    return path.starts_with(top) && (path.size() == top.size() || path[top.size()] == '/');
}

// A transaction that locks a key also writes here, to renew the session, and one that releases a key
// checks a znode here. Only agents write to these znodes.
constexpr std::string_view renewals = "/roster/renewals";
constexpr std::string_view consul_sessions = "/roster/consul/sessions";

Purpose purpose_of(std::string_view path) {
    constexpr std::array<std::pair<std::string_view, Purpose>, 12> areas{{
        {"/roster/imported", Purpose::data},
        {"/roster/kv", Purpose::data},
        {"/roster/queues", Purpose::data},
        {"/roster/journal", Purpose::data},
        {"/roster/locks", Purpose::coordination},
        {"/roster/elections", Purpose::coordination},
        {"/roster/barriers", Purpose::coordination},
        {"/roster/ids", Purpose::coordination},
        {"/roster/consul", Purpose::coordination},
        {"/roster", Purpose::registration},
        {"/services", Purpose::registration},
        {"/zookeeper", Purpose::coordination},
    }};
    const auto* const area = std::find_if(
        areas.begin(), areas.end(), [&](const auto& one) { return is_below(path, one.first); });
    return area == areas.end() ? Purpose::data : area->second;
}

// Adds up the operations of one request. Each sees the effects of earlier ones.
class Sum {
public:
    explicit Sum(const ZnodeSize& size) : size_(size) {}

    void create(OpCode op, const CreateRequest& request) {
        const CreateMode mode{request.flags};
        const auto bytes = size_of(request.path, request.data) + (is_sequential(mode) ? 10 : 0);
        auto purpose = purpose_of(request.path);
        // Locks and group memberships of any ZooKeeper client, and the containers that Curator
        // creates for them.
        const bool is_short_lived =
            is_ephemeral(mode) || op == OpCode::create_container || mode == CreateMode::container;
        if (is_short_lived && bytes <= lock_bytes_max)
            purpose = std::max(purpose, Purpose::coordination);
        write(request.path, bytes, purpose);
    }
    void change(const SetDataRequest& request) {
        const auto purpose = purpose_of(request.path);
        locks_key_ |= is_below(request.path, renewals);
        write(request.path,
              size_of(request.path, request.data),
              purpose == Purpose::registration ? Purpose::health : purpose);
    }
    void check(const RemoveRequest& request) { locks_key_ |= is_below(request.path, renewals); }
    void remove(const RemoveRequest& request) {
        ends_session_ |=
            is_below(request.path, renewals) || is_below(request.path, consul_sessions);
        replace(request.path, 0);
    }
    // The size of ACLs is not tracked, so use the size of the request.
    void set_acl(std::string_view path, std::size_t bytes) {
        need_.purpose = purpose_of(path);
        need_.growth = static_cast<std::int64_t>(bytes);
    }

    [[nodiscard]] WriteNeed need() const {
        auto need = need_;
        if ((locks_key_ && written_ <= lock_bytes_max) ||
            (ends_session_ && need.growth <= std::int64_t{lock_bytes_max}))
            need.purpose = std::max(need.purpose, Purpose::coordination);
        return need;
    }

private:
    static std::size_t size_of(std::string_view path, std::optional<std::string_view> data) {
        return path.size() + data.value_or(std::string_view()).size();
    }
    void write(std::string_view path, std::size_t bytes, Purpose purpose) {
        need_.purpose = std::min(need_.purpose, purpose);
        written_ += bytes;
        replace(path, bytes);
    }
    void replace(std::string_view path, std::size_t bytes) {
        const auto [found, is_first] = sizes_.try_emplace(path, 0);
        const auto before = is_first ? size_(path) : found->second;
        found->second = bytes;
        need_.growth += static_cast<std::int64_t>(bytes) - static_cast<std::int64_t>(before);
    }

    const ZnodeSize& size_;
    std::map<std::string_view, std::size_t> sizes_;  // of the znodes changed so far
    std::size_t written_ = 0;
    WriteNeed need_;
    bool locks_key_ = false;
    bool ends_session_ = false;  // It writes the session's keys again, without their locks.
};

void add_multi(std::string_view body, Sum& sum) {
    const auto operations = decode_multi(body);
    if (!operations) return;  // It will fail.
    for (const auto& [op, request] : *operations) {
        if (const auto* creates = std::get_if<CreateRequest>(&request)) {
            sum.create(op, *creates);
        } else if (const auto* changes = std::get_if<SetDataRequest>(&request)) {
            sum.change(*changes);
        } else if (op == OpCode::remove) {
            sum.remove(std::get<RemoveRequest>(request));
        } else {
            sum.check(std::get<RemoveRequest>(request));
        }
    }
}

}  // namespace

WriteNeed need_of(OpCode op, std::string_view body, const ZnodeSize& size) {
    Sum sum(size);
    Decoder in(body);
    switch (op) {
        case OpCode::create:
        case OpCode::create2:
        case OpCode::create_container:
        case OpCode::create_ttl: sum.create(op, CreateRequest::decode(in, op)); break;
        case OpCode::set_data: sum.change(SetDataRequest::decode(in)); break;
        case OpCode::set_acl: sum.set_acl(SetAclRequest::decode(in).path, body.size()); break;
        case OpCode::remove: sum.remove(RemoveRequest::decode(in)); break;
        case OpCode::multi: add_multi(body, sum); break;
        default: break;
    }
    return sum.need();
}

std::size_t bytes_max_for(Purpose purpose, std::size_t data_bytes_max) {
    constexpr std::size_t spare_min = std::size_t{16} << 20U;
    const auto spare = std::max(spare_min, data_bytes_max / 8);
    return data_bytes_max +
           spare / static_cast<std::size_t>(Purpose::health) * static_cast<std::size_t>(purpose);
}

}  // namespace coord
