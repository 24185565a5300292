#pragma once
// Notices that the core is away, and then feeds LocalAnswers with what this host knows.
//
// Fed by:  the catalog's publications, with all sites; the registrar; Unreachable.
// Read by: the parts that answer, through main::Parts. They get every publication from here.
// Thread:  agent.
// Holds:   a core that refuses the registrar's writes counts as away, but no instance enters then.
//          When the core is back, a correction stays until the catalog agrees, or for `catches_up`.

#include "agent/base/host/clocks.hpp"
#include "agent/discovery/connections/local_answers.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "coord/base/loop.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace agent::connections {

struct OutageOptions {
    const host::Clocks& clocks;
    const registry::Registrar& registrar;
    LocalAnswers& answers;
    std::function<catalog::Publication()> everything;  // the whole catalog of this site
    catalog::CatalogSubscriber show;
    std::function<void(bool is_correcting)> on_change;
    std::chrono::milliseconds catches_up;  // The core needs this long to drop a host that has died.
};

class OutageWatch {
public:
    static constexpr bool has_no_problems = true;
    // An election, or a move to another server, is usually over by then.
    static constexpr std::chrono::seconds core_is_away_after{1};

    OutageWatch(boost::asio::io_context& io, OutageOptions options);

    void start();
    void stop() { loop_.stop(); }
    void take(const std::shared_ptr<const catalog::Publication>& publication);
    void publish(const std::shared_ptr<const Unreachable>& unreachable);
    void note_write(std::string_view path);  // see Registrar::on_write()

private:
    using Clock = std::chrono::steady_clock;

    [[nodiscard]] bool has_unpublished_loss() const;
    void note_core();
    void step();
    void note_all();
    void read_own();

    const OutageOptions options_;
    bool is_connected_ = false;
    bool has_core_ = false;  // It also takes writes.
    bool is_correcting_ = false;
    Clock::time_point since_ = Clock::now();                 // when `has_core_` last changed
    std::set<std::pair<std::string, std::string>> changed_;  // own instances: service, id
    std::shared_ptr<const Unreachable> unreachable_ = std::make_shared<const Unreachable>();
    coord::Loop loop_;
};

}  // namespace agent::connections
