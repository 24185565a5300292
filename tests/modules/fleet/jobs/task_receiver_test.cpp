#include "modules/fleet/jobs/task_receiver.hpp"

#include "tests/modules/fleet/jobs/job_rig.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

class TaskReceiverTest : public JobRig {
protected:
    TaskReceiver& start_receiver(std::vector<Offer> offers = {{.name = "restart"}}) {
        auto& receiver = receivers.emplace_back(
            connect(), TaskReceiverOptions{"a", [] { return true; }, [this] { return enabled; }});
        receiver.add("command", handler);
        receiver.offer("command", std::move(offers));
        receiver.start();
        return receiver;
    }

    coord::Fallible enabled;
    std::list<TaskReceiver> receivers;
};

TEST_F(TaskReceiverTest, offers_claims_performs_and_reports) {
    const auto& receiver = start_receiver();
    ASSERT_TRUE(await([&] { return read(offers_path("a")) == offering_restart(); }));

    create(task_path("a", 1), encode(given));

    ASSERT_TRUE(await([&] { return !handler.performed.empty(); }));
    EXPECT_EQ(task_of("a").state, TaskState::running);
    EXPECT_TRUE(receiver.is_performing(1));
    handler.finish();
    EXPECT_TRUE(await_state("a", TaskState::done));
    EXPECT_TRUE(await([&] { return !receiver.is_performing(1); }));
    EXPECT_EQ(handler.performed.size() + handler.resumed.size(), 1U);
}

TEST_F(TaskReceiverTest, the_next_process_resumes_and_does_not_begin_again) {
    create(task_path("a", 1), encode(given));
    auto& first = start_receiver();
    ASSERT_TRUE(await([&] { return !handler.performed.empty(); }));
    handler.performed[0]->task.memo["boot"] = "7";
    ASSERT_TRUE(run(handler.performed[0]->commit()));
    first.stop();

    start_receiver();

    ASSERT_TRUE(await([&] { return !handler.resumed.empty(); }));
    EXPECT_EQ(handler.resumed[0]->task.memo["boot"], "7");
    handler.finish();
    EXPECT_TRUE(await_state("a", TaskState::done));
    EXPECT_EQ(handler.performed.size(), 1U);
}

TEST_F(TaskReceiverTest, a_handler_learns_of_a_cancellation) {
    create(task_path("a", 1), encode(given));
    start_receiver();
    ASSERT_TRUE(await([&] { return !handler.performed.empty(); }));
    auto task = task_of("a");
    task.is_cancelled = true;

    put(task_path("a", 1), encode(task));

    EXPECT_TRUE(await([&] { return handler.performed[0]->task.is_cancelled; }));
}

TEST_F(TaskReceiverTest, refuses_what_it_does_not_offer_and_everything_while_jobs_are_off) {
    auto other = given;
    other.name = "format-disk";
    create(task_path("a", 1), encode(other));
    start_receiver();
    EXPECT_TRUE(await_state("a", TaskState::refused));

    enabled = coord::failure("off");
    create(task_path("a", 2), encode(given));

    EXPECT_TRUE(await_state("a", TaskState::refused, 2));
    EXPECT_TRUE(handler.performed.empty());
}

TEST_F(TaskReceiverTest, takes_back_what_an_earlier_process_has_offered) {
    put(offers_path("a"), offering_restart());

    start_receiver({});

    EXPECT_TRUE(await([&] { return read(offers_path("a")) == "{}"; }));
}

}  // namespace
}  // namespace agent::jobs
