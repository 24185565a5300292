#pragma once
// Looks at this host's sockets, tests instances, and has connections to dead ones closed, as
// Silence decides.
//
// Fed by:  the catalog's publications; the kernel's count of TCP timeouts, ten times a second.
// Read by: Redirector, through the publication Unreachable.
// Thread:  agent. It lists sockets on a thread of its own.
// Holds:   it lists sockets only after a timeout, or for a suspect. Over time that takes a
//          fortieth of a core at most, and one list for each test that newly times out.

#include "agent/base/host/clocks.hpp"
#include "agent/base/host/hook_table.hpp"
#include "agent/base/host/network.hpp"
#include "agent/base/host/prober.hpp"
#include "agent/base/host/threads.hpp"
#include "agent/discovery/connections/silence.hpp"
#include "coord/base/async.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/loop.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace agent::connections {

struct SilenceNeeds {
    const host::Clocks& clocks;
    host::Threads& threads;
    const host::Network& network;
    host::Prober& prober;
    host::HookTable& hook_table;
};

class SilenceWatch {
public:
    using Subscriber = std::function<void(const std::shared_ptr<const Unreachable>&)>;

    // `restored`: the saved catalog, or null.
    SilenceWatch(boost::asio::io_context& io,
                 SilenceNeeds needs,
                 SilenceRules rules,
                 const catalog::Publication* restored);

    void subscribe(Subscriber subscriber) { subscriber_ = std::move(subscriber); }
    void start();
    void stop();
    void publish(const catalog::Publication& publication);
    [[nodiscard]] Problems problems() const;

private:
    coord::Task<void> watch(coord::Loop::Run run);
    coord::Task<void> look(coord::Loop::Run run);
    coord::Task<void> run_test(coord::Loop::Run run, Silence::Test test);
    coord::Task<void> close_some(coord::Loop::Run run);
    void tell_change();

    boost::asio::io_context& io_;
    const SilenceNeeds needs_;
    const bool closes_dead_;
    Silence silence_;
    Subscriber subscriber_;
    Silence::Time next_look_;                     // if it is not urgent
    std::optional<std::uint64_t> timeouts_seen_;  // at the last look
    DeadEndpoints to_close_;                      // they wait for the request before them
    std::string cannot_look_;                     // why; empty if the last attempt has succeeded
    std::string cannot_close_;
    const std::unique_ptr<coord::Executor> lister_;
    coord::Loop watching_;
    coord::Loop closing_;
};

}  // namespace agent::connections
