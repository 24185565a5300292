#include "agent/cluster/rights/acl_store.hpp"

#include "agent/base/model/service.hpp"
#include "agent/cluster/rights/built_in.hpp"
#include "agent/cluster/rights/key_sets.hpp"
#include "agent/cluster/rights/policy.hpp"
#include "agent/cluster/rights/token_compiler.hpp"
#include "coord/base/log.hpp"
#include "coord/base/loop.hpp"
#include "coord/recipe/mirror.hpp"
#include "coord/recipe/update_znode.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <limits>
#include <set>
#include <utility>

namespace agent::rights {
namespace {

namespace json = boost::json;
using coord::Result;

constexpr std::string_view acl_root = "/roster/acl";
constexpr std::string_view bootstrapped = "/roster/acl/bootstrapped";
constexpr std::array<std::string_view, 6> kind_names{
    "token-", "policy-", "role-", "method-", "rule-", "login-"};
constexpr std::string_view login_znodes = "/roster/acl/login-";
constexpr std::size_t logins_max = 10'000;
constexpr std::size_t logins_of_jwt_max = 1'000;
constexpr std::chrono::milliseconds login_warning = std::chrono::hours(30 * 24);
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

std::int64_t end_of_token(const json::object& token) {
    const auto* end = token.if_contains("ExpiresMs");
    return end != nullptr && end->is_int64() && end->get_int64() != 0
               ? end->get_int64()
               : std::numeric_limits<std::int64_t>::max();
}

bool concerns_others(const coord::Change<AclItem>& change) {
    return change.either().kind != AclKind::token || change.either().id == anonymous_token;
}

bool links_read_only_policy(const json::object& holder) {
    const auto* links = holder.if_contains("Policies");
    return links != nullptr && links->is_array() &&
           std::ranges::any_of(links->get_array(), [](const json::value& link) {
               return link.is_object() && text_in(link.get_object(), "ID") == read_only_policy;
           });
}

// A method that is replaced keeps its rules and tokens, even if this agent has not seen it yet.
std::string with_stored_key(json::object method, const std::string& stored) {
    boost::system::error_code malformed;
    const auto before = json::parse(stored, malformed);
    const auto key = before.is_object() ? text_in(before.get_object(), method_key_field) : "";
    if (!key.empty()) method[method_key_field] = key;
    return json::serialize(method);
}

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

struct AclStore::State : std::enable_shared_from_this<State> {
    using Changes = std::vector<coord::Change<AclItem>>;

    State(coord::Client& of_agent, std::string name, std::function<std::int64_t()> clock)
        : client(of_agent),
          datacenter(std::move(name)),
          clock_ms(std::move(clock)),
          cache(client,
                std::string(acl_root),
                1,
                {.put = [this](const auto& znode) { mirror_of(znode.path).put(znode); },
                 .removed = [this](auto path, auto) { mirror_of(path).removed(path); },
                 .settled = [this](auto) { publish(); }}) {}

    coord::Mirror<AclItem>& mirror_of(std::string_view path) {
        return path.starts_with(login_znodes) ? logins : items;
    }
    // The method of a rule or of a login's token; null if it is gone.
    [[nodiscard]] const json::object* method_of(const json::object& item) const;
    [[nodiscard]] bool is_valid_login(const AclItem& login) const;
    [[nodiscard]] bool has_lost_method(const json::object& item) const;
    [[nodiscard]] AclKind stored_kind(AclKind kind, const std::string& id) const;
    [[nodiscard]] std::vector<coord::Op> find_ended(std::int64_t now_ms);
    [[nodiscard]] Problems find_login_problems(std::int64_t now_ms) const;
    AclTable read_all();
    AclTable with_tokens(const Changes& changes);
    void publish();
    static coord::Task<void> sweep(std::shared_ptr<State> state, coord::Loop::Run run);
    coord::Task<Result<void>> commit(std::vector<coord::Op> ops, coord::Note note = {});
    coord::Task<void> store_built_in_for(const json::object& holder);

