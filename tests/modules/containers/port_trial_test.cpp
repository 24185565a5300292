#include "modules/containers/port_trial.hpp"

#include "agent/base/host/prober.hpp"
#include "coord/base/async.hpp"
#include "modules/containers/followed_containers.hpp"
#include "tests/support/run_until.hpp"

#include <boost/asio/io_context.hpp>
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace agent::containers {
namespace {

using host::Approach;
using host::PortAnswer;

// Gives its results in order. One that takes longer than the timeout is silence.
struct ScriptedProber final : host::Prober {
    coord::Task<host::PortResult> test(host::PortTest asked) override {
        const auto result = results.at(approaches.size());
        approaches.push_back(asked.approach);
        co_return result.took < asked.timeout ? result : host::PortResult{PortAnswer::silent};
    }

    std::vector<host::PortResult> results;
    std::vector<Approach> approaches;
};

class ContainerPortTrial : public testing::Test {
protected:
    // The container goes after `tests_max` tests.
    PortTrial try_with(std::vector<host::PortResult> results, std::size_t tests_max = SIZE_MAX) {
        prober.results = std::move(results);
        prober.approaches.clear();
        const auto is_wanted = [&] { return prober.approaches.size() < tests_max; };
        return coord::run_task(io, try_container_port(&prober, probe, is_wanted));
    }

    boost::asio::io_context io;
    ScriptedProber prober;
    PortProbe probe{.id = "web", .at = {"10.0.0.1", 8080}, .inside = {{"172.17.0.2", 80}}};
};

TEST_F(ContainerPortTrial, the_program_sees_nothing_if_its_new_link_answers_late) {
    const auto found = try_with({{PortAnswer::open, std::chrono::seconds(2)}, {PortAnswer::open}});

    EXPECT_EQ(found.state, PortState::open);
    EXPECT_FALSE(found.was_seen);
    EXPECT_EQ(prober.approaches, (std::vector{Approach::knock_next_door, Approach::knock}));
}

TEST_F(ContainerPortTrial, a_refusal_inside_needs_no_word_of_the_proxy) {
    EXPECT_EQ(try_with({{PortAnswer::refused}}).state, PortState::closed);
    EXPECT_EQ(prober.approaches.size(), 1U);
}

TEST_F(ContainerPortTrial, a_container_out_of_reach_is_tried_through_the_proxy) {
    for (const auto inside : {PortAnswer::untried, PortAnswer::no_route, PortAnswer::silent}) {
        const auto found = try_with({{inside}, {.answer = PortAnswer::open, .has_greeted = true}});

        EXPECT_EQ(found.state, PortState::open);
        EXPECT_TRUE(found.was_seen && found.has_greeted);
        EXPECT_EQ(prober.approaches.back(), Approach::stay);
    }
}

TEST_F(ContainerPortTrial, a_proxy_that_closes_the_connection_has_no_listener_behind_it) {
    const auto found =
        try_with({{PortAnswer::no_route}, {.answer = PortAnswer::open, .was_closed = true}});

    EXPECT_EQ(found.state, PortState::closed);
}

TEST_F(ContainerPortTrial, a_container_that_has_gone_gets_no_further_test) {
    for (const std::size_t tests : {0U, 1U}) {
        EXPECT_EQ(try_with({{PortAnswer::silent}}, tests).state, PortState::unclear);
        EXPECT_EQ(prober.approaches.size(), tests);
    }
}

}  // namespace
}  // namespace agent::containers
