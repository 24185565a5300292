#include "agent/consul/transaction.hpp"

#include "agent/cluster/keys/kv_generations.hpp"
#include "tests/agent/consul/records.hpp"
#include "tests/support/seed.hpp"

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <random>
#include <set>
#include <utility>

namespace agent::consul {
namespace {

using coord::CheckOp;
using coord::CreateOp;
using coord::RemoveOp;
using coord::SetDataOp;

const auto a = session_id('a');
const auto b = session_id('b');

class TransactionTest : public testing::Test {
protected:
    TransactionTest() {
        for (const auto& id : {a, b}) records_.put(znode_of(id, test_session()));
    }
    void put(const std::string& key, std::uint64_t index, const std::string& session = "") {
        keys::KvEntry entry;
        entry.key = key;
        entry.value = "old";
        entry.lock_index = session.empty() ? 0 : 3;
        entry.session = session;
        entry.create_index = CatalogIndex{1};
        entry.modify_index = CatalogIndex{index};
        entry.version = 5;
        keys_[key] = std::make_shared<const keys::KvEntry>(std::move(entry));
    }
    KvPlan run(std::vector<KvOperation> operations) { return plan(operations, keys_, records_); }
    std::string failure(KvOperation operation) {
        const auto planned = run({std::move(operation)});
        EXPECT_TRUE(planned.ops.empty());
        EXPECT_TRUE(planned.failures.size() <= 1);
        return planned.failures.empty() ? "" : planned.failures.front().what;
    }

