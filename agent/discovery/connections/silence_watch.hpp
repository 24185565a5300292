#pragma once
// Looks at this host's sockets, tests instances, and has connections to dead ones closed, as
// Silence decides.
//
// Fed by:  the catalog's publications; the kernel's count of TCP timeouts, ten times a second.
// Read by: Redirector, through the publication Unreachable.
// Thread:  agent. It lists sockets on a thread of its own.
// Holds:   it lists sockets only after a timeout, or for a suspect. Over time that takes a
//          fortieth of a core at most, and one list for each test that newly times out.

#include "agent/discovery/connections/root_duty.hpp"
#include "agent/discovery/connections/silence.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace agent::connections {

class SilenceWatch {
public:
    using Subscriber = std::function<void(const std::shared_ptr<const Unreachable>&)>;

    // `restored`: the saved catalog, or null.
    SilenceWatch(boost::asio::io_context& io,
                 RootWork& root,
                 SilenceRules rules,
                 const catalog::Publication* restored);

    void subscribe(Subscriber subscriber) { subscriber_ = std::move(subscriber); }
    void start();
    void stop();
    void publish(const catalog::Publication& publication);
    [[nodiscard]] Problems problems() const;

private:
    coord::Task<void> watch();
    coord::Task<void> look();
    coord::Task<void> run_test(Silence::Test test);
    coord::Task<void> close_all();
    void begin_closing();
    void tell_change();

    boost::asio::io_context& io_;
    Silence silence_;
    RootWork& root_;
    Subscriber subscriber_;
    boost::asio::steady_timer timer_;
    Silence::Time next_look_;  // if it is not urgent
    // Then an empty request shows whether closing is possible: at the start, and after a failure.
    std::optional<Silence::Time> next_empty_request_;
    DeadEndpoints to_close_;   // they wait for the request before them
    std::string cannot_look_;  // why; empty if the last attempt has succeeded
    std::string cannot_close_;
    bool is_closing_ = false;
    bool is_stopped_ = false;
    boost::asio::thread_pool lister_{1};
};

}  // namespace agent::connections
