#include "modules/fleet/routes/coordination.hpp"

#include "agent/consul/consul_store.hpp"
#include "http/consul/deed.hpp"
#include "http/server/api.hpp"
#include "http/server/blocking_query.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/consul_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/held_keys.hpp"
#include "http/server/json.hpp"
#include "http/server/kv_view.hpp"
#include "modules/fleet/coordination/coordination.hpp"

#include <boost/json.hpp>

#include <charconv>

namespace http::fleet {
namespace {

using agent::coordination::Coordination;

json::array encode_holders(const std::vector<agent::coordination::LockHolder>& holders) {
    json::array out;
    for (const auto& holder : holders)
        out.push_back(json::object{{"Host", text(holder.process.host)},
                                   {"PID", holder.process.pid},
                                   {"User", text(holder.process.user)},
                                   {"Command", text(holder.process.command)},
                                   {"Shared", holder.is_shared},
                                   {"SinceMs", holder.since_ms},
                                   {"Fence", holder.fence}});
    return out;
}

json::object encode_lock(const agent::coordination::HeldLock& lock) {
    return {{"Name", text(lock.name)},
            {"Owners", encode_holders(lock.owners)},
            {"Waiting", encode_holders(lock.waiting)}};
}

// A key that a session of Consul's API has locked is listed as /roster/kv/KEY.
std::string lock_name(const std::string& key) { return std::string(agent::kv_root) + "/" + key; }

std::optional<std::string> locked_key(const std::string& name) {
    const auto root = lock_name("");
    return name.starts_with(root) ? std::optional(name.substr(root.size())) : std::nullopt;
}

// Returns the session that has locked the key, or null. A key that only expires is not locked.
std::shared_ptr<const agent::consul::Session> owner_of(const Api& api,
                                                       const agent::keys::KvEntry& entry) {
    const auto found = api.consul.sessions().find(entry.session);
    const bool is_locked =
        found != api.consul.sessions().end() && found->second->name != agent::expiry_session;
    return is_locked ? found->second : nullptr;
}

// Consul's clients watch a key instead of queueing for it. Each agent knows only its own clients.
json::object encode_locked(const Api& api,
                           const agent::keys::KvEntry& entry,
                           const agent::consul::Session& session) {
    auto process = agent::parse_label(session.name);
    if (process.host.empty()) process.host = session.node;
    auto owners = encode_holders({{std::move(process),
                                   false,
                                   session.since_ms,
                                   static_cast<std::int64_t>(entry.lock_index)}});
    owners.front().as_object()["Session"] = text(session.id);
    return {{"Name", text(lock_name(entry.key))},
            {"Owners", std::move(owners)},
            {"Waiting", json::array()},
            {"Watching",
             {{"Host", text(api.options.node)},
              {"Clients", api.queries.waiting_for(kv_key(entry.key))}}}};
}

// Until then, a lock that is a key would look free.
bool has_read_locks(const Api& api) { return api.kv.synced() && api.consul.synced(); }

void add_locked_keys(const Api& api, const Request& request, json::array& out) {
    for (auto at = api.kv.lower_bound(""); at != api.kv.end(); ++at) {
        const auto& [key, entry] = *at;
        const auto session = owner_of(api, *entry);
        if (!session || request.principal->is_hidden(agent::rights::Resource::key, key)) continue;
        if (out.size() < agent::coordination::locks_listed_max)
            out.emplace_back(encode_locked(api, *entry, *session));
    }
}

coord::Task<Response> read_locked(Api& api, const Request& request, const std::string& key) {
    const auto& who = *request.principal;
    if (who.is_hidden(agent::rights::Resource::key, key)) {
        if (const auto refused = api.gate.refuse(
                who, agent::rights::Resource::key, key, agent::rights::Access::read))
            co_return reject(*refused);
    }
    if (!has_read_locks(api)) co_return plain(500, ApiError::no_leader);
    auto held = co_await hold_keys(api, agent::keys::one_key(key));
    if (held.refusal) co_return std::move(*held.refusal);
    const auto entry = api.kv.find(key);
    const auto session = entry ? owner_of(api, *entry) : nullptr;
    co_return reply(request,
                    session ? encode_locked(api, *entry, *session)
                            : encode_lock({request.parameter, {}, {}}));
}

Response refuse_free(const std::string& name) {
    return plain(404, "The lock \"" + name + "\" has no owner");
}

// Ends the owner's session, so that the owner notices.
coord::Task<Response> end_owner(Api& api, const Request& request, const std::string& key) {
    if (!has_read_locks(api)) {
        co_await api.catalog.await_connection();
        const bool has_read = co_await catch_up(api, agent_patience);
        if (!has_read) co_return plain(500, ApiError::no_leader);
    }
    auto held = co_await hold_keys(api, agent::keys::one_key(key));
    if (held.refusal) co_return std::move(*held.refusal);
    const auto entry = api.kv.find(key);
    const auto owner = entry ? owner_of(api, *entry) : nullptr;
    if (!owner) co_return refuse_free(request.parameter);
    std::function<coord::Task<Response>()> work =
        [&consul = api.stores.consul, request, id = owner->id]() -> coord::Task<Response> {
        const auto ended = co_await consul.end(id);
        if (!ended) co_return plain(500, "rpc error: " + ended.error().message());
        co_return reply(request, json::value(true));
    };
    co_return co_await on_agent(api, std::move(work));
}

Response refuse_coordination(const coord::Error& error) {
    if (error == coord::Errc::bad_arguments)
        return plain(400,
                     "Invalid name: a name must not be empty, \".\" or \"..\", or contain '/' or "
                     "control characters");
    if (error == coord::Errc::quota_exceeded)
        return plain(429,
                     "Limit reached: a queue holds " + std::to_string(coord::queue_entries_max) +
                         " entries, and each type has 2^63 ids");
    return plain(500, "rpc error: " + error.message());
}

// Runs `work` on the agent thread, and encodes its result.
template <class T, class Encode>
coord::Task<Response> coordinate(Api& api,
                                 const Request& request,
                                 std::function<coord::Task<coord::Result<T>>(Coordination&)> work,
                                 Encode encode) {
    std::function<coord::Task<coord::Result<T>>()> errand =
        [&of = parts_of(api).coordination, work = std::move(work)]() { return work(of); };
    const auto done = co_await api.agent.run<coord::Result<T>>(std::move(errand), agent_patience);
    if (!done) co_return refuse_late();
    if (!*done) co_return refuse_coordination(done->error());
    co_return encode(request, **done);
}

}  // namespace

coord::Task<Response> get_locks(Api& api, const Request& request) {
    using Locks = std::vector<agent::coordination::HeldLock>;
    HeldKeys held;
    if (!api.consul.sessions().empty()) held = co_await hold_keys(api, agent::keys::keys_below(""));
    if (held.refusal) co_return std::move(*held.refusal);
    const auto encode = [&api, &held](const Request& asked, const Locks& locks) {
        if (held.are_dropped()) return refuse_large_keys();
        if (!has_read_locks(api)) return plain(500, ApiError::no_leader);
        json::array out;
        for (const auto& lock : locks) out.emplace_back(encode_lock(lock));
        add_locked_keys(api, asked, out);
        return reply(asked, out);
    };
    std::function<coord::Task<coord::Result<Locks>>(Coordination&)> work = [](Coordination& of) {
        return of.locks();
    };
    co_return co_await coordinate<Locks>(api, request, std::move(work), encode);
}

coord::Task<Response> get_lock(Api& api, const Request& request) {
    if (const auto key = locked_key(request.parameter))
        co_return co_await read_locked(api, request, *key);
    const auto encode = [](const Request& asked, const agent::coordination::HeldLock& lock) {
        return reply(asked, encode_lock(lock));
    };
    std::function<coord::Task<coord::Result<agent::coordination::HeldLock>>(Coordination&)> work =
        [name = request.parameter](Coordination& of) { return of.lock(name); };
    co_return co_await coordinate<agent::coordination::HeldLock>(
        api, request, std::move(work), encode);
}

coord::Task<Response> break_lock(Api& api, const Request& request) {
    if (const auto key = locked_key(request.parameter))
        co_return co_await end_owner(api, request, *key);
    const auto encode = [](const Request& asked, std::size_t owners) {
        return owners > 0 ? reply(asked, json::value(true)) : refuse_free(asked.parameter);
    };
    auto deed = name_deed(request);
    const auto note = co_await prepare_note(api, request, std::move(deed));
    std::function<coord::Task<coord::Result<std::size_t>>(Coordination&)> work =
        [name = request.parameter, note](Coordination& of) {
            return of.break_lock(name, note.make());
        };
    co_return co_await coordinate<std::size_t>(api, request, std::move(work), encode);
}

coord::Task<Response> put_ids(Api& api, const Request& request) {
    std::int64_t count = 1;
    if (request.has("count")) {
        const auto wanted = request.query("count");
        const auto* const end = wanted.data() + wanted.size();
        const auto [last, error] = std::from_chars(wanted.data(), end, count);
        if (error != std::errc() || last != end || count < 1 ||
            count > agent::coordination::ids_at_once_max)
            co_return plain(400,
                            "Invalid count: it must be between 1 and " +
                                std::to_string(agent::coordination::ids_at_once_max));
    }
    const auto encode = [count](const Request& asked, std::int64_t first) {
        return reply(asked, json::object{{"First", first}, {"Count", count}});
    };
    std::function<coord::Task<coord::Result<std::int64_t>>(Coordination&)> work =
        [type = request.parameter, count](Coordination& of) { return of.take_ids(type, count); };
    co_return co_await coordinate<std::int64_t>(api, request, std::move(work), encode);
}

coord::Task<Response> get_queue(Api& api, const Request& request) {
    using Entries = std::vector<coord::QueueEntry>;
    const auto encode = [](const Request& asked, const Entries& entries) {
        json::array out;
        for (const auto& entry : entries)
            out.push_back(json::object{{"SinceMs", entry.since_ms}, {"Value", text(entry.data)}});
        return reply(asked, out);
    };
    return coordinate<Entries>(
        api,
        request,
        [name = request.parameter](Coordination& of) { return of.list(name); },
        encode);
}

coord::Task<Response> put_queue(Api& api, const Request& request) {
    const auto limit = api.options.limits.kv_value_bytes_max;
    if (request.body.size() > limit)
        co_return plain(413,
                        "The entry is too large: the limit is " + std::to_string(limit) + " bytes");
    const auto encode = [](const Request& asked, std::size_t ahead) {
        return reply(asked, json::object{{"Ahead", ahead}});
    };
    std::function<coord::Task<coord::Result<std::size_t>>(Coordination&)> work =
        [name = request.parameter, data = request.body](Coordination& of) {
            return of.put(name, data);
        };
    co_return co_await coordinate<std::size_t>(api, request, std::move(work), encode);
}

coord::Task<Response> take_from_queue(Api& api, const Request& request) {
    using Entry = std::optional<std::string>;
    const auto encode = [](const Request& asked, const Entry& entry) {
        if (!entry) return plain(404, "The queue \"" + asked.parameter + "\" is empty");
        Response response;
        response.content_type = "application/octet-stream";
        response.body = *entry;
        return response;
    };
    return coordinate<Entry>(
        api,
        request,
        [name = request.parameter](Coordination& of) { return of.take(name); },
        encode);
}

}  // namespace http::fleet
