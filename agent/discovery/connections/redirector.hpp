#pragma once
// Keeps the kernel's map in step with the catalog, and publishes the names that it redirects.
//
// Fed by:  the catalog, VirtualAddresses and Unreachable, through main::Parts.
// Read by: dns and NameLinks, through VirtualNames.
// Thread:  agent.
// Holds:   one request is in progress at a time; changes meanwhile go with the next. Without changes
//          it asks every second, so a hook that was lost is attached again. stop() leaves the hook.
//          With `virtual = false` it only removes the hook of an earlier run.
// Fails:   each failure is a problem, and is retried.

#include "agent/base/model/problem.hpp"
#include "agent/discovery/connections/redirection_book.hpp"
#include "agent/discovery/connections/root_duty.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace agent::connections {

class Redirector {
public:
    using Subscriber = std::function<void(const std::shared_ptr<const VirtualNames>&)>;

    Redirector(boost::asio::io_context& io,
               boost::asio::thread_pool& disk,
               RootWork& root,
               catalog::Question question);

    void subscribe(Subscriber subscriber) { subscriber_ = std::move(subscriber); }
    void start();
    void stop();
    void publish(const catalog::Publication& publication);
    void publish(const VirtualAddresses& addresses);
    void publish(const Unreachable& unreachable);
    [[nodiscard]] Problems problems() const;

private:
    coord::Task<void> keep_hook();
    coord::Task<void> remove_old_hook();
    coord::Task<coord::Parsed<HookReport>> send(const RedirectionBook::Batch& batch);
    void wake();
    void set_problem(std::optional<Problem> problem);

    boost::asio::io_context& io_;
    boost::asio::thread_pool& disk_;
    RootWork& root_;
    std::optional<RedirectionBook> book_;  // none: `virtual = false`
    Subscriber subscriber_;
    boost::asio::steady_timer pause_;
    boost::asio::steady_timer rest_;  // a change does not end it
    std::optional<Problem> problem_;
    bool is_stopped_ = false;
};

}  // namespace agent::connections
