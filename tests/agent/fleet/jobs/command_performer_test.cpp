#include "agent/fleet/jobs/command_performer.hpp"

#include "tests/agent/fleet/jobs/scripted_launcher.hpp"
#include "tests/support/run_until.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace agent::jobs {
namespace {

using std::chrono::milliseconds;

struct NotedDuty : Duty {
    void report() override { on_report(); }
    coord::Task<bool> commit() override {
        committed = turn;
        co_return true;
    }
    [[nodiscard]] bool is_abandoned() const override { return is_stopped; }

    std::function<void()> on_report = [] {};
    Turn committed;
    bool is_stopped = false;
};

class CommandPerformerTest : public testing::Test {
protected:
    CommandPerformerTest() {
        duty->turn = {.order = "0a1b2c3d", .name = "restart", .state = TurnState::running};
    }

    TurnState perform() {
        coord::run_task(io, performer.perform(duty));
        return duty->turn.state;
    }
    // In the next process of the agent.
    TurnState resume(Turn turn) {
        duty = std::make_shared<NotedDuty>();
        duty->turn = std::move(turn);
        coord::run_task(io, performer.resume(duty));
        return duty->turn.state;
    }
    [[nodiscard]] auto count(RunVerb verb) const {
        return std::count(launcher.verbs.begin(), launcher.verbs.end(), verb);
    }

    boost::asio::io_context io;
    ScriptedLauncher launcher;
    std::vector<config::CommandConfig> commands{{.name = "restart"}};
    const Serving before{{{"web", 2}}, 1};
    Serving after = before;
    CommandPerformer performer{io,
                               launcher,
                               {commands,
                                [this](auto since) { return since ? after : before; },
                                milliseconds(20),
                                milliseconds(20)}};
    std::shared_ptr<NotedDuty> duty = std::make_shared<NotedDuty>();
};

TEST_F(CommandPerformerTest, is_done_only_when_all_instances_serve_again) {
    after = {{{"web", 1}}, 2};
    int reports = 0;
    duty->on_report = [&] {
        EXPECT_EQ(duty->turn.state, TurnState::recovering);
        if (++reports == 3) after.instances["web"] = 2;
    };

    EXPECT_EQ(perform(), TurnState::done);

    EXPECT_GE(reports, 3);
    EXPECT_EQ(launcher.verbs.back(), RunVerb::release);
}

TEST_F(CommandPerformerTest, a_service_that_stays_away_fails_the_turn) {
    commands[0].recovery = milliseconds(20);
    after = {};

    EXPECT_EQ(perform(), TurnState::failed);

    EXPECT_TRUE(duty->turn.is_down);
    EXPECT_EQ(duty->turn.exit_code, 0U);
}

TEST_F(CommandPerformerTest, without_recovery_it_may_stop_a_service) {
    commands[0].recovery = milliseconds(0);
    after = {};

    EXPECT_EQ(perform(), TurnState::done);
}

TEST_F(CommandPerformerTest, a_failed_command_leaves_its_output_and_code) {
    launcher.looks = {{RunState::running, "", {}, "a\n", 2},
                      {RunState::ended, "exit code 3", 3, "b\n", 2}};

    EXPECT_EQ(perform(), TurnState::failed);

    EXPECT_EQ(duty->committed.output, "a\nb\n");
    EXPECT_EQ(duty->committed.exit_code, 3U);
    EXPECT_FALSE(duty->committed.is_down);
}

TEST_F(CommandPerformerTest, a_reboot_is_done_only_in_another_boot) {
    commands[0].reboots = true;
    duty->on_report = [this] { duty->is_stopped = true; };
    EXPECT_EQ(perform(), TurnState::recovering);
    const auto committed = duty->committed;
    EXPECT_GT(committed.patience_ms, 0);
    launcher.looks = {{RunState::missing}};
    commands[0].recovery = milliseconds(20);
    EXPECT_EQ(resume(committed), TurnState::failed);

    launcher.boot = "second";

    EXPECT_EQ(resume(committed), TurnState::done);
    EXPECT_EQ(count(RunVerb::start), 1);
}

TEST_F(CommandPerformerTest, a_command_that_vanished_with_the_agent_is_unknown) {
    launcher.looks = {{RunState::running}, {RunState::missing}};
    duty->on_report = [this] { duty->is_stopped = true; };
    perform();

    EXPECT_EQ(resume(duty->committed), TurnState::unknown);
    EXPECT_EQ(count(RunVerb::start), 1);
}

TEST_F(CommandPerformerTest, a_cancellation_stops_the_command) {
    launcher.looks = {{RunState::running}, {RunState::running}, {RunState::missing}};
    duty->on_report = [this] { duty->turn.is_cancelled = true; };

    EXPECT_EQ(perform(), TurnState::cancelled);

    EXPECT_EQ(count(RunVerb::stop), 1);
}

TEST_F(CommandPerformerTest, a_cancelled_command_that_ignores_sigterm_has_not_timed_out) {
    launcher.looks = {{RunState::running}, {RunState::ended, std::string(timed_out)}};
    duty->on_report = [this] { duty->turn.is_cancelled = true; };

    EXPECT_EQ(perform(), TurnState::cancelled);

    EXPECT_EQ(duty->turn.why, "ended by SIGKILL");
}

TEST_F(CommandPerformerTest, a_cancelled_command_that_exits_with_0_is_not_done) {
    launcher.looks = {{RunState::running}, {RunState::ended, "", 0}};
    duty->on_report = [this] { duty->turn.is_cancelled = true; };

    EXPECT_EQ(perform(), TurnState::cancelled);
}

}  // namespace
}  // namespace agent::jobs
