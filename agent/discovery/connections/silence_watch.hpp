#pragma once
// Looks at this host's sockets, tests instances, and has connections to dead ones closed, as
// Silence decides.
//
// Fed by:  the catalog's publications and the master's findings; ten times a second, the kernel's
//          count of TCP timeouts, and the connections that have failed to open.
// Read by: Redirector and OutageWatch, through the publication Unreachable.
// Thread:  agent. It lists sockets on a thread of its own.
// Holds:   without a setting of [connections], it works only while the core is away. It lists sockets
//          only after a timeout, or for a suspect. Over time that takes a fortieth of a core at most,
//          and one list for each test that newly times out.

#include "agent/base/config/settings/connections.hpp"
#include "agent/base/host/clocks.hpp"
#include "agent/base/host/hook_table.hpp"
#include "agent/base/host/network.hpp"
#include "agent/base/host/prober.hpp"
#include "agent/base/host/threads.hpp"
#include "agent/discovery/connections/closer.hpp"
#include "agent/discovery/connections/hung_instances.hpp"
#include "agent/discovery/connections/silence.hpp"
#include "coord/base/async.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/latest.hpp"
#include "coord/base/loop.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace agent::connections {

struct SilenceNeeds {
    const host::Clocks& clocks;
    host::Threads& threads;
    const host::Network& network;
    host::Prober& prober;
    host::HookTable& hook_table;
    Closer& closer;
    std::function<catalog::Publication()> everything;  // the whole catalog
};

class SilenceWatch {
public:
    using Subscriber = std::function<void(const std::shared_ptr<const Unreachable>&)>;

    SilenceWatch(boost::asio::io_context& io,
                 SilenceNeeds needs,
                 SilenceRules rules,
                 const config::ConnectionsConfig& config);

    void subscribe(Subscriber subscriber) { subscriber_ = std::move(subscriber); }
    void start();
    void stop() { watching_.stop(); }
    void publish(const catalog::Publication& publication);
    void publish(const bulletins::Bulletins& bulletins);
    // Says whether this host's DNS and HTTP answers follow what it finds.
    void set_decides_answers(bool decides);
    [[nodiscard]] Problems problems() const;
    [[nodiscard]] std::vector<coord::Metric> metrics() const { return *metrics_.load(); }

private:
    void begin();
    void read_some_services();
    coord::Task<void> watch(coord::Loop::Run run);
    void follow_failures(const coord::Loop::Run& run);
    coord::Task<void> find_port(coord::Loop::Run run, std::set<host::Endpoint> candidates);
    coord::Task<void> look(coord::Loop::Run run);
    void run_tests(const coord::Loop::Run& run, const std::vector<Silence::Test>& tests);
    coord::Task<void> run_test(coord::Loop::Run run, Silence::Test test);
    void tell_change();

    boost::asio::io_context& io_;
    const SilenceNeeds needs_;
    const SilenceRules rules_;
    const bool has_hook_;
    const bool is_always_on_;
    bool decides_answers_ = false;
    bool has_core_ = false;
    Silence silence_;
    std::optional<HungInstances> hung_;
    // The services that `silence_` does not know yet. A large catalog takes it several steps.
    std::map<std::string, std::shared_ptr<const catalog::ServiceView>> unread_;
    Subscriber subscriber_;
    Silence::Time next_look_;                     // if it is not urgent
    std::optional<std::uint64_t> timeouts_seen_;  // at the last look
    std::string cannot_look_;                     // why; empty if the last attempt has succeeded
    std::string cannot_listen_;
    coord::Latest<std::vector<coord::Metric>> metrics_;
    std::unique_ptr<host::FailedConnects> failures_;  // null while it does not work
    std::unique_ptr<coord::Executor> lister_;
    coord::Loop watching_;
};

}  // namespace agent::connections
