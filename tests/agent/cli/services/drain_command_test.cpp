#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

namespace {

using Requests = std::vector<std::string>;

tests::FakeReply found(const std::string& more = "") {
    return {200, R"({"Node":"h2","ServiceID":"web/1")" + more + "}"};
}

TEST(DrainCommand, drains_and_waits_until_nothing_sends_clients) {
    int asked = 0;
    tests::FakeAgent fake([&](const auto& request, const auto&) {
        if (request.starts_with("PUT")) return found();
        return found(asked++ == 0 ? R"(,"Waits":["DNS caches, for 1s"])" : R"(,"Waits":[])");
    });

    const auto ran = tests::run_command({"drain",
                                         "web/1",
                                         "--reason",
                                         "new kernel",
                                         "--until",
                                         "2h",
                                         "--http-addr",
                                         fake.address()});

    EXPECT_TRUE(ran.out.starts_with("draining web/1 on h2\n")) << ran.out << ran.err;
    EXPECT_EQ(fake.requests(),
              (Requests{"PUT /v1/roster/drain/web%2F1?reason=new%20kernel&until=2h",
                        "GET /v1/roster/drain/web%2F1?node=h2",
                        "GET /v1/roster/drain/web%2F1?node=h2",
                        "GET /v1/roster/drain/web%2F1?node=h2&connections=true"}));
}

TEST(DrainCommand, refuses_an_end_that_is_no_time_or_is_over) {
    for (const auto* end : {"soon", "0s", "1970-01-01", "1h ago", "9999-01-01"})
        EXPECT_EQ(tests::run_command({"drain", "web", "--until", end}).code, agent::cli::exit_usage)
            << end;
}

TEST(DrainCommand, a_unit_stands_for_its_services) {
    tests::FakeAgent fake([&](const auto& request, const auto&) {
        const auto* services =
            R"({"web":{"Unit":"web.service"},"db":{"Unit":"db.service"},"x":{}})";
        return request == "GET /v1/agent/services" ? tests::FakeReply{200, services} : found();
    });
    const auto run = [&](std::vector<std::string> words) {
        words.insert(words.end(), {"--http-addr", fake.address()});
        return tests::run_command(words).code;
    };

    EXPECT_EQ(run({"drain", "--unit", "web.service", "--stopping"}), agent::cli::exit_ok);
    EXPECT_EQ(run({"undrain", "--unit", "db.service"}), agent::cli::exit_ok);
    EXPECT_EQ(run({"drain", "--unit", "gone.service", "--stopping"}), agent::cli::exit_ok);
    EXPECT_EQ(run({"drain", "--unit", "gone.service"}), agent::cli::exit_not_found);

    const auto asked = fake.requests();
    EXPECT_EQ(asked.at(1), "GET /v1/roster/drain/web");
    EXPECT_EQ(asked.at(3), "DELETE /v1/roster/drain/db");
    EXPECT_EQ(asked.size(), 6U);
}

TEST(DrainCommand, changes_all_services_of_a_unit_without_the_core_and_is_late) {
    tests::FakeAgent fake([](const auto& request, const auto&) {
        if (request != "GET /v1/agent/services")
            return tests::FakeReply{500, "Not published yet: x"};
        return tests::FakeReply{200, R"({"a":{"Unit":"web.service"},"b":{"Unit":"web.service"}})"};
    });

    for (const auto* command : {"drain", "undrain"})
        EXPECT_EQ(
            tests::run_command({command, "--unit", "web", "--http-addr", fake.address()}).code,
            agent::cli::exit_late);

    EXPECT_EQ(fake.requests().size(), 6U);
}

TEST(DrainCommand, names_what_it_still_waits_for) {
    tests::FakeAgent fake(
        [](const auto&, const auto&) { return found(R"(,"Waits":["the agent of host \"h2\""])"); });

    const auto ran = tests::run_command(
        {"drain", "web/1", "--node", "h2", "--wait", "1ms", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_late);
    EXPECT_EQ(ran.err,
              "roster drain: it stays out of service, but after 1ms clients may still come from: "
              "the agent of host \"h2\"\n");
}

TEST(DrainCommand, does_not_wait_for_maintenance) {
    tests::FakeAgent fake([](const auto&, const auto&) {
        return tests::FakeReply{200, R"({"Node":"h1"})"};
    });

    const auto ran = tests::run_command({"drain", "--all", "--now", "--http-addr", fake.address()});

    EXPECT_EQ(ran.out, "draining host h1\n") << ran.err;
    EXPECT_EQ(fake.requests(),
              (Requests{"GET /v1/roster/overview",
                        "PUT /v1/roster/drain?node=_agent&now=true",
                        "GET /v1/roster/drain?node=h1"}));
}

TEST(DrainCommand, fails_if_the_agent_of_the_host_does_not_publish_the_drain) {
    tests::FakeAgent fake([](const auto&, const auto&) {
        return found(R"(,"Waits":["the agent"],"Unpublished":true)");
    });

    for (const auto* flag : {"--now", "--wait=1ms"}) {
        const auto ran =
            tests::run_command({"drain", "web/1", flag, "--http-addr", fake.address()});
        EXPECT_EQ(ran.code, agent::cli::exit_late) << flag;
        EXPECT_NE(ran.err.find("not in force"), std::string::npos) << ran.err;
    }
}

TEST(DrainCommand, succeeds_without_a_confirmation_only_if_it_may_not_ask_for_one) {
    const auto drain = [](const tests::FakeReply& answer) {
        const tests::FakeAgent fake([&answer](const auto& request, const auto&) {
            return request.starts_with("GET") ? answer : found();
        });
        return tests::run_command({"drain", "web/1", "--now", "--http-addr", fake.address()}).code;
    };

    EXPECT_EQ(drain({403, "Permission denied"}), agent::cli::exit_ok);
    EXPECT_EQ(drain({500, "No cluster leader"}), agent::cli::exit_late);
    EXPECT_EQ(drain(found(R"(,"CoreAway":true)")), agent::cli::exit_late);
}

TEST(DrainCommand, says_if_the_host_stays_drained) {
    tests::FakeAgent fake([](const auto&, const auto&) { return found(R"(,"HostDrained":true)"); });

    const auto ran = tests::run_command({"undrain", "web/1", "--http-addr", fake.address()});

    EXPECT_NE(ran.out.find("roster undrain --node h2"), std::string::npos) << ran.err;
    EXPECT_EQ(fake.requests(), (Requests{"DELETE /v1/roster/drain/web%2F1"}));
}

TEST(DrainCommand, needs_to_know_what_to_drain) {
    EXPECT_EQ(tests::run_command({"drain"}).err,
              "roster drain: ID, --unit, --node, --all or --site is required\nTry 'roster drain "
              "--help'.\n");
    EXPECT_EQ(tests::run_command({"drain"}).code, agent::cli::exit_usage);
    EXPECT_EQ(tests::run_command({"drain", "web", "--all"}).code, agent::cli::exit_usage);
    EXPECT_EQ(tests::run_command({"drain", "web", "--wait", "long"}).code, agent::cli::exit_usage);
}

TEST(DrainCommand, an_unknown_id_is_not_found) {
    tests::FakeAgent fake([](const auto&, const auto&) {
        return tests::FakeReply{404, "Unknown service ID \"x\"."};
    });

    const auto ran = tests::run_command({"drain", "x", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_not_found);
    EXPECT_NE(ran.err.find("Unknown service ID \"x\""), std::string::npos) << ran.err;
}

}  // namespace
