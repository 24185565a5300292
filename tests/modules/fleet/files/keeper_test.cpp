#include "modules/fleet/files/keeper.hpp"

#include "tests/modules/fleet/files/files_rig.hpp"

#include <gtest/gtest.h>

namespace agent::files {
namespace {

class FilesKeeper : public FilesRig {
protected:
    void add_service(FilesAgent& agent) {
        const auto service = test_service("web", "web-1");
        ASSERT_FALSE(
            coord::run_task(io, agent.registrar.register_service(service, Source::api, false)));
    }
    static bool is_serving(const FilesAgent& agent) {
        return agent.registrar.service_health("web-1") == Health::passing;
    }
};

TEST_F(FilesKeeper, one_no_and_no_file_is_touched) {
    write_text(b.root / "refuse", "");

    EXPECT_EQ(push("one"), Outcome::refused);

    EXPECT_TRUE(view().pushes[0].why.starts_with("b: "));
    EXPECT_TRUE(a.show("old") && b.show("old"));
}

TEST_F(FilesKeeper, one_failed_reload_takes_all_hosts_back) {
    write_text(b.root / "fatal", "bad");
    EXPECT_EQ(push("bad"), Outcome::withdrawn);
    EXPECT_TRUE(
        await([&] { return is_state(0, HostState::active) && is_state(1, HostState::active); }));
    EXPECT_TRUE(a.show("old") && b.show("old"));

    ASSERT_EQ(push("one"), Outcome::activated);
    EXPECT_EQ(push("bad"), Outcome::withdrawn);

    EXPECT_TRUE(await([&] { return view().hosts[0].version == 2; }));
    EXPECT_TRUE(a.show("one") && b.show("one"));
}

TEST_F(FilesKeeper, a_host_that_was_away_serves_once_it_has_the_decided_version) {
    end_second_session();
    ASSERT_EQ(push("one"), Outcome::activated);
    write_text(b.root / "refuse", "");

    auto& back = start(b);
    add_service(back);
    ASSERT_TRUE(await([&] { return is_state(1, HostState::failed); }));
    EXPECT_FALSE(is_serving(back));
    EXPECT_TRUE(b.show("old"));

    remove(b.root / "refuse");
    EXPECT_TRUE(await([&] { return is_serving(back); }));
    EXPECT_TRUE(b.show("one"));
}

TEST_F(FilesKeeper, an_agent_that_restarts_during_its_vote_votes_again) {
    write_text(b.root / "hold", "");
    const auto answer = submit({"web", files_with("one")});
    ASSERT_TRUE(await([&] { return exists(b.etc / ".roster-web/v1/site/deep/one"); }));
    const auto session = second->client.session();
    second->stop();
    second->client.abandon();
    remove(b.root / "hold");
    ASSERT_TRUE(await([&] { return exists(b.etc / ".roster-web/v1.json"); }));

    start(b, session);

    EXPECT_EQ(await_outcome(answer), Outcome::activated);
    EXPECT_TRUE(a.show("one") && b.show("one"));
}

TEST_F(FilesKeeper, a_task_to_activate_is_not_obeyed_without_the_decision) {
    write_text(a.root / "refuse", "");
    const auto answer = submit({"web", files_with("one")});
    ASSERT_EQ(await_outcome(answer), Outcome::refused);
    struct StaleTask : jobs::ClaimedTask {
        void report() override {}
        coord::Task<bool> commit() override { co_return true; }
        [[nodiscard]] bool is_abandoned() const override { return false; }
    };
    const auto claimed = std::make_shared<StaleTask>();
    claimed->task = {.name = "web", .params = answer.job.params, .step = activate_step};

    coord::run_task(io, second->keeper.perform(claimed));

    EXPECT_EQ(claimed->task.state, jobs::TaskState::failed);
    EXPECT_TRUE(b.show("old"));
}

TEST_F(FilesKeeper, a_new_path_gets_the_decided_version) {
    ASSERT_EQ(push("one"), Outcome::activated);
    auto moved = b.config();
    moved.into["main.conf"] = b.etc / "moved.conf";

    second->keeper.configure({moved});

    EXPECT_TRUE(await([&] { return read_text(b.etc / "moved.conf") == "one"; }));
}

}  // namespace
}  // namespace agent::files
