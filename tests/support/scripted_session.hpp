#pragma once
// A client whose server is played by the test.

#include "coord/client/client.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/scripted_server.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace coord {

class ClientSessionTest : public testing::Test {
protected:
    using milliseconds = std::chrono::milliseconds;
    static constexpr SessionId session_id{0x1234};

    ClientOptions options(milliseconds timeout = milliseconds(10000)) {
        ClientOptions chosen;
        chosen.connect = server.address();
        chosen.session_timeout = timeout;
        return chosen;
    }

    void open(const ClientOptions& chosen) {
        client = std::make_unique<Client>(io, chosen);
        client->on_state([this](SessionState state) { states.push_back(state); });
        client->on_event(
            [this](const WatcherEvent& event) { log.push_back("event " + event.path); });
        client->start();
    }

    // Returns a client with an open session.
    void connect(ClientOptions chosen) {
        const auto timeout = static_cast<std::int32_t>(chosen.session_timeout.count());
        open(std::move(chosen));
        (void)server.await_connect();
        server.accept_session(session_id, timeout);
        await_state(SessionState::connected);
    }

    void await_state(SessionState state) {
        ASSERT_TRUE(run_until(io, [&] { return client->state() == state; }));
    }

    // Sends a request in the background, and adds its result to `log`.
    void ask(std::string path) {
        auto asked =
            [](Client& through, std::string wanted, std::vector<std::string>& noted) -> Task<void> {
            const auto answer = co_await through.exists(wanted);
            const auto error = answer ? Error() : answer.error();
            noted.push_back(wanted + " " + std::to_string(error.value()));
        };
        spawn(io, "ask", asked(*client, std::move(path), log));
    }

    bool logged(std::size_t lines) {
        return run_until(io, [&] { return log.size() >= lines; });
    }

    [[nodiscard]] double metric(std::string_view name) const {
        for (const auto& metric : client->metrics()) {
            if (metric.name == name) return metric.value;
        }
        return -1;
    }

    static std::string stat_body() {
        std::string body;
        Encoder(body).stat({});
        return body;
    }

    boost::asio::io_context io;
    ScriptedServer server{io};
    std::unique_ptr<Client> client;
    std::vector<SessionState> states;
    std::vector<std::string> log;
};

}  // namespace coord
