#pragma once
// A core, and agents that take the set "web", connected as in main. The first is the master.

#include "modules/fleet/files/keeper.hpp"
#include "modules/fleet/files/version_store.hpp"
#include "tests/modules/fleet/files/on_disk.hpp"
#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

#include <list>

namespace agent::files {

// The disk of a host. The check refuses while the file `refuse` exists, and waits while `hold`
// does. The reload fails for a version with the text in `fatal`.
struct FilesHost : RealPaths {
    explicit FilesHost(std::string node) : name(std::move(node)) {}

    [[nodiscard]] FilesConfig config() const {
        const auto here = "cd " + root.path().string() + "; ";
        return {
            "web",
            {"web"},
            into(),
            {"/bin/sh", "-c", here + "while test -e hold; do sleep 0.02; done; test ! -e refuse"},
            {"/bin/sh", "-c", here + "! cmp -s fatal etc/main.conf"}};
    }

    std::string name;
};

struct FilesAgent {
    FilesAgent(boost::asio::io_context& io,
               const std::string& core,
               const FilesHost& host,
               std::optional<coord::SessionIdentity> resume)
        : client(io, {.connect = core, .resume = resume}),
          registrar(io,
                    agent::host::linux_threads(),
                    client,
                    {.node = node_of(host), .data_dir = {}, .clock_ms = [] { return 1; }}),
          runner(io, agent::host::linux_programs(), {}, {}),
          gate(client, catalog, {host.name, [] { return 0; }}),
          engine(client, catalog, {host.name, true, [] { return true; }, [] { return 0; }}),
          keeper(client,
                 engine,
                 registrar,
                 runner,
                 {host.name,
                  {host.config()},
                  host.root.path(),
                  [] { return true; },
                  gate,
                  host::linux_threads(),
                  host::linux_programs()}),
          store(client, engine, {[] { return 1; }}) {
        client.on_state([this](coord::SessionState state) {
            registrar.on_session_state(state);
            gate.on_session_state(state);
            engine.on_session_state(state);
            keeper.on_session_state(state);
            catalog.set_connected(state == coord::SessionState::connected);
        });
        catalog.subscribe([this](const auto& publication) { engine.publish(*publication); });
        catalog.start();
        registrar.start();
        gate.start();
        keeper.start();
        engine.start();
        store.start();
        client.start();
    }
    static NodeRecord node_of(const FilesHost& host) {
        auto node = test_node(host.name);
        node.version = "0.3.0";
        return node;
    }
    void stop() {
        store.stop();
        keeper.stop();
        engine.stop();
        gate.stop();
        registrar.stop();
        catalog.stop();
    }

    coord::Client client;
    catalog::Catalog catalog{client};
    registry::Registrar registrar;
    checks::CheckRunner runner;
    gate::Gate gate;
    jobs::JobEngine engine;
    Keeper keeper;
    VersionStore store;
};

class FilesRig : public testing::Test {
protected:
    void SetUp() override {
        start(a);
        second = &start(b);
        first().engine.begin(coord::Zxid{1});
        ASSERT_TRUE(await([&] {
            return first().catalog.find_node("a") && first().catalog.find_node("b") &&
                   is_state(0, HostState::active) && is_state(1, HostState::active);
        }));
    }

    FilesAgent& first() { return agents.front(); }
    FilesAgent& start(const FilesHost& host, std::optional<coord::SessionIdentity> resume = {}) {
        return agents.emplace_back(io, address_of(core), host, resume);
    }
    void end_second_session() {
        second->stop();
        coord::run_task(io, second->client.close(coord::test_patience));
        ASSERT_TRUE(await([&] { return !first().catalog.find_node("b"); }));
    }
    template <class Condition>
    [[nodiscard]] bool await(Condition condition) {
        return coord::run_until(io, condition);
    }
    SetView view() {
        const auto all = first().store.view("web");
        return all.empty() ? SetView() : all.front();
    }
    bool is_state(std::size_t host, HostState state) {
        return view().hosts.size() > host && view().hosts[host].state == state;
    }
    jobs::JobAnswer submit(const PushRequest& request) {
        return coord::run_task(io, first().store.push(request));
    }
    Outcome await_outcome(const jobs::JobAnswer& answer) {
        EXPECT_EQ(answer.why, "");
        const auto has_ended = [&] {
            const auto pushes = view().pushes;
            return !pushes.empty() && pushes[0].job == answer.number &&
                   pushes[0].outcome != Outcome::running;
        };
        return answer.why.empty() && await(has_ended) ? view().pushes[0].outcome : Outcome::running;
    }
    Outcome push(const std::string& text) {
        return await_outcome(submit({"web", files_with(text)}));
    }

    coord::RunningCore core{quick_core()};
    FilesHost a{"a"};
    FilesHost b{"b"};
    boost::asio::io_context io;
    std::list<FilesAgent> agents;
    FilesAgent* second = nullptr;
};

}  // namespace agent::files
