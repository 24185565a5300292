#pragma once
// The HTTP face with a whole agent and an embedded core: writes come back through the watch.
//
// Fed by:  tests.
// Thread:  the test's; core, agent and server run on threads of their own.

#include "http/routes.hpp"
#include "http/server.hpp"
#include "tests/http/raw_client.hpp"
#include "tests/support/http_parts.hpp"
#include "tests/support/running_agent.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/json.hpp>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <ctime>
#include <memory>
#include <string>
#include <thread>

namespace http {

// The same clock as the core's, which decides when drains end.
inline std::int64_t now_ms() { return 1000 * std::int64_t{::time(nullptr)}; }

class AgentFace {
public:
    explicit AgentFace(ServerOptions options = {}) {
        options.config.listen = {"127.0.0.1:0"};
        options.node = "host1";
        options.node_id = "id-of-host1";
        options.datacenter = "dc1";
        options.version = "0.1.0";
        options.clock_ms = now_ms;
        server_ = std::make_unique<Server>(std::move(options), parts_.all());
        parts_.acl.subscribe([this](const auto& tokens) { server_->publish(tokens); });
        parts_.client.on_state([this](coord::SessionState state) {
            parts_.registrar.on_session_state(state);
            parts_.catalog.set_connected(state == coord::SessionState::connected);
        });
        parts_.catalog.subscribe([this](const auto& published) {
            parts_.journal.publish(*published);
            server_->publish(published);
        });
        parts_.kv.subscribe([this](const auto& published) { server_->publish(published); });
        parts_.journal.subscribe([this](const auto& news) { server_->publish(news); });
        parts_.consul.subscribe([this](const auto& published) { server_->publish(published); });
        server_->start();
        thread_ = std::thread([this] { run(); });
        const auto deadline = std::chrono::steady_clock::now() + coord::test_patience;
        while ((get("/v1/agent/services").status != 200 ||
                get("/v1/catalog/nodes").body.find("host1") == std::string::npos ||
                get("/v1/kv/?keys").status != 200 || get("/v1/session/list").status != 200) &&
               std::chrono::steady_clock::now() < deadline) {
            std::this_thread::yield();
        }
    }
    ~AgentFace() {
        server_->stop();
        io_.stop();
        thread_.join();
        server_.reset();
    }
    AgentFace(const AgentFace&) = delete;
    AgentFace& operator=(const AgentFace&) = delete;

    [[nodiscard]] RawClient client() const { return RawClient(server_->ports().front()); }
    RawReply get(std::string_view target) const { return client().exchange("GET", target); }
    RawReply put(std::string_view target, std::string_view body = {}) const {
        return client().exchange("PUT", target, body);
    }
    RawReply remove(std::string_view target) const { return client().exchange("DELETE", target); }
    [[nodiscard]] boost::json::value json(std::string_view target) const {
        return boost::json::parse(get(target).body);
    }
    [[nodiscard]] bool parked(double wanted) const {
        const auto deadline = std::chrono::steady_clock::now() + coord::test_patience;
        for (;;) {
            for (const auto& sample : server_->own_metrics()) {
                if (sample.name == "roster_http_waiting_queries" && sample.value == wanted) {
                    return true;
                }
            }
            if (std::chrono::steady_clock::now() > deadline) return false;
            std::this_thread::yield();
        }
    }
    void stop_core() { core_.stop(); }
    [[nodiscard]] const Server& server() const { return *server_; }

private:
    void run() {
        parts_.registrar.start();
        parts_.catalog.start();
        parts_.gate.start();
        parts_.kv.start();
        parts_.acl.start();
        parts_.consul.start();
        parts_.notes.start();
        parts_.client.start();
        io_.run();
        parts_.notes.stop();
        parts_.consul.stop();
        parts_.kv.stop();
        parts_.acl.stop();
        parts_.gate.stop();
        parts_.catalog.stop();
        parts_.registrar.stop();
        parts_.client.abandon();
    }
    static coord::ClientOptions connect_to(const coord::RunningCore& core) {
        coord::ClientOptions options;
        options.connect = agent::address_of(core);
        return options;
    }
    static agent::registry::RegistrarOptions this_node() {
        agent::registry::RegistrarOptions options;
        options.node = agent::test_node("host1");
        options.patience = std::chrono::seconds(1);
        options.clock_ms = now_ms;
        return options;
    }

    coord::RunningCore core_{agent::quick_core()};
    boost::asio::io_context io_;
    boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{
        io_.get_executor()};
    support::HttpParts parts_{io_, connect_to(core_), this_node()};
    std::unique_ptr<Server> server_;
    std::thread thread_;
};

}  // namespace http
