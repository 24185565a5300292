#include "agent/cluster/rights/acl_store.hpp"

#include "agent/cluster/rights/policy.hpp"
#include "coord/base/log.hpp"
#include "coord/recipe/mirror.hpp"
#include "coord/recipe/update_znode.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

namespace agent::rights {
namespace {

namespace json = boost::json;
using coord::Result;

constexpr std::string_view acl_root = "/roster/acl";
constexpr std::string_view bootstrapped = "/roster/acl/bootstrapped";
constexpr std::array<std::string_view, 3> kind_names{"token-", "policy-", "role-"};
constexpr std::size_t expired_at_once = 100;
constexpr std::chrono::seconds acl_patience{5};  // until we see our own write

std::string path_of(AclKind kind, const std::string& id) {
    return std::string(acl_root) + "/" +
           std::string(kind_names.at(static_cast<std::size_t>(kind))) + id;
}

struct AclItem {
    AclKind kind{};
    std::string id;
    json::object fields;
};

// Earlier releases stored rules that they read only in part.
void log_invalid_rules(const json::object& item) {
    const auto fault = parse_policy(text_in(item, "Rules"), PolicyOrigin::stored).error;
    if (fault.empty()) return;
    coord::logger("agent.acl")
        .error("policy is invalid, its tokens have no rights until it is corrected or deleted "
               "name={} id={} why=\"{}\"",
               text_in(item, "Name"),
               text_in(item, "ID"),
               fault);
}

coord::Parsed<AclItem>
read_item(coord::SkippedZnodes& skipped, const std::string& name, const coord::CachedZnode& znode) {
    const auto has_name = [&](auto kind) { return name.starts_with(kind); };
    const auto* const kind = std::find_if(kind_names.begin(), kind_names.end(), has_name);
    if (kind == kind_names.end()) return {};
    boost::system::error_code malformed;
    const bool is_small = znode.data.size() <= acl_item_bytes_max;
    auto value = is_small ? json::parse(znode.data, malformed) : json::value();
    const auto id = name.substr(kind->size());
    if (malformed || !value.is_object()) {
        if (!znode.is_withheld) skipped.add(znode.path, "not a JSON object");
        // Only a token is safely left out, unless it is the last one.
        if (kind == kind_names.begin() && !znode.is_withheld) return {};
        value = {{"ID", id}, {"Name", id}, {unreadable_field, true}};
    }
    auto& fields = value.get_object();
    log_invalid_rules(fields);
    fields["CreateIndex"] = static_cast<std::int64_t>(znode.stat.czxid);
    fields["ModifyIndex"] = static_cast<std::int64_t>(znode.stat.mzxid);
    return {AclItem{static_cast<AclKind>(kind - kind_names.begin()), id, std::move(fields)}, {}};
}

}  // namespace

struct AclStore::State {
    State(coord::Client& of_agent, std::string name)
        : client(of_agent),
          datacenter(std::move(name)),
          cache(client, std::string(acl_root), 1, items.callbacks()) {
        items.subscribe([this](const auto& step) { publish(*step); });
    }

    void publish(const coord::MirrorStep<AclItem>& step);
    coord::Task<Result<void>> commit(std::vector<coord::Op> ops, coord::Note note = {});

