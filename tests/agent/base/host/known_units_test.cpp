#include "agent/base/host/known_units.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace {

using agent::host::KnownUnits;
using agent::host::Unit;
using Reports = std::vector<std::string>;

Unit unit(const std::string& name, const std::string& state = "active") {
    Unit made;
    made.name = name;
    made.active_state = state;
    return made;
}

class KnownUnitsTest : public testing::Test {
protected:
    Reports report(bool has_open_questions = false) {
        Reports made;
        known.report({.loaded = [&](const Unit& one) { made.push_back("loaded " + one.name); },
                      .changed = [&](const Unit& one) { made.push_back(one.active_state); },
                      .unloaded = [&](const auto& name) { made.push_back("unloaded " + name); },
                      .listed = [&] { made.emplace_back("listed"); },
                      .settled = [] {}},
                     has_open_questions);
        return made;
    }

    void list_web() {
        known.take_list({"web"});
        known.take_answer(unit("web"));
        ASSERT_EQ(report(), (Reports{"loaded web", "listed"}));
    }

    KnownUnits known;
};

TEST_F(KnownUnitsTest, a_list_is_complete_when_each_unit_has_answered) {
    known.take_list({"db", "web"});
    known.take_answer(unit("db"));
    EXPECT_EQ(report(true), Reports{"loaded db"});

    known.take_answer(unit("web"));

    EXPECT_EQ(report(), (Reports{"loaded web", "listed"}));
    EXPECT_EQ(report(), Reports{});
}

TEST_F(KnownUnitsTest, a_removed_unit_is_unloaded) {
    list_web();

    known.take_removal("web");
    known.take_removal("unknown");

    EXPECT_EQ(report(), Reports{"unloaded web"});
    EXPECT_EQ(known.find("web"), nullptr);
}

// A connection that is made during a reload gets the removals without the signal before them.
TEST_F(KnownUnitsTest, a_removal_does_not_count_until_the_next_list) {
    list_web();
    known.await_list();

    known.take_removal("web");

    EXPECT_EQ(report(), Reports{});
    list_web();
    known.take_removal("web");
    EXPECT_EQ(report(), Reports{"unloaded web"});
}

TEST_F(KnownUnitsTest, a_unit_that_the_next_list_lacks_is_unloaded) {
    list_web();
    known.await_list();

    known.take_list({});

    EXPECT_EQ(report(), (Reports{"unloaded web", "listed"}));
}

// Otherwise, a new agent would deregister the units for which it got no answer.
TEST_F(KnownUnitsTest, a_list_that_a_reload_interrupts_is_never_complete) {
    known.take_list({"web"});

    known.await_list();

    EXPECT_EQ(report(), Reports{});
    list_web();
}

TEST_F(KnownUnitsTest, only_the_last_state_is_reported) {
    list_web();

    known.take_change(unit("web", "inactive"));
    known.take_change(unit("web", "activating"));

    EXPECT_EQ(report(), Reports{"activating"});
}

TEST_F(KnownUnitsTest, only_an_answer_proves_that_a_unit_does_not_restart) {
    for (const auto* end : {"inactive", "failed"}) {
        known.take_answer(unit("web"));

        EXPECT_TRUE(known.take_change(unit("web", end)));
        EXPECT_FALSE(known.take_change(unit("web", end))) << "one question is enough";
        EXPECT_TRUE(known.find("web")->may_restart);

        known.take_answer(unit("web", end));
        EXPECT_FALSE(known.find("web")->may_restart);
    }
}

TEST_F(KnownUnitsTest, a_stop_is_remembered_until_the_next_start) {
    list_web();
    const auto fail_in_job = [this](std::string_view result) {
        for (const auto* state : {"deactivating", "failed"}) {
            auto busy = unit("web", state);
            busy.has_job = true;
            EXPECT_FALSE(known.take_change(busy));
        }
        known.take_job_end("web", result);
        known.take_change(unit("web", "failed"));
        known.take_answer(unit("web", "failed"));
        return known.find("web")->was_stopped;
    };

    EXPECT_FALSE(fail_in_job("failed")) << "a start that timed out";
    known.take_job_end("web", "done");
    EXPECT_FALSE(known.find("web")->was_stopped) << "try-restart does nothing";
    EXPECT_TRUE(fail_in_job("done"));
    known.take_answer(unit("web", "activating"));
    EXPECT_FALSE(known.find("web")->was_stopped);
}

}  // namespace
