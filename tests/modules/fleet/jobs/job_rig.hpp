#pragma once
// A core with clients, and a handler that the test controls.

#include "coord/base/awaited.hpp"
#include "modules/fleet/jobs/task_receiver.hpp"
#include "tests/modules/fleet/jobs/model_tree.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

#include <list>

namespace agent::jobs {

// Each task lasts until finish(), unless `is_quick`.
class HeldHandler : public TaskHandler {
public:
    explicit HeldHandler(boost::asio::io_context& io) : released_(io) {}

    coord::Task<void> perform(std::shared_ptr<ClaimedTask> claimed) override {
        performed.push_back(claimed);
        return hold(claimed);
    }
    coord::Task<void> resume(std::shared_ptr<ClaimedTask> claimed) override {
        resumed.push_back(claimed);
        return hold(claimed);
    }
    void finish() { released_.set(true); }

    std::vector<std::shared_ptr<ClaimedTask>> performed, resumed;
    bool is_quick = false;

private:
    coord::Task<void> hold(std::shared_ptr<ClaimedTask> claimed) {
        if (!is_quick) co_await released_.wait();
        claimed->task.state = TaskState::done;
    }

    coord::Awaited<bool> released_;
};

class JobRig : public testing::Test {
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
    T run(coord::Task<T> work) {
        return coord::run_task(io, std::move(work));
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
    HostTask task_of(const std::string& host, Number number = 1) {
        return decode_task(read(task_path(host, number)))
            .value.value_or(HostTask{.state = TaskState::waiting});
    }
    [[nodiscard]] bool await_state(const std::string& host, TaskState state, Number number = 1) {
        return await([&] { return task_of(host, number).state == state; });
    }
    JobState state_of_job(Number number = 1) {
        return decode_job(read(job_path(number))).value.value().state;
    }

    const HostTask given{.job = "0a1b2c3d", .kind = "command", .name = "restart", .step = "run"};
    coord::RunningCore core{quick_core()};
    boost::asio::io_context io;
    std::list<coord::Client> clients;
    coord::Client& client = connect();
    HeldHandler handler{io};
};

}  // namespace agent::jobs
