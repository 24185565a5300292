#include "agent/cli/programs/kept_registration.hpp"

#include "tests/support/fake_agent.hpp"
#include "tests/support/run_until.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/write.hpp>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

namespace {

TEST(KeptRegistration, can_begin_again_after_its_end) {
    const tests::FakeAgent fake([](const auto&, const auto&) { return tests::FakeReply{}; });
    std::ostringstream out;
    const agent::cli::Console console{out, out, false, {}};
    boost::asio::io_context io;
    agent::ServiceDefinition service;
    service.name = service.id = "db";
    agent::cli::KeptRegistration registration(io, console, "elect", fake.address(), service);

    for (int i = 0; i < 2; ++i) {
        EXPECT_FALSE(coord::run_task(io, registration.begin()));
        registration.started();
        coord::run_task(io, registration.end());
    }

    const auto requests = fake.requests();
    EXPECT_EQ(std::count(requests.begin(), requests.end(), "PUT /v1/agent/service/deregister/db"),
              2);
    EXPECT_EQ(out.str(), "");
}

TEST(KeptRegistration, stays_only_if_the_program_fails_after_a_key_has_changed) {
    const auto last_request = [](int code, bool has_changed, int status_of_reports = 200) {
        const tests::FakeAgent fake([&](const auto& line, const auto&) {
            const bool is_report = line.find("/check/") != std::string::npos;
            return tests::FakeReply{line.starts_with("GET") ? 404
                                    : is_report             ? status_of_reports
                                                            : 200,
                                    ""};
        });
        std::ostringstream out;
        const agent::cli::Console console{out, out, false, {}};
        boost::asio::io_context io;
        agent::ServiceDefinition service;
        service.name = service.id = "db";
        agent::cli::KeptRegistration registration(io, console, "run", fake.address(), service);
        EXPECT_FALSE(coord::run_task(io, registration.begin()));
        if (has_changed) registration.keys_changed({"color"});
        registration.exited(code);
        coord::run_task(io, registration.end());
        return std::string(fake.requests().back());
    };
    const std::string deregistration = "PUT /v1/agent/service/deregister/db";

    EXPECT_TRUE(last_request(3, true).starts_with("PUT /v1/agent/check/fail/"));
    EXPECT_TRUE(last_request(3, true).ends_with("color"));
    EXPECT_EQ(last_request(0, true), deregistration);
    EXPECT_TRUE(last_request(3, false).starts_with(deregistration));
    EXPECT_TRUE(last_request(3, true, 500).starts_with(deregistration));
}

// An agent that is away closes each connection.
TEST(KeptRegistration, ends_when_the_agent_is_back) {
    using boost::asio::ip::tcp;
    boost::asio::io_context io;
    tcp::acceptor acceptor(io, {boost::asio::ip::address_v4::loopback(), 0});
    std::string last;
    int refused = 0;
    bool is_away = false;
    coord::spawn(io, "agent", [&]() -> coord::Task<void> {
        while (true) {
            auto [failed, socket] = co_await acceptor.async_accept(coord::use_tuple);
            if (failed) co_return;
            if (is_away) ++refused;
            if (is_away) continue;
            std::string request;
            co_await boost::asio::async_read_until(
                socket, boost::asio::dynamic_buffer(request), "\r\n\r\n", coord::use_tuple);
            last = request.substr(0, request.find(" HTTP"));
            const std::string status = last.starts_with("GET") ? "404 Not Found" : "200 OK";
            const auto answer = "HTTP/1.1 " + status + "\r\nContent-Length: 0\r\n\r\n";
            co_await boost::asio::async_write(
                socket, boost::asio::buffer(answer), coord::use_tuple);
        }
    });
    std::ostringstream out;
    const agent::cli::Console console{out, out, false, {}};
    agent::ServiceDefinition service;
    service.name = service.id = "db";
    const auto address = "http://127.0.0.1:" + std::to_string(acceptor.local_endpoint().port());
    agent::cli::KeptRegistration registration(io, console, "elect", address, service);
    EXPECT_FALSE(coord::run_task(io, registration.begin()));
    registration.started();
    ASSERT_TRUE(coord::run_until(io, [&] { return last.find("/check/pass/") != last.npos; }));
    is_away = true;
    coord::run_task(io, registration.end());

    bool is_finished = false;
    coord::spawn(io, "finish", [&]() -> coord::Task<void> {
        co_await registration.finish();
        is_finished = true;
    });
    ASSERT_TRUE(coord::run_until(io, [&] { return refused >= 3; }));
    EXPECT_FALSE(is_finished);
    is_away = false;

    ASSERT_TRUE(coord::run_until(io, [&] { return is_finished; }));
    EXPECT_EQ(last, "PUT /v1/agent/service/deregister/db");
    EXPECT_NE(out.str().find("roster elect: "), std::string::npos) << out.str();
    EXPECT_NE(out.str().find("db"), std::string::npos) << out.str();
}

TEST(KeptRegistration, does_not_replace_a_service_that_no_command_keeps) {
    const tests::FakeAgent fake([](const auto& line, const auto&) {
        return tests::FakeReply{200, line.ends_with("/checks") ? R"({"alive":{}})" : "{}"};
    });
    std::ostringstream out;
    const agent::cli::Console console{out, out, false, {}};
    boost::asio::io_context io;
    agent::ServiceDefinition service;
    service.name = service.id = "db";
    agent::cli::KeptRegistration registration(io, console, "run", fake.address(), service);

    const auto refusal = coord::run_task(io, registration.begin());

    ASSERT_TRUE(refusal);
    EXPECT_NE(refusal->message.find("db"), std::string::npos) << refusal->message;
    EXPECT_EQ(fake.requests().size(), 2U) << "nothing is registered";
}

}  // namespace
