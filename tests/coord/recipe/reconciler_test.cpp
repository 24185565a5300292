#include "coord/recipe/reconciler.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

// A reconciler whose wanted znodes are in a map, and a client that interferes.
class ReconcilerTest : public testing::Test {
protected:
    ReconcilerTest() {
        client_.on_state([this](auto state) { reconciler_.on_session_state(state); });
        client_.start();
        other_.start();
        EXPECT_TRUE(run_until(io_, [this] {
            return client_.state() == SessionState::connected &&
                   other_.state() == SessionState::connected;
        }));
    }
    ~ReconcilerTest() override {
        reconciler_.stop();
        client_.abandon();
        other_.abandon();
    }

    void want(const std::string& path, std::optional<std::string> content) {
        wanted_[path] = std::move(content);
        reconciler_.changed(path);
    }
    bool settled() {
        return run_until(io_, [this] { return reconciler_.settled(); });
    }
    std::optional<ZnodeData> read(const std::string& path) {
        auto found = run_task(io_, other_.get_data(path));
        return found ? std::optional(found.value()) : std::nullopt;
    }
    std::string address() { return "127.0.0.1:" + std::to_string(core_.port()); }

    RunningCore core_;  // NOLINT(*-identifier-naming)
    boost::asio::io_context io_;
    Client client_{io_, {.connect = address(), .resume = {}}};  // NOLINT(*-identifier-naming)
    Client other_{io_, {.connect = address(), .resume = {}}};   // NOLINT(*-identifier-naming)
    std::map<std::string, std::optional<std::string>> wanted_;
    std::vector<std::string> gone_;
    std::size_t asked_ = 0;
    Reconciler reconciler_{
        io_,
        client_,
        {.in_flight_max = 4, .retry_after = std::chrono::milliseconds(50), .claim = {}},
        [this](const auto& path) {
            ++asked_;
            return wanted_[path];
        },
        [this](const auto& path) { gone_.push_back(path); }};
    const std::string path_ = "/services/web/a@host1";
};

TEST_F(ReconcilerTest, makes_changes_and_removes_a_znode) {
    want(path_, "one");
    ASSERT_TRUE(settled());
    EXPECT_EQ(read(path_)->data, "one");
    EXPECT_EQ(read(path_)->stat.ephemeral_owner, client_.session().id);

    want(path_, "two");
    ASSERT_TRUE(settled());
    EXPECT_EQ(read(path_)->data, "two");
    EXPECT_EQ(read(path_)->stat.version, 1);

    want(path_, std::nullopt);
    ASSERT_TRUE(settled());
    EXPECT_FALSE(read(path_));
    EXPECT_EQ(gone_, std::vector<std::string>{path_});
    EXPECT_EQ(reconciler_.counts().writes.value(), 3U);
}

TEST_F(ReconcilerTest, writes_only_the_last_of_many_changes) {
    want(path_, "one");
    ASSERT_TRUE(settled());
    for (int i = 0; i < 100; ++i) want(path_, std::to_string(i));

    ASSERT_TRUE(settled());

    EXPECT_EQ(read(path_)->data, "99");
    EXPECT_LE(read(path_)->stat.version, 2);
}

TEST_F(ReconcilerTest, replaces_what_another_session_left_and_what_somebody_made_persistent) {
    run_task(io_, other_.ensure_path("/services/web")).value();
    run_task(io_, other_.create(path_, "theirs", CreateMode::ephemeral)).value();
    run_task(io_, other_.create("/services/web/b@host1", "kept", CreateMode::persistent)).value();

    want(path_, "ours");
    want("/services/web/b@host1", "ours");

    ASSERT_TRUE(settled());
    EXPECT_EQ(read(path_)->data, "ours");
    EXPECT_EQ(read(path_)->stat.ephemeral_owner, client_.session().id);
    EXPECT_EQ(read("/services/web/b@host1")->stat.ephemeral_owner, client_.session().id);
    EXPECT_EQ(reconciler_.counts().takeovers.value(), 2U);
}

