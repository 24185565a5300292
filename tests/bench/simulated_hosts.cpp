// Hosts for jobs_bench.py: each has a session, a node and the agent's real receiver, and does the
// command "nothing" at once. They end with standard input.
//
// usage: simulated_hosts CONNECT COUNT

#include "coord/base/log.hpp"
#include "modules/fleet/jobs/allowed_command.hpp"
#include "modules/fleet/jobs/task_receiver.hpp"

#include <boost/asio/posix/stream_descriptor.hpp>

#include <iostream>
#include <list>
#include <string>
#include <unistd.h>

namespace {

namespace jobs = agent::jobs;

class Nothing : public jobs::TaskHandler {
public:
    coord::Task<void> perform(std::shared_ptr<jobs::ClaimedTask> claimed) override {
        claimed->task.exit_code = 0;
        claimed->task.state = jobs::TaskState::done;
        co_return;
    }
    coord::Task<void> resume(std::shared_ptr<jobs::ClaimedTask> claimed) override {
        return perform(claimed);
    }
};

class SimulatedHost {
public:
    SimulatedHost(boost::asio::io_context& io, const std::string& connect, const std::string& name)
        : client_(io,
                  {.connect = connect, .session_timeout = std::chrono::seconds(30), .resume = {}}),
          receiver_(client_, {name, [] { return true; }, [] { return coord::Fallible(); }}) {
        receiver_.add(jobs::command_kind, nothing_);
        receiver_.offer(jobs::command_kind, {{.name = "nothing"}});
        client_.start();
        coord::spawn(io, "join", join(name));
    }

private:
    coord::Task<void> join(std::string name) {
        agent::NodeRecord node;
        node.name = node.id = name;
        node.address = "127.0.0.1";
        node.version = "0.3.0";
        const auto made = co_await client_.create(
            agent::node_path(name), encode(node), coord::CreateMode::ephemeral);
        if (!made) std::cerr << name << ": " << made.error().message() << "\n";
        receiver_.start();
    }

    coord::Client client_;
    Nothing nothing_;
    jobs::TaskReceiver receiver_;
};

}  // namespace

int main(int count, char** words) try {
    if (count != 3) throw std::invalid_argument("usage: simulated_hosts CONNECT COUNT");
    coord::set_log_levels("warn", {});
    boost::asio::io_context io;
    std::list<SimulatedHost> hosts;
    for (int i = 0; i < std::stoi(words[2]); ++i)
        hosts.emplace_back(io, words[1], "sim" + std::to_string(i));
    boost::asio::posix::stream_descriptor input(io, STDIN_FILENO);
    input.async_wait(boost::asio::posix::stream_descriptor::wait_read,
                     [&io](const auto&) { io.stop(); });
    io.run();
    return 0;
} catch (const std::exception& error) {
    std::cerr << error.what() << "\n";
    return 2;
}
