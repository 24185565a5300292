#include "agent/cli/services/api_watch.hpp"

#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <fstream>
#include <optional>
#include <sstream>
#include <unistd.h>
#include <utility>

namespace {

// Its rules for indexes and programs are tested with WatchCommand.
TEST(ApiWatch, an_agent_that_goes_away_is_asked_again) {
    int asked = 0;
    const tests::FakeAgent fake([&](const auto&, const auto&) {
        ++asked;
        if (asked == 3) ::kill(::getpid(), SIGINT);
        return tests::FakeReply{asked == 2 ? 500 : 200, "", "X-Consul-Index: 5\r\n"};
    });
    std::ostringstream out;
    std::ostringstream err;
    const agent::cli::Console console{out, err, false, [] { return 0; }};

    const auto read = [is_known = false](const auto&, auto) mutable {
        const bool is_news = !std::exchange(is_known, true);
        return is_news ? std::optional(agent::cli::WatchNews{"news\n", "", {}}) : std::nullopt;
    };

    const auto code = agent::cli::watch_api(
        console,
        {.http_addr = fake.address(), .path = "/x", .parameters = "", .read = read, .program = {}});

    EXPECT_EQ(code, 128 + SIGINT);
    EXPECT_EQ(out.str(), "news\n");
    EXPECT_NE(err.str().find("500"), std::string::npos) << err.str();
    EXPECT_EQ(fake.requests().at(2), "GET /x?wait=50s&index=0");
}

TEST(ApiWatch, ends_when_its_output_cannot_be_written) {
    const tests::FakeAgent fake([](const auto&, const auto&) {
        return tests::FakeReply{200, "", "X-Consul-Index: 5\r\n"};
    });
    std::ofstream full("/dev/full");
    std::ostringstream err;
    const agent::cli::Console console{full, err, false, [] { return 0; }};
    const auto read = [](const auto&, auto) {
        return std::optional(agent::cli::WatchNews{"news\n", "", {}});
    };

    const auto code = agent::cli::watch_api(
        console,
        {.http_addr = fake.address(), .path = "/x", .parameters = "", .read = read, .program = {}});

    EXPECT_EQ(code, agent::cli::exit_failed);
}

}  // namespace