    coord::Client& client;
    std::string datacenter;
    std::function<std::int64_t()> clock_ms;
    std::shared_ptr<const AclTable> table = std::make_shared<const AclTable>();
    AuthMethods auth;
    KeySets keys{client.io()};
    std::multiset<std::string, std::less<>> jwts;  // of the logins, also those being written
    Problems login_problems;
    bool has_many_logins = false;
    std::int64_t first_end_ms = 0;  // No token of the table ends earlier.
    std::vector<std::function<void(std::shared_ptr<const AclTable>)>> subscribers;
    coord::MetricSet metrics;
    coord::SkippedZnodes skipped{"agent.acl",
                                 metrics,
                                 "roster_acl_malformed_total",
                                 "Znodes below /roster/acl that are not valid, or too many."};
    coord::Counter refused_logins{metrics,
                                  "roster_acl_logins_refused_total",
                                  "Logins that were refused because there are too many."};
    coord::Mirror<AclItem> items{{.read = std::bind_front(read_item, std::ref(skipped)),
                                  .malformed = skipped,
                                  .entries_max = acl_items_max}};
    // Several servers may take the last room at the same time.
    coord::Mirror<AclItem> logins{{.read = std::bind_front(read_item, std::ref(skipped)),
                                   .malformed = skipped,
                                   .entries_max = 2 * logins_max}};
    coord::Loop sweeping{
        client.io(),
        "ended tokens",
        {.every = std::chrono::minutes(1)},
        std::function<coord::Task<void>(coord::Loop::Run)>(
            [this](coord::Loop::Run run) { return sweep(shared_from_this(), std::move(run)); })};
    coord::TreeCache cache;
};

const json::object* AclStore::State::method_of(const json::object& item) const {
    const auto found = auth.methods.find(fold_case(text_in(item, "AuthMethod")));
    const auto key = text_in(item, method_key_field);
    const bool is_same = found != auth.methods.end() && !key.empty() &&
                         key == text_in(found->second, method_key_field);
    return is_same ? &found->second : nullptr;
}

bool AclStore::State::is_valid_login(const AclItem& login) const {
    return method_of(login.fields) != nullptr && !items.find("token-" + login.id);
}

// A method that cannot be read, or that has found no room, may come back.
bool AclStore::State::has_lost_method(const json::object& item) const {
    if (method_of(item) != nullptr || item.contains(unreadable_field)) return false;
    const auto method = auth.methods.find(fold_case(text_in(item, "AuthMethod")));
    return method == auth.methods.end() ? !items.is_full()
                                        : !method->second.contains(unreadable_field);
}

AclKind AclStore::State::stored_kind(AclKind kind, const std::string& id) const {
    const auto login = kind == AclKind::token ? logins.find("login-" + id) : nullptr;
    return login && is_valid_login(*login) ? AclKind::login : kind;
}

std::vector<coord::Op> AclStore::State::find_ended(std::int64_t now_ms) {
    std::vector<coord::Op> ops;
    // During a read, the method of an item may be yet to come.
    if (!items.is_published() || !logins.is_published()) return ops;
    first_end_ms = std::numeric_limits<std::int64_t>::max();
    for (const auto* mirror : {&items, &logins}) {
        for (const auto& [name, item] : mirror->entries()) {
            const bool needs_method = item->kind == AclKind::rule || item->kind == AclKind::login;
            const auto end_ms =
                needs_method && has_lost_method(item->fields) ? 0 : end_of_token(item->fields);
            first_end_ms = std::min(first_end_ms, end_ms);
            if (end_ms <= now_ms && ops.size() < expired_at_once)
                ops.emplace_back(coord::RemoveOp{path_of(item->kind, item->id)});
        }
    }
    return ops;
}

Problems AclStore::State::find_login_problems(std::int64_t now_ms) const {
    std::set<std::string> ending;
    for (const auto& [name, login] : logins.entries()) {
        const auto* method = method_of(login->fields);
        if (method != nullptr && login->fields.contains(default_life_field) &&
            end_of_token(login->fields) < now_ms + login_warning.count())
            ending.emplace(text_in(*method, "Name"));
    }
    Problems all;
    for (const auto& name : ending)
        all.push_back({.name = "logins_ending",
                       .text = "tokens of the auth method \"" + name +
                               "\" expire within 30 days: restart their workloads, or delete them",
                       .severity = Severity::soon,
                       .about = name,
                       .next = "curl 'localhost:8500/v1/acl/tokens?authmethod=" + name + "'"});
    if (has_many_logins)
        all.push_back({.name = "logins_full",
                       .text = "logins have nearly reached their limit of 10,000 tokens: delete "
                               "unused ones, and give their auth method a short MaxTokenTTL",
                       .severity = Severity::soon});
    return all;
}

AclTable AclStore::State::read_all() {
    AclTable next;
    next.datacenter = datacenter;
    auth = {};
    const std::array kinds{&next.tokens, &next.policies, &next.roles, &auth.methods, &auth.rules};
    for (const auto& [name, item] : items.entries())
        kinds.at(static_cast<std::size_t>(item->kind))->emplace(item->id, item->fields);
    const auto rules = auth.rules;
    for (const auto& [id, rule] : rules)
        if (has_lost_method(rule)) auth.rules.erase(id);
    keys.keep_only(auth.methods);
    for (const auto& [name, login] : logins.entries())
        if (is_valid_login(*login)) next.tokens.emplace(login->id, login->fields);
    next.compile();
    next.is_current = true;
    next.edition = table->edition + 1;
    first_end_ms = 0;
    return next;
}

// Tokens come and go all the time. So no policy is parsed again, and no other token is touched.
AclTable AclStore::State::with_tokens(const Changes& changes) {
    auto next = *table;
    for (const auto& change : changes) {
        const auto& id = change.either().id;
        if (change.either().kind != AclKind::login || (change.before && change.after))
            ++next.edition;
        remove_token(next, id);
        auto token = logins.find("login-" + id);
        if (!token || !is_valid_login(*token)) token = items.find("token-" + id);
        if (!token) continue;
        next.tokens.emplace(id, token->fields);
        compile_token(next, id, token->fields);
        first_end_ms = std::min(first_end_ms, end_of_token(token->fields));
    }
    return next.has_twins ? read_all() : next;
}

void AclStore::State::publish() {
    auto changes = items.take_changes();
    const bool is_all_new = !table->is_current || std::ranges::any_of(changes, concerns_others);
    for (const auto& change : logins.take_changes()) {
        if (change.before) jwts.erase(jwts.find(text_in(change.before->fields, jwt_hash_field)));
        if (change.after) jwts.emplace(text_in(change.after->fields, jwt_hash_field));
        changes.push_back(change);
    }
    if (!is_all_new && changes.empty()) return;
    table = std::make_shared<const AclTable>(is_all_new ? read_all() : with_tokens(changes));
    for (const auto& subscriber : subscribers) subscriber(table);
    const bool has_many = logins.entries().size() >= logins_max / 10 * 9;
    if (std::exchange(has_many_logins, has_many) != has_many || is_all_new) sweeping.wake();
}

coord::Task<void> AclStore::State::sweep(std::shared_ptr<State> state, coord::Loop::Run run) {
    if (!state->table->is_current) co_return;
    const auto now_ms = state->clock_ms ? state->clock_ms() : 0;
    state->login_problems = state->find_login_problems(now_ms);
    auto ops = state->find_ended(now_ms);
    if (ops.empty()) co_return;
    const auto removed = co_await state->commit(std::move(ops));
    if (run.has_ended()) co_return;
    if (removed)
        state->sweeping.wake();
    else
        state->sweeping.retry();
}

// Earlier releases know the policy only from its znode. If that fails, they give fewer rights.
coord::Task<void> AclStore::State::store_built_in_for(const json::object& holder) {
    if (!links_read_only_policy(holder) || items.find(std::string("policy-") + read_only_policy))
        co_return;
    std::vector<coord::Op> ops;
    ops.emplace_back(coord::CreateOp{path_of(AclKind::policy, read_only_policy),
                                     json::serialize(built_in_policies().at(read_only_policy))});
    static_cast<void>(co_await commit(std::move(ops)));
}

coord::Task<Result<void>> AclStore::State::commit(std::vector<coord::Op> ops, coord::Note note) {
    const auto root = co_await client.ensure_path(std::string(acl_root));
    if (!root) co_return root.error();
    const auto error = co_await coord::commit_all(client, std::move(ops), std::move(note));
    if (error) co_return error;
    co_return co_await cache.reached(client.last_zxid(), acl_patience);
}

AclStore::AclStore(coord::Client& client,
                   std::string datacenter,
                   std::function<std::int64_t()> clock_ms)
    : state_(std::make_shared<State>(client, std::move(datacenter), std::move(clock_ms))) {}
AclStore::~AclStore() { stop(); }

void AclStore::subscribe(std::function<void(std::shared_ptr<const AclTable>)> subscriber) {
    state_->subscribers.push_back(std::move(subscriber));
}
void AclStore::restore(std::string_view saved) {
    state_->table = std::make_shared<const AclTable>(decode_acl(saved, state_->datacenter));
}
void AclStore::start() { state_->cache.start(); }
void AclStore::stop() {
    end();
    state_->cache.stop();
}
void AclStore::begin() { state_->sweeping.start(); }
void AclStore::end() { state_->sweeping.stop(); }

coord::Task<Result<void>>
AclStore::put(AclKind kind, std::string id, json::object item, coord::Note note) {
    const auto state = state_;
    const auto text = json::serialize(item);
    if (text.size() > acl_item_bytes_max) co_return coord::Errc::bad_arguments;
    kind = state->stored_kind(kind, id);
    co_await state->store_built_in_for(item);
    const auto failed = co_await coord::update_znode(
        state->client,
        path_of(kind, id),
        [&](auto& content, const auto&) {
            content = kind == AclKind::method && content ? with_stored_key(item, *content) : text;
        },
        coord::CreateMode::persistent,
        std::move(note));
    if (failed) co_return failed;
    co_return co_await state->cache.reached(state->client.last_zxid(), acl_patience);
}

coord::Task<Result<void>> AclStore::remove(AclKind kind, std::string id, coord::Note note) {
    const auto state = state_;
    std::vector<coord::Op> ops;
    ops.emplace_back(coord::RemoveOp{path_of(state->stored_kind(kind, id), id)});
    co_return co_await state->commit(std::move(ops), std::move(note));
}

std::string AclStore::refuse_login(const json::object& token) {
    const auto& jwts = state_->jwts;
    const bool is_full = jwts.size() >= logins_max;
    if (!is_full && jwts.count(text_in(token, jwt_hash_field)) < logins_of_jwt_max) return {};
    state_->refused_logins.add();
    return std::string("Too many logins: ") +
           (is_full ? "10,000 of their tokens exist" : "this JWT has 1,000 tokens") +
           ". Log out, delete unused tokens, or give the auth method a short MaxTokenTTL";
}

coord::Task<Result<void>> AclStore::add_login(std::string id, json::object token) {
    const auto state = state_;
    const std::string jwt(text_in(token, jwt_hash_field));
    state->jwts.insert(jwt);
    const auto written = co_await put(AclKind::login, std::move(id), std::move(token));
    state->jwts.erase(state->jwts.find(jwt));
    co_return written;
}

coord::Task<Result<void>> AclStore::forget_expired(std::int64_t now_ms) {
    const auto state = state_;
    if (now_ms < state->first_end_ms) co_return Result<void>();
    auto ops = state->find_ended(now_ms);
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

coord::Task<bool> AclStore::catch_up() {
    const auto state = state_;
    const auto synced = co_await state->client.sync(std::string(acl_root));
    if (!synced) co_return false;
    const auto reached = co_await state->cache.reached(state->client.last_zxid(), acl_patience);
    co_return reached.has_value();
}

const AuthMethods& AclStore::auth_methods() const { return state_->auth; }
KeySets& AclStore::keys() { return state_->keys; }
std::shared_ptr<const AclTable> AclStore::table() const { return state_->table; }

Problems AclStore::problems() const {
    auto all = state_->keys.problems();
    if (!state_->sweeping.is_started()) return all;
    add_problems(all, state_->login_problems);
    for (const auto& name : state_->table->invalid_policies)
        all.push_back(
            {.name = "policy_invalid",
             .text = "the policy \"" + name + "\" is invalid, so its tokens have no rights",
             .about = name});
    return all;
}

std::vector<coord::Metric> AclStore::metrics() const { return state_->metrics.read(); }

}  // namespace agent::rights
