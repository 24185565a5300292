#pragma once
// A core with clients, and a performer that the test controls.

#include "agent/fleet/jobs/inbox.hpp"
#include "coord/base/awaited.hpp"
#include "tests/agent/fleet/jobs/model_tree.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

#include <list>

namespace agent::jobs {

// Each turn lasts until finish(), unless `is_quick`.
class HeldPerformer : public Performer {
public:
    explicit HeldPerformer(boost::asio::io_context& io) : released_(io) {}

    coord::Task<void> perform(std::shared_ptr<Duty> duty) override {
        performed.push_back(duty);
        return hold(duty);
    }
    coord::Task<void> resume(std::shared_ptr<Duty> duty) override {
        resumed.push_back(duty);
        return hold(duty);
    }
    void finish() { released_.set(true); }

    std::vector<std::shared_ptr<Duty>> performed, resumed;
    bool is_quick = false;

private:
    coord::Task<void> hold(std::shared_ptr<Duty> duty) {
        if (!is_quick) co_await released_.wait();
        duty->turn.state = TurnState::done;
    }

    coord::Awaited<bool> released_;
};

class OrderRig : public testing::Test {
protected:
    coord::Client& connect(const std::string& address = {}) {
        auto& made = clients.emplace_back(
            io,
            coord::ClientOptions{.connect = address.empty() ? address_of(core) : address,
                                 .resume = {}});
        made.start();
        return made;
    }
    template <class T>
    T run(coord::Task<T> task) {
        return coord::run_task(io, std::move(task));
    }
    template <class Condition>
    [[nodiscard]] bool await(Condition condition) {
        return coord::run_until(io, condition);
    }
    coord::Stat put(const std::string& path, const std::string& data) {
        EXPECT_TRUE(run(client.ensure_path(path)));
        return run(client.set_data(path, data)).value();
    }
    coord::Stat create(const std::string& path, const std::string& data) {
        EXPECT_TRUE(run(client.ensure_path(path.substr(0, path.rfind('/')))));
        return run(client.create(path, data, coord::CreateMode::persistent)).value().stat;
    }
    std::string read(const std::string& path) {
        const auto found = run(client.get_data(path));
        return found ? found->data : "(none)";
    }
    Turn turn_of(const std::string& host, Number number = 1) {
        return decode_turn(read(turn_path(host, number)))
            .value.value_or(Turn{.state = TurnState::waiting});
    }
    [[nodiscard]] bool await_state(const std::string& host, TurnState state, Number number = 1) {
        return await([&] { return turn_of(host, number).state == state; });
    }
    OrderState state_of_order(Number number = 1) {
        return decode_order(read(order_path(number))).value.value().state;
    }

    const Turn given{.order = "0a1b2c3d", .kind = "command", .name = "restart", .step = "run"};
    coord::RunningCore core{quick_core()};
    boost::asio::io_context io;
    std::list<coord::Client> clients;
    coord::Client& client = connect();
    HeldPerformer performer{io};
};

}  // namespace agent::jobs