// A live agent's claim belongs to a session. A persistent znode is not a claim.
TEST_F(ReconcilerTest, leaves_the_name_of_its_node_to_nobody_without_a_session) {
    const std::string claim = "/roster/nodes/host1";
    run_task(io_, other_.ensure_path("/roster/nodes")).value();
    run_task(io_, other_.create(claim, R"({"name":"host1","id":"x"})", CreateMode::persistent))
        .value();
    Reconciler claiming(
        io_,
        client_,
        {.in_flight_max = 4, .retry_after = std::chrono::milliseconds(50), .claim = claim},
        [](const auto&) { return std::optional<std::string>(R"({"name":"host1","id":"y"})"); },
        [](const auto&) {});
    claiming.on_session_state(SessionState::connected);

    claiming.changed(claim);

    ASSERT_TRUE(run_until(io_, [&] { return claiming.settled(); }));
    EXPECT_EQ(read(claim)->stat.ephemeral_owner, client_.session().id);
    claiming.stop();
}

// Two agents that claim the same node, as after the copy of a data directory.
class ClaimedNode : public ReconcilerTest {
protected:
    struct Claimant {
        Claimant(boost::asio::io_context& io, Client& client, const std::string& claim)
            : reconciler(
                  io,
                  client,
                  {.in_flight_max = 4,
                   .retry_after = std::chrono::milliseconds(200),
                   .claim = claim,
                   .may_claim = [this] { return may_claim; },
                   .on_rival = [this](const auto&, const auto&) { has_rival = true; },
                   .on_claimed = [this] { has_rival = false; }},
                  [](const auto&) {
                      return std::optional<std::string>(R"({"name":"host1","id":"x"})");
                  },
                  [](const auto&) {}) {
            reconciler.on_session_state(SessionState::connected);
        }
        ~Claimant() { reconciler.stop(); }
        bool has_rival = false;
        bool may_claim = true;
        Reconciler reconciler;
    };
    ClaimedNode() {
        run_task(io_, other_.ensure_path("/roster/nodes")).value();
        run_task(io_, other_.add_watch("/roster/nodes", WatchMode::persistent_recursive)).value();
    }
    SessionId owner() { return read(claim_)->stat.ephemeral_owner; }

    const std::string claim_ = "/roster/nodes/host1";
};

TEST_F(ClaimedNode, stays_with_the_agent_that_lives) {
    Claimant first(io_, other_, claim_);
    first.reconciler.changed(claim_);
    ASSERT_TRUE(run_until(io_, [&] { return first.reconciler.settled(); }));
    Claimant copy(io_, client_, claim_);

    copy.reconciler.changed(claim_);
    copy.reconciler.changed(path_);

    ASSERT_TRUE(run_until(io_, [&] { return copy.has_rival; }));
    const auto version = read(claim_)->stat.version;
    EXPECT_FALSE(run_task(
        io_, copy.reconciler.reached(path_, std::chrono::milliseconds(700))));  // Three tries.
    EXPECT_EQ(owner(), other_.session().id);
    EXPECT_EQ(read(claim_)->stat.version, version) << "it is asked once";
    EXPECT_FALSE(read(path_)) << "nothing else is written";

    run_task(io_, other_.close(test_patience));
    EXPECT_TRUE(run_task(io_, copy.reconciler.reached(path_, test_patience)));
    EXPECT_FALSE(copy.has_rival);
}

TEST_F(ClaimedNode, keeps_all_writers_of_its_client_waiting_until_it_may_be_claimed) {
    Claimant copy(io_, client_, claim_);
    copy.may_claim = false;
    copy.reconciler.changed(claim_);

    want(path_, "one");

    EXPECT_FALSE(run_task(io_, reconciler_.reached(path_, std::chrono::milliseconds(300))));
    EXPECT_FALSE(read(claim_));
    EXPECT_FALSE(client_.claim().is_held());
    copy.may_claim = true;
    EXPECT_TRUE(settled());
    EXPECT_EQ(owner(), client_.session().id);
}

