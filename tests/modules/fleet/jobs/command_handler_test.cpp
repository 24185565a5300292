#include "modules/fleet/jobs/command_handler.hpp"

#include "tests/modules/fleet/jobs/scripted_launcher.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/set_clocks.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

namespace agent::jobs {
namespace {

using std::chrono::milliseconds;

struct NotedTask : ClaimedTask {
    void report() override { on_report(); }
    coord::Task<bool> commit() override {
        committed = task;
        co_return true;
    }
    [[nodiscard]] bool is_abandoned() const override { return is_stopped; }

    std::function<void()> on_report = [] {};
    HostTask committed;
    bool is_stopped = false;
};

class CommandHandlerTest : public testing::Test {
protected:
    CommandHandlerTest() {
        claimed->task = {.job = "0a1b2c3d", .name = "restart", .state = TaskState::running};
    }

    TaskState perform() {
        coord::run_task(io, handler.perform(claimed));
        return claimed->task.state;
    }
    // In the next process of the agent.
    TaskState resume(HostTask task) {
        claimed = std::make_shared<NotedTask>();
        claimed->task = std::move(task);
        coord::run_task(io, handler.resume(claimed));
        return claimed->task.state;
    }
    [[nodiscard]] auto count(RunVerb verb) const {
        return std::count(launcher.verbs.begin(), launcher.verbs.end(), verb);
    }