    keys::KvEntries keys_;
    ConsulRecords records_;
};

TEST_F(TransactionTest, fails_with_the_texts_of_consul) {
    put("free", 40);
    put("held", 41, a);
    records_.put({lock_delay_path("delayed"), "15s", {}});
    const std::string stranger = "adf4238a-882b-9ddc-4a9d-5b6758e4159e";

    using V = KvVerb;
    EXPECT_EQ(failure({V::lock, "k"}), "missing session");
    EXPECT_EQ(failure({V::lock, "k", "", 0, 0, "x"}),
              "failed session lookup: index error: UUID must be 36 characters");
    EXPECT_EQ(failure({V::lock, "k", "", 0, 0, stranger}), "invalid session \"" + stranger + "\"");
    EXPECT_EQ(failure({V::lock, "held", "", 0, 0, b}),
              "failed to lock key \"held\", lock is already held");
    EXPECT_EQ(failure({V::lock, "delayed", "", 0, 0, b}),
              "failed to lock key \"delayed\" due to lock delay");
    EXPECT_EQ(failure({V::unlock, "held", "", 0, 0, b}),
              "failed to unlock key \"held\", lock isn't held, or is held by another session");
    EXPECT_EQ(failure({V::cas, "free", "", 0, 1}), "failed to set key \"free\", index is stale");
    EXPECT_EQ(failure({V::cas, "free", "", 0, 0}), "failed to set key \"free\", index is stale");
    EXPECT_EQ(failure({V::cas, "none", "", 0, 1}), "failed to set key \"none\", index is stale");
    EXPECT_EQ(failure({V::remove_cas, "free", "", 0, 1}),
              "failed to delete key \"free\", index is stale");
    EXPECT_EQ(failure({V::get, "none"}), "key \"none\" doesn't exist");
    EXPECT_EQ(failure({V::check_not_exists, "free"}), "key \"free\" exists");
    EXPECT_EQ(failure({V::check_index, "free", "", 0, 1}),
              "failed index check for key \"free\", current modify index 40 != 1");
    EXPECT_EQ(failure({V::check_index, "none", "", 0, 1}),
              "failed to check index, key \"none\" doesn't exist");
    EXPECT_EQ(failure({V::check_session, "held", "", 0, 0, b}),
              "failed session check for key \"held\", current session \"" + a + "\" != \"" + b +
                  "\"");
}

TEST_F(TransactionTest, reports_every_failure_and_writes_nothing_then) {
    put("held", 41, a);

    const auto planned =
        run({{KvVerb::set, "x", "1"}, {KvVerb::lock, "held", "", 0, 0, b}, {KvVerb::get, "none"}});

    EXPECT_TRUE(planned.ops.empty());
    ASSERT_EQ(planned.failures.size(), 2U);
    EXPECT_EQ(planned.failures[0].operation, 1U);
    EXPECT_EQ(planned.failures[1].operation, 2U);
}

TEST_F(TransactionTest, stops_when_its_results_are_too_large) {
    keys::KvEntry entry;
    entry.value = std::string(std::size_t{1} << 20U, 'v');
    keys_["large"] = std::make_shared<const keys::KvEntry>(std::move(entry));

    const auto planned = run(std::vector<KvOperation>(100, {KvVerb::get_tree, ""}));

    ASSERT_EQ(planned.failures.size(), 1U);
    EXPECT_EQ(planned.failures[0].what, "the results of this transaction exceed 32 MiB");
    EXPECT_LT(planned.results.size(), 33U);
}

TEST_F(TransactionTest, sees_what_its_earlier_operations_did) {
    put("tree/a", 3);
    put("tree/b", 4);

    const auto planned = run({{KvVerb::set, "tree/c", "new"},
                              {KvVerb::remove, "tree/a"},
                              {KvVerb::get_tree, "tree/"},
                              {KvVerb::check_not_exists, "tree/a"}});

    ASSERT_TRUE(planned.failures.empty());
    ASSERT_EQ(planned.results.size(), 3U) << "the key that was set, and the two in the tree";
    EXPECT_EQ(planned.results[0].entry.value, "") << "only a get returns the value";
    EXPECT_EQ(planned.results[1].entry.value, "old");
    EXPECT_FALSE(planned.results[1].is_written);
    EXPECT_EQ(planned.results[2].entry.value, "new");
    EXPECT_TRUE(planned.results[2].is_written);
    ASSERT_EQ(planned.ops.size(), 6U) << "three keys, and their generations";
    EXPECT_EQ(std::get<RemoveOp>(planned.ops[0]).version, 5);
    EXPECT_EQ(std::get<CheckOp>(planned.ops[1]).version, 5);
    EXPECT_EQ(std::get<CreateOp>(planned.ops[2]).path, keys::kv_path("tree/c"));
}

TEST_F(TransactionTest, writes_nothing_if_it_only_reads_or_changes_nothing) {
    put("k", 3);

    EXPECT_TRUE(run({{KvVerb::get, "k"}, {KvVerb::get_or_empty, "none"}}).ops.empty());
    EXPECT_TRUE(run({{KvVerb::set, "k", "old"}}).ops.empty());
    EXPECT_TRUE(run({{KvVerb::remove, "none"}}).ops.empty());
}

TEST_F(TransactionTest, keeps_the_lock_of_a_key_that_is_set) {
    put("held", 41, a);

    const auto planned = run({{KvVerb::set, "held", "new", 7}});

    const auto written = keys::decode_kv(std::get<SetDataOp>(planned.ops.at(0)).data).value.value();
    EXPECT_EQ(written.session, a);
    EXPECT_EQ(written.lock_index, 3U);
    EXPECT_EQ(written.flags, 7U);
}

TEST_F(TransactionTest, locks_again_for_the_owner_without_a_new_lock_index) {
    put("held", 41, a);
    records_.put({lock_delay_path("held"), "15s", {}});

    const auto planned = run({{KvVerb::lock, "held", "new", 0, 0, a}});

    ASSERT_TRUE(planned.failures.empty());
    EXPECT_EQ(planned.results.at(0).entry.lock_index, 3U);
    EXPECT_EQ(std::get<SetDataOp>(planned.ops.at(0)).path, renewal_path(a));
}

TEST_F(TransactionTest, locks_a_key_whose_session_is_gone) {
    put("orphan", 41, "11111111-882b-9ddc-4a9d-5b6758e4159e");

    const auto planned = run({{KvVerb::lock, "orphan", "", 0, 0, a}});

    ASSERT_TRUE(planned.failures.empty());
    EXPECT_EQ(planned.results.at(0).entry.lock_index, 4U);
}

TEST(SessionEnd, releases_as_many_keys_as_fit_at_once) {
    ConsulRecords records;
    auto session = test_session();
    session.id = a;
    session.lock_delay = std::chrono::seconds(15);
    std::vector<std::shared_ptr<const keys::KvEntry>> keys;
    for (int i = 0; i < 3; ++i) {
        keys::KvEntry entry{"k" + std::to_string(i), std::string(400'000, 'v')};
        entry.session = a;
        keys.push_back(std::make_shared<const keys::KvEntry>(std::move(entry)));
    }

    const auto first = plan_end(session, 8, keys, records);
    keys.erase(keys.begin(), keys.begin() + 2);
    const auto last = plan_end(session, std::nullopt, keys, records);

    EXPECT_FALSE(first.is_complete);
    EXPECT_EQ(std::get<RemoveOp>(first.ops.at(0)).version, 8)
        << "the session can no longer lock keys";
    EXPECT_EQ(first.ops.size(), 7U);
    EXPECT_LT(wire_bytes(first.ops), multi_bytes_max);
    EXPECT_TRUE(last.is_complete);
    EXPECT_EQ(std::get<RemoveOp>(last.ops.back()).path, session_path(a));
}

// ---- never two owners

// Znodes with versions, and multis that do everything or nothing.
class ModelCore {
public:
    struct Znode {
        std::string data;
        std::int32_t version = 0;
        std::int64_t mzxid = 0;
    };
    using Tree = std::map<std::string, Znode>;

    ModelCore() {
        for (const auto* key : {"x", "y", "z"}) tree_[keys::generation_path(key)] = {};
    }
    bool commit(const std::vector<coord::Op>& ops) {
        auto next = tree_;
        ++zxid_;
        for (const auto& each : ops) {
            if (!std::visit([&](const auto& op) { return apply(next, op); }, each)) return false;
        }
        tree_ = std::move(next);
        return true;
    }
    [[nodiscard]] const Tree& tree() const { return tree_; }

private:
    static bool fits(const Tree& tree, const std::string& path, std::int32_t version) {
        const auto found = tree.find(path);
        return found != tree.end() && (version == -1 || version == found->second.version);
    }
    bool apply(Tree& tree, const CreateOp& op) const {
        return tree.emplace(op.path, Znode{op.data, 0, zxid_}).second;
    }
    bool apply(Tree& tree, const SetDataOp& op) const {
        if (!fits(tree, op.path, op.version)) return false;
        auto& znode = tree[op.path];
        znode = {op.data, znode.version + 1, zxid_};
        return true;
    }
    static bool apply(Tree& tree, const RemoveOp& op) {
        return fits(tree, op.path, op.version) && tree.erase(op.path) != 0;
    }
    static bool apply(Tree& tree, const CheckOp& op) { return fits(tree, op.path, op.version); }

    std::int64_t zxid_ = 0;
    Tree tree_{{std::string(kv_root), {}}};
};

// An agent's view. Its two halves come from different watches, and each may lag.
struct ModelAgent {
    ModelCore::Tree of_keys;
    ModelCore::Tree of_records;

    [[nodiscard]] keys::KvEntries keys() const {
        keys::KvEntries keys;
        for (const auto& [path, znode] : of_keys) {
            if (!path.starts_with(std::string(kv_root) + "/")) continue;
            auto entry = keys::decode_kv(znode.data).value.value();
            entry.key = path.substr(kv_root.size() + 1);
            entry.modify_index = CatalogIndex{static_cast<std::uint64_t>(znode.mzxid)};
            entry.version = znode.version;
            const auto key = entry.key;
            keys[key] = std::make_shared<const keys::KvEntry>(std::move(entry));
        }
        return keys;
    }
    // As ConsulStore: the generations are not newer than the keys.
    [[nodiscard]] std::vector<coord::Op> guarded(std::vector<coord::Op> ops) const {
        keys::Generations generations;
        for (const auto& [path, znode] : of_keys)
            if (path.starts_with(keys::generations_root)) generations[path] = znode.version;
        keys::expect_generations(generations, ops);
        return ops;
    }
    void read(ConsulRecords& records) const {
        for (const auto& [path, znode] : of_records) {
            if (path.starts_with(consul_root)) records.put({path, znode.data, {}});
        }
    }
};

std::map<std::string, std::string> owners_in(const ModelCore::Tree& tree) {
    std::map<std::string, std::string> owners;
    for (const auto& [key, held] : ModelAgent{tree, {}}.keys()) owners[key] = held->session;
    return owners;
}

class RandomLocks {
public:
    explicit RandomLocks(std::uint64_t seed) : random_(seed) {}

    void step() {
        auto& agent = agents_.at(pick(agents_.size()));
        if (pick(3) == 0) agent.of_keys = core_.tree();
        if (pick(3) == 0) agent.of_records = core_.tree();
        const auto before = owners_in(core_.tree());
        auto& id = ids_.at(pick(ids_.size()));
        const std::string key(1, static_cast<char>('x' + pick(3)));
        released_.clear();
        act(agent, id, key);
        for (const auto& [name, owner] : owners_in(core_.tree())) {
            const auto had = before.find(name);
            if (had == before.end() || had->second.empty() || had->second == owner) continue;
            EXPECT_TRUE(released_.contains(had->second))
                << name << ": " << had->second << " → " << owner;
        }
    }
    int locked = 0;
    int ended = 0;

private:
    std::size_t pick(std::size_t below) { return random_() % below; }

    void act(const ModelAgent& agent, std::string& id, const std::string& key) {
        ConsulRecords records;
        agent.read(records);
        const auto keys = agent.keys();
        const auto run = [&](KvVerb verb) {
            const auto planned =
                plan({{verb, key, std::to_string(random_()), 0, 0, id}}, keys, records);
            return planned.failures.empty() && core_.commit(agent.guarded(planned.ops));
        };
        switch (pick(8)) {
            case 0: create(id); break;
            case 1: end(id); break;
            case 2: core_.commit({RemoveOp{lock_delay_path(key)}}); break;
            case 3:
                if (run(KvVerb::unlock)) released_.insert(id);
                break;
            case 4: run(KvVerb::set); break;
            case 5: write_unlocked(agent, keys, key); break;
            default: {
                const bool is_delayed = core_.tree().contains(lock_delay_path(key));
                const auto had = owners_in(core_.tree())[key];
                if (!run(KvVerb::lock)) break;
                EXPECT_TRUE(!is_delayed || had == id);
                EXPECT_TRUE(core_.tree().contains(session_path(id)));
                ++locked;
            }
        }
    }
    void create(std::string& id) {
        if (core_.tree().contains(session_path(id))) return;
        id = session_id('0');
        const auto number = std::to_string(++made_);
        id.replace(id.size() - number.size(), number.size(), number);
        auto session = test_session();
        session.behavior = pick(2) == 0 ? "release" : "delete";
        session.lock_delay = std::chrono::milliseconds(pick(2));
        core_.commit({CreateOp{session_path(id), znode_of(id, session).data},
                      CreateOp{renewal_path(id), ""}});
    }
    // As ConsulStore::end(): reads the renewal, then the views, and writes later.
    void end(const std::string& id) {
        if (!ending_ || pick(2) == 0) {
            const auto renewal = core_.tree().find(renewal_path(id));
            if (renewal != core_.tree().end())
                ending_ = {id, renewal->second.version, core_.tree()};
            return;
        }
        const auto [ended_id, version, tree] = *std::exchange(ending_, std::nullopt);
        ConsulRecords records;
        const ModelAgent agent{tree, tree};
        agent.read(records);
        std::vector<std::shared_ptr<const keys::KvEntry>> held;
        for (const auto& [key, each] : agent.keys()) {
            if (each->session == ended_id) held.push_back(each);
        }
        const auto planned = plan_end(*records.sessions().at(ended_id), version, held, records);
        if (!core_.commit(agent.guarded(planned.ops))) return;
        released_.insert(ended_id);
        ++ended;
    }
    // As KvStore: does not check the version of a key that was never locked.
    void
    write_unlocked(const ModelAgent& agent, const keys::KvEntries& keys, const std::string& key) {
        const auto held = keys.find(key);
        const auto root = agent.of_keys.find(std::string(kv_root));
        if (held == keys.end() || held->second->lock_index > 0) return;
        core_.commit({CheckOp{std::string(kv_root), root->second.version},
                      SetDataOp{keys::kv_path(key), encode(keys::KvEntry{key, "blind"})}});
    }

    std::mt19937_64 random_;
    ModelCore core_;
    std::vector<ModelAgent> agents_{3};
    std::vector<std::string> ids_{6};  // of sessions; ended ones are replaced
    int made_ = 0;
    struct Ending {
        std::string id;
        std::int32_t renewal = 0;
        ModelCore::Tree seen;
    };
    std::optional<Ending> ending_;
    std::set<std::string> released_;
};

TEST(SessionLocks, a_stale_view_changes_no_key_that_was_deleted_and_locked_again) {
    for (const auto verb : {KvVerb::unlock, KvVerb::lock, KvVerb::set, KvVerb::remove}) {
        ModelCore core;
        ConsulRecords records;
        for (const auto& id : {a, b}) {
            records.put(znode_of(id, test_session()));
            core.commit({CreateOp{renewal_path(id), ""}});
        }
        const auto run = [&](const ModelAgent& agent, const KvOperation& operation) {
            return core.commit(agent.guarded(plan({operation}, agent.keys(), records).ops));
        };
        ASSERT_TRUE(run({core.tree(), {}}, {KvVerb::lock, "x", "", 0, 0, a}));
        const ModelAgent stale{core.tree(), {}};
        core.commit({RemoveOp{keys::kv_path("x")}});
        ASSERT_TRUE(run({core.tree(), {}}, {KvVerb::lock, "x", "", 0, 0, b}));

        EXPECT_FALSE(run(stale, {verb, "x", "new", 0, 0, a}));

        EXPECT_EQ(owners_in(core.tree())["x"], b);
    }
}

TEST(SessionLocks, never_pass_from_a_living_session_to_another) {
    RandomLocks locks(support::seed());

    for (int i = 0; i < 2'000 && !testing::Test::HasFailure(); ++i) locks.step();

    EXPECT_GT(locks.locked, 20);
    EXPECT_GT(locks.ended, 20);
}

}  // namespace
}  // namespace agent::consul