TEST_F(ClaimedNode, of_a_dead_agent_is_taken_although_a_third_agent_has_asked_too) {
    const std::string content = R"({"name":"host1","id":"x"})";
    run_task(io_, other_.create(claim_, content, CreateMode::ephemeral)).value();
    Claimant restarted(io_, client_, claim_);
    restarted.reconciler.changed(claim_);
    ASSERT_TRUE(run_until(
        io_, [&] { return read(claim_)->stat.version > 0 || owner() == client_.session().id; }));

    static_cast<void>(run_task(io_, other_.set_data(claim_, content + "\n\n", 1)));

    ASSERT_TRUE(
        run_until(io_, [&] { return restarted.reconciler.settled() || restarted.has_rival; }));
    EXPECT_EQ(owner(), client_.session().id);
}

TEST_F(ClaimedNode, goes_on_with_its_agent_that_has_lost_its_session) {
    run_task(io_, other_.create(claim_, R"({"name":"host1","id":"x"})", CreateMode::ephemeral))
        .value();
    Claimant restarted(io_, client_, claim_);

    restarted.reconciler.changed(claim_);

    ASSERT_TRUE(run_until(io_, [&] { return restarted.reconciler.settled(); }));
    EXPECT_EQ(owner(), client_.session().id);
    EXPECT_FALSE(restarted.has_rival);
}

TEST_F(ReconcilerTest, makes_a_znode_again_that_somebody_removed) {
    want(path_, "one");
    ASSERT_TRUE(settled());
    run_task(io_, other_.remove(path_)).value();

    want(path_, "two");

    ASSERT_TRUE(settled());
    EXPECT_EQ(read(path_)->data, "two");
}

TEST_F(ReconcilerTest, creates_a_missing_parent_with_its_child_and_survives_a_wrong_guess) {
    const auto nothing = [](const auto&) {};
    Reconciler guessing(
        io_,
        client_,
        {.parent_mode = [](std::string_view) { return CreateMode::container; },
         .lacks_parent = [](auto) { return true; }},
        [](const auto&) { return "one"; },
        nothing);
    const auto create = [&](const std::string& path) {
        guessing.changed(path);
        return run_task(io_, guessing.reached(path, test_patience)) && read(path);
    };

    EXPECT_TRUE(create("/services/db/a@host1")) << "its grandparent is missing too";
    EXPECT_TRUE(create("/services/db/b@host1")) << "its parent exists";
    const auto before = static_cast<std::int64_t>(client_.last_zxid());
    EXPECT_TRUE(create(path_));
    EXPECT_EQ(static_cast<std::int64_t>(read(path_)->stat.czxid), before + 2) << "no failed write";
}

TEST_F(ReconcilerTest, mends_when_it_compares_what_somebody_removed_or_overwrote) {
    const std::string second = "/services/web/b@host1";
    want(path_, "one");
    want(second, "two");
    ASSERT_TRUE(settled());
    run_task(io_, other_.remove(path_)).value();
    run_task(io_, other_.set_data(second, "rubbish")).value();

    reconciler_.compare();

    ASSERT_TRUE(settled());
    EXPECT_EQ(read(path_)->data, "one");
    EXPECT_EQ(read(second)->data, "two");
    EXPECT_EQ(reconciler_.counts().writes.value(), 4U);
    reconciler_.compare();
    ASSERT_TRUE(settled());
    EXPECT_EQ(reconciler_.counts().writes.value(), 4U) << "correct znodes are not rewritten";
}