    coord::Client& client;
    std::string datacenter;
    std::shared_ptr<const AclTable> table = std::make_shared<const AclTable>();
    std::vector<std::function<void(std::shared_ptr<const AclTable>)>> subscribers;
    coord::MetricSet metrics;
    coord::SkippedZnodes skipped{"agent.acl",
                                 metrics,
                                 "roster_acl_malformed_total",
                                 "Znodes below /roster/acl that are not valid, or too many."};
    coord::Mirror<AclItem> items{{.read = std::bind_front(read_item, std::ref(skipped)),
                                  .malformed = skipped,
                                  .entries_max = acl_items_max}};
    coord::TreeCache cache;
};

void AclStore::State::publish(const coord::MirrorStep<AclItem>& step) {
    if (step.changes.empty() && table->is_current) return;
    auto next = std::make_shared<AclTable>();
    next->datacenter = datacenter;
    const std::array<AclTable::Items*, 3> kinds{&next->tokens, &next->policies, &next->roles};
    for (const auto& [name, item] : items.entries())
        kinds.at(static_cast<std::size_t>(item->kind))->emplace(item->id, item->fields);
    next->compile();
    next->is_current = true;
    table = std::move(next);
    for (const auto& subscriber : subscribers) subscriber(table);
}

coord::Task<Result<void>> AclStore::State::commit(std::vector<coord::Op> ops, coord::Note note) {
    const auto root = co_await client.ensure_path(std::string(acl_root));
    if (!root) co_return root.error();
    const auto error = co_await coord::commit_all(client, std::move(ops), std::move(note));
    if (error) co_return error;
    co_return co_await cache.reached(client.last_zxid(), acl_patience);
}

AclStore::AclStore(coord::Client& client, std::string datacenter)
    : state_(std::make_shared<State>(client, std::move(datacenter))) {}
AclStore::~AclStore() { stop(); }

void AclStore::subscribe(std::function<void(std::shared_ptr<const AclTable>)> subscriber) {
    state_->subscribers.push_back(std::move(subscriber));
}
void AclStore::restore(std::string_view saved) {
    state_->table = std::make_shared<const AclTable>(decode_acl(saved, state_->datacenter));
}
void AclStore::start() { state_->cache.start(); }
void AclStore::stop() { state_->cache.stop(); }

coord::Task<Result<void>>
AclStore::put(AclKind kind, std::string id, json::object item, coord::Note note) {
    const auto state = state_;
    const auto text = json::serialize(item);
    if (text.size() > acl_item_bytes_max) co_return coord::Errc::bad_arguments;
    const auto failed = co_await coord::update_znode(
        state->client,
        path_of(kind, id),
        [&](auto& content, const auto&) { content = text; },
        coord::CreateMode::persistent,
        std::move(note));
    if (failed) co_return failed;
    co_return co_await state->cache.reached(state->client.last_zxid(), acl_patience);
}

coord::Task<Result<void>> AclStore::remove(AclKind kind, std::string id, coord::Note note) {
    const auto state = state_;
    std::vector<coord::Op> ops;
    ops.emplace_back(coord::RemoveOp{path_of(kind, id)});
    co_return co_await state->commit(std::move(ops), std::move(note));
}

coord::Task<Result<void>> AclStore::forget_expired(std::int64_t now_ms) {
    const auto state = state_;
    std::vector<coord::Op> ops;
    for (const auto& [hash, token] : state->table->by_secret_hash) {
        const bool is_over = token.expires_ms != 0 && token.expires_ms <= now_ms;
        if (is_over && ops.size() < expired_at_once)
            ops.emplace_back(coord::RemoveOp{path_of(AclKind::token, token.accessor)});
    }
    if (ops.empty()) co_return Result<void>();
    co_return co_await state->commit(std::move(ops));
}

coord::Task<Result<void>> AclStore::bootstrap(AclTable::Items tokens) {
    const auto state = state_;
    std::vector<coord::Op> ops;
    ops.emplace_back(coord::CreateOp{std::string(bootstrapped), ""});
    for (const auto& [id, token] : tokens)
        ops.emplace_back(coord::CreateOp{path_of(AclKind::token, id), json::serialize(token)});
    co_return co_await state->commit(std::move(ops));
}

std::shared_ptr<const AclTable> AclStore::table() const { return state_->table; }

Problems AclStore::problems() const {
    Problems all;
    if (!is_master_) return all;
    for (const auto& name : state_->table->invalid_policies)
        all.push_back(
            {.name = "policy_invalid",
             .text = "the policy \"" + name + "\" is invalid, so its tokens have no rights",
             .about = name});
    return all;
}

std::vector<coord::Metric> AclStore::metrics() const { return state_->metrics.read(); }

}  // namespace agent::rights