    boost::asio::io_context io;
    ScriptedLauncher launcher;
    std::vector<CommandConfig> commands{{.name = "restart"}};
    Serving before{{{"web", 2}}, 1};
    Serving after = before;
    coord::Client client{io, {.connect = "127.0.0.1:1", .resume = {}}};  // never started
    catalog::Catalog catalog{client};
    SetClocks clocks;
    gate::Gate gate{client, catalog, {"host1", [this] { return clocks.wall_ms(); }}};
    CommandHandler handler{io,
                           launcher,
                           gate,
                           {commands,
                            [this](auto since, const auto&) { return since ? after : before; },
                            clocks,
                            milliseconds(20),
                            milliseconds(20)}};
    std::shared_ptr<NotedTask> claimed = std::make_shared<NotedTask>();
};

TEST_F(CommandHandlerTest, is_done_only_when_all_instances_serve_again) {
    after = {{{"web", 1}}, 2};
    int reports = 0;
    claimed->on_report = [&] {
        EXPECT_EQ(claimed->task.state, TaskState::recovering);
        if (++reports == 3) after.instances["web"] = 2;
    };

    EXPECT_EQ(perform(), TaskState::done);

    EXPECT_GE(reports, 3);
    EXPECT_EQ(launcher.verbs.back(), RunVerb::release);
}

TEST_F(CommandHandlerTest, a_service_that_stays_away_fails_the_task) {
    commands[0].recovery = milliseconds(20);
    after = {};

    EXPECT_EQ(perform(), TaskState::failed);

    EXPECT_TRUE(claimed->task.is_down);
    EXPECT_EQ(claimed->task.exit_code, 0U);
}

// The gate of these tests has no core, so it lets nothing pass that has to ask.
TEST_F(CommandHandlerTest, with_a_batch_it_does_not_begin_without_a_permit) {
    commands[0].recovery = milliseconds(1);
    claimed->task.batch = 1;
    claimed->task.services = {"web"};

    EXPECT_EQ(perform(), TaskState::failed);

    EXPECT_EQ(count(RunVerb::start), 0);
    EXPECT_FALSE(claimed->task.is_down);
}

TEST_F(CommandHandlerTest, a_recovery_is_only_warned_and_releases_its_permit) {
    claimed->task.batch = 1;
    claimed->task.services = {"api"};

    EXPECT_EQ(perform(), TaskState::done);

    EXPECT_NE(claimed->task.warning, "");
    EXPECT_TRUE(gate.own().permits.empty());
}

TEST_F(CommandHandlerTest, the_last_host_is_done_only_if_the_service_serves_somewhere) {
    commands[0].recovery = milliseconds(20);
    auto last = claimed->task;
    last.batch = 1;
    last.services = {"web"};
    last.is_last = true;
    const auto perform_last = [&] {
        claimed->task = last;
        return perform();
    };
    before = after = {};
    EXPECT_EQ(perform_last(), TaskState::failed);
    EXPECT_FALSE(claimed->task.is_down);

    claimed->on_report = [this] { before.elsewhere = {"web"}; };
    EXPECT_EQ(perform_last(), TaskState::done);

    before = {{{"web", 1}}};
    commands[0].recovery = milliseconds(0);
    perform_last();
    before = {};
    commands[0].recovery = milliseconds(20);
    claimed->on_report = [] {};
    EXPECT_EQ(perform_last(), TaskState::done) << "a command has stopped it on purpose";
}

TEST_F(CommandHandlerTest,
       a_task_at_the_gate_goes_on_after_a_restart_unless_it_is_old_or_given_up) {
    claimed->task.batch = 1;
    claimed->on_report = [this] { claimed->is_stopped = true; };
    perform();
    auto waiting = claimed->task;
    waiting.is_forced = true;
    auto given_up = waiting;
    given_up.state = TaskState::unknown;

    EXPECT_EQ(resume(given_up), TaskState::failed);
    clocks.error = std::chrono::hours(24);
    EXPECT_EQ(resume(waiting), TaskState::done);
    const auto first_boot = std::exchange(clocks.boot, "second/1");
    EXPECT_EQ(resume(waiting), TaskState::failed);
    clocks.boot = first_boot;
    clocks.running += commands[0].recovery;
    EXPECT_EQ(resume(waiting), TaskState::failed);
    EXPECT_EQ(count(RunVerb::start), 1);
}

TEST_F(CommandHandlerTest, without_recovery_it_may_stop_a_service) {
    commands[0].recovery = milliseconds(0);
    claimed->task.batch = 1;
    after = {};

    EXPECT_EQ(perform(), TaskState::done);
}

TEST_F(CommandHandlerTest, a_failed_command_leaves_its_output_and_code) {
    launcher.looks = {{RunState::running, "", {}, "a\n", 2},
                      {RunState::ended, "exit code 3", 3, "b\n", 2}};

    EXPECT_EQ(perform(), TaskState::failed);

    EXPECT_EQ(claimed->committed.output, "a\nb\n");
    EXPECT_EQ(claimed->committed.exit_code, 3U);
    EXPECT_FALSE(claimed->committed.is_down);
}

TEST_F(CommandHandlerTest, a_reboot_is_done_only_in_another_boot) {
    commands[0].reboots = true;
    claimed->on_report = [this] { claimed->is_stopped = true; };
    EXPECT_EQ(perform(), TaskState::recovering);
    const auto committed = claimed->committed;
    EXPECT_GT(committed.patience_ms, 0);
    launcher.looks = {{RunState::missing}};
    commands[0].recovery = milliseconds(20);
    EXPECT_EQ(resume(committed), TaskState::failed);

    launcher.boot = "second";

    EXPECT_EQ(resume(committed), TaskState::done);
    EXPECT_EQ(count(RunVerb::start), 1);
}

TEST_F(CommandHandlerTest, a_soft_reboot_counts_only_if_the_task_has_the_earlier_number) {
    commands[0].reboots = true;
    claimed->on_report = [this] { claimed->is_stopped = true; };
    perform();
    const auto of_earlier_release = claimed->committed;
    launcher.soft_reboots = 1;
    claimed->is_stopped = false;
    claimed->task.memo.clear();
    perform();
    const auto counted = claimed->committed;
    launcher.looks = {{RunState::missing}};
    commands[0].recovery = milliseconds(20);

    EXPECT_EQ(resume(of_earlier_release), TaskState::failed);
    EXPECT_EQ(resume(counted), TaskState::failed);
    launcher.soft_reboots = 2;
    EXPECT_EQ(resume(counted), TaskState::done);
}

TEST_F(CommandHandlerTest, a_command_that_vanished_with_the_agent_is_unknown) {
    launcher.looks = {{RunState::running}, {RunState::missing}};
    claimed->on_report = [this] { claimed->is_stopped = true; };
    perform();

    EXPECT_EQ(resume(claimed->committed), TaskState::unknown);
    EXPECT_EQ(count(RunVerb::start), 1);
}

TEST_F(CommandHandlerTest, a_cancellation_stops_the_command) {
    launcher.looks = {{RunState::running}, {RunState::running}, {RunState::missing}};
    claimed->on_report = [this] { claimed->task.is_cancelled = true; };

    EXPECT_EQ(perform(), TaskState::cancelled);

    EXPECT_EQ(count(RunVerb::stop), 1);
}

TEST_F(CommandHandlerTest, a_cancelled_command_that_ignores_sigterm_has_not_timed_out) {
    launcher.looks = {{RunState::running}, {RunState::ended, std::string(timed_out)}};
    claimed->on_report = [this] { claimed->task.is_cancelled = true; };

    EXPECT_EQ(perform(), TaskState::cancelled);

    EXPECT_EQ(claimed->task.why, "ended by SIGKILL");
}

TEST_F(CommandHandlerTest, a_cancelled_command_that_exits_with_0_is_not_done) {
    launcher.looks = {{RunState::running}, {RunState::ended, "", 0}};
    claimed->on_report = [this] { claimed->task.is_cancelled = true; };

    EXPECT_EQ(perform(), TaskState::cancelled);
}

}  // namespace
}  // namespace agent::jobs