TEST_F(ReconcilerTest, mends_at_once_what_a_watch_tells_of) {
    run_task(io_, client_.ensure_path("/services")).value();
    run_task(io_, client_.add_watch("/services", WatchMode::persistent_recursive)).value();
    want(path_, "one");
    ASSERT_TRUE(settled());

    run_task(io_, other_.remove(path_)).value();
    EXPECT_TRUE(run_until(io_, [&] { return read(path_).has_value(); }));
    ASSERT_TRUE(settled());
    run_task(io_, other_.set_data(path_, "rubbish")).value();
    EXPECT_TRUE(run_until(io_, [&] { return read(path_)->data == "one"; }));
    EXPECT_EQ(reconciler_.counts().writes.value(), 3U);
}

TEST_F(ReconcilerTest, compares_one_path_when_it_is_told_to) {
    want(path_, "one");
    ASSERT_TRUE(settled());
    run_task(io_, other_.remove(path_)).value();

    reconciler_.compare(path_);

    EXPECT_TRUE(run_task(io_, reconciler_.reached(path_, test_patience)));
    EXPECT_EQ(read(path_)->data, "one");
}

TEST_F(ReconcilerTest, tries_again_what_the_ensemble_refuses) {
    run_task(io_, other_.ensure_path("/services")).value();
    run_task(io_, other_.create("/services/web", "", CreateMode::ephemeral)).value();

    want(path_, "one");  // An ephemeral znode has no children.
    ASSERT_TRUE(run_until(io_, [&] { return reconciler_.counts().refusals.value() > 1; }));
    EXPECT_FALSE(reconciler_.settled());
    EXPECT_FALSE(run_task(io_, reconciler_.reached(path_, std::chrono::milliseconds(10))));

    run_task(io_, other_.remove("/services/web")).value();
    EXPECT_TRUE(run_task(io_, reconciler_.reached(path_, test_patience)));
    EXPECT_EQ(read(path_)->data, "one");
}

TEST_F(ReconcilerTest, reads_what_may_be_there_from_before_and_leaves_it_if_it_is_right) {
    run_task(io_, client_.ensure_path("/services/web")).value();
    run_task(io_, client_.create(path_, "one", CreateMode::ephemeral)).value();
    const auto before = read(path_)->stat.mzxid;
    wanted_[path_] = "one";

    reconciler_.restored(path_);

    ASSERT_TRUE(settled());
    EXPECT_EQ(read(path_)->stat.mzxid, before);
    EXPECT_EQ(reconciler_.counts().writes.value(), 0U);
}

TEST_F(ReconcilerTest, takes_away_what_may_be_there_from_before) {
    run_task(io_, client_.ensure_path("/services/web")).value();
    run_task(io_, client_.create(path_, "one", CreateMode::ephemeral)).value();

    reconciler_.restored(path_);

    ASSERT_TRUE(settled());
    EXPECT_FALSE(read(path_));
    EXPECT_EQ(gone_, std::vector<std::string>{path_});
}

TEST_F(ReconcilerTest, has_no_more_on_the_way_than_it_may_and_finishes_all) {
    constexpr std::size_t many = 300;
    for (std::size_t i = 0; i < many; ++i) want("/services/web/" + std::to_string(i), "x");
    io_.poll_one();
    EXPECT_LE(asked_, 4U);

    ASSERT_TRUE(settled());

    EXPECT_EQ(run_task(io_, other_.get_children("/services/web"))->names.size(), many);
}

TEST_F(ReconcilerTest, has_reached_at_once_what_nobody_wants_to_change) {
    EXPECT_TRUE(run_task(io_, reconciler_.reached("/services/x/y", std::chrono::seconds(1))));
}

TEST_F(ReconcilerTest, tells_who_waits_that_it_stops) {
    core_.stop();
    ASSERT_TRUE(run_until(io_, [&] { return client_.state() != SessionState::connected; }));
    want(path_, "one");
    bool reached = true;
    bool done = false;
    spawn(io_, "wait", [&]() -> Task<void> {
        reached = co_await reconciler_.reached(path_, std::chrono::hours(1));
        done = true;
    });
    io_.poll();

    reconciler_.stop();

    ASSERT_TRUE(run_until(io_, [&] { return done; }));
    EXPECT_FALSE(reached);
}

}  // namespace
}  // namespace coord
