#pragma once
// Shows the instances of a Consul in our catalog, and ours in Consul's.
//
// Fed by:  Consul, when a ConsulWatch reports a change; Catalog.
// Read by: ExternalSource; Consul's catalog/register and catalog/deregister.
// Thread:  agent. Files and Consul's replies are read on the disk's thread.
// Holds:   all decisions are made in BridgePlan. Every agent with [consul] reads, so each can take
//          over at once. The one that ExternalSource elects writes to both sides, and only while it
//          knows both. It makes way if it cannot read, or if Consul denies it a write. It uses at
//          most thirteen connections. After a change of health it reads only that node, and after any
//          other change all nodes: Consul does not say which one it was. No two reads overlap.
// Fails:   problems(). Both sides keep the last copies.

#include "agent/base/model/problem.hpp"
#include "agent/base/net/http_client.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/sources/api_calls.hpp"
#include "agent/discovery/sources/external_source.hpp"
#include "coord/base/async.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/loop.hpp"
#include "coord/client/client.hpp"
#include "modules/consul_move/bridge/consul_watch.hpp"
#include "modules/consul_move/bridge/plan.hpp"
#include "modules/consul_move/bridge/settings.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace agent::bridge {

class Bridge {
public:
    Bridge(coord::Client& client,
           coord::Executor& disk,
           registry::Registrar& registrar,
           const catalog::Catalog& catalog,
           Settings config);

    void start();
    void stop();
    void publish(const catalog::Publication& publication);
    [[nodiscard]] Problems problems() const;

private:
    using Clock = std::chrono::steady_clock;
    struct Refusal {
        Clock::time_point first = {};
        Clock::time_point last = {};
        std::string text = {};
    };

    coord::Task<void> follow(coord::Loop::Run run);
    coord::Task<coord::Fallible> read();
    coord::Task<bool> read_changed_nodes(net::HttpReply failing);
    coord::Task<coord::Fallible> read_all_nodes();
    coord::Task<sources::ApiReply> get(std::string path);
    coord::Task<void> read_scopes(coord::Loop::Run run);
    void take_news(const ConsulWatch& from, ConsulNews news);
    void lose_consul();
    void read_again();
    void expect_read();
    bool may_begin();
    void pass_on();
    void begin_writes();
    void make_way();
    coord::Task<void> write_waiting();

    boost::asio::io_context& io_;
    coord::Executor& disk_;
    const catalog::Catalog& catalog_;
    const Settings config_;
    const std::string datacenter_;
    bool owns_copies_ = false;  // those in Consul that have the mark of its datacenter
    std::string unknown_copy_;  // a node of Consul that makes it doubt that
    BridgePlan plan_;
    sources::ExternalSource node_;

    net::HttpRequest access_;
    Clock::time_point access_until_;
    std::uint64_t index_ = 0;      // of the last list of all nodes; 0: the plan may lack changes
    std::size_t reads_ = 0;        // counts the times that it began anew
    std::uint64_t announced_ = 0;  // the index of a change that is not one of health
    Clock::time_point all_due_;    // the next list of all nodes
    std::optional<net::HttpReply> failing_;  // Consul's checks, until they are compared
    std::function<void()> cancel_read_;
    boost::asio::steady_timer read_overdue_;
    bool has_failed_ = false;  // the last read
    std::string fault_;
    std::map<std::string, std::string> scopes_;  // what describe_scopes() says of each kind

    bool knows_roster_ = false;
    std::set<std::string> changed_;  // our services
    std::set<std::string> changed_nodes_;
    bool is_due_ = false;  // a pass came while writes were under way

    std::deque<ConsulWrite> waiting_;
    std::size_t writers_ = 0;
    std::size_t refused_ = 0;                  // since begin_writes()
    std::map<std::string, Refusal> refusals_;  // by ConsulWrite::about
    Clock::time_point made_way_ = Clock::time_point::min();

    const ConsulWatch::Tell tell_ = [this](const ConsulWatch& from, ConsulNews news) {
        take_news(from, std::move(news));
    };
    ConsulWatch services_{io_, access_, "/v1/catalog/services", tell_};
    ConsulWatch nodes_{io_, access_, "/v1/catalog/nodes", tell_};
    ConsulWatch checks_{io_, access_, failing_checks_path, tell_};
    coord::Loop reading_;
    coord::Loop scoping_;
    coord::Loop passing_{io_, "bridge", {}, [this] { pass_on(); }};
};

}  // namespace agent::bridge
