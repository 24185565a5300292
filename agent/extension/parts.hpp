#pragma once
// The parts of an agent, in the order in which they start. They stop in reverse.
//
// Fed by:  main/part_list.cpp and the modules, which add each part in one line.
// Read by: Agent; the http thread, for the metrics.
// Thread:  agent. metrics() may be called from any thread once all parts are added.
// Holds:   a part needs no base class. Each of these is called if the part has it:
//            void start();
//            void stop();  or  void or coord::Task<void> stop(host::Ending);
//            std::vector<coord::Metric> metrics() const;  // any thread
//            void on_session_state(coord::SessionState);
//            void publish(const P&);  or  void publish(const std::shared_ptr<const P>&);
//            void subscribe(…);  // it publishes one of these: its publications reach all parts
//          P is one of the types in Publications.
//          Every part must say how `roster status` learns what is wrong with it, with one of these:
//            Problems problems() const;                    // called every second
//            static constexpr bool raises_faults = true;   // see coord/base/fault.hpp
//            static constexpr bool has_no_problems = true;

#include "agent/base/host/ending.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/cluster/keys/kv.hpp"
#include "agent/cluster/rights/acl_table.hpp"
#include "agent/consul/consul_store.hpp"
#include "agent/discovery/catalog/abroad.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/connections/unreachable.hpp"
#include "agent/discovery/connections/virtual_names.hpp"
#include "agent/discovery/dns_updates/names.hpp"
#include "agent/discovery/expectations/expectation.hpp"
#include "agent/discovery/gate/planned_work.hpp"
#include "agent/status/journal/journal.hpp"
#include "coord/base/async.hpp"
#include "coord/base/metrics.hpp"
#include "coord/base/reporter.hpp"
#include "coord/client/client.hpp"

#include <functional>
#include <memory>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace agent::extension {

class Parts {
public:
    Parts() = default;
    Parts(const Parts&) = delete;
    Parts& operator=(const Parts&) = delete;
    ~Parts() {
        while (!owned_.empty()) owned_.pop_back();
    }

    // Which of the catalog's publications a part gets: see catalog/abroad.hpp.
    enum class Catalog {
        published,    // this site
        plain_names,  // and other sites where a service has a rule of failover
        all_sites,
        // As the last two, but corrected while the core is away: see connections/local_answers.hpp.
        plain_answers,
        all_answers,
        withheld,
    };

    // The part must outlive this object.
    template <class Part>
    void add(Part& part, Catalog catalog = Catalog::published) {
        if constexpr (requires { part.start(); }) starts_.emplace_back([&part] { part.start(); });
        if constexpr (requires { part.stop(host::Ending()); })
            stops_.emplace_back([&part](auto ending) {
                return call([&part, ending] { return part.stop(ending); });
            });
        else if constexpr (requires { part.stop(); })
            stops_.emplace_back([&part](auto) { return call([&part] { part.stop(); }); });
        if constexpr (requires(coord::SessionState state) { part.on_session_state(state); })
            sessions_.emplace_back([&part](auto state) { part.on_session_state(state); });
        listen(part, catalog);
    }
    // Builds a part, and adds it.
    template <class Part, class... Arguments>
    Part& make(Arguments&&... arguments) {
        auto& part = own<Part>(std::forward<Arguments>(arguments)...);
        add(part);
        return part;
    }
    // Only builds it. It is destroyed with this object, before those that were built earlier.
    template <class Part, class... Arguments>
    Part& own(Arguments&&... arguments) {
        const auto part = std::make_shared<Part>(std::forward<Arguments>(arguments)...);
        owned_.push_back(part);
        return *part;
    }
    // For a part that starts first and stops last: connects only its metrics, problems and
    // publications.
    template <class Part>
    void listen(Part& part, Catalog catalog = Catalog::published) {
        if constexpr (requires { part.problems(); })
            problems_.emplace_back([&part] { return part.problems(); });
        else
            static_assert(
                requires { requires Part::raises_faults; } ||
                    requires { requires Part::has_no_problems; },
                "a part needs problems(): see the top of this file");
        if constexpr (requires { part.metrics(); })
            metrics_.emplace_back([&part] { return part.metrics(); });
        auto& of_catalog = std::get<Readers<catalog::Publication>>(readers_).all;
        const auto others = of_catalog.size();
        std::apply([&part](auto&... readers) { (readers.add(part), ...); }, readers_);
        if (of_catalog.size() > others && catalog != Catalog::published) {
            if (catalog != Catalog::withheld) of_sites_.emplace_back(catalog, of_catalog.back());
            of_catalog.pop_back();
        }
        const auto publish = [this](const auto& publication) { this->publish(publication); };
        if constexpr (requires { part.subscribe(publish); }) part.subscribe(publish);
    }

    void start() const {
        for (const auto& start : starts_) start();
    }
    coord::Task<void> stop(host::Ending ending) const {
        for (auto stop = stops_.rbegin(); stop != stops_.rend(); ++stop) co_await (*stop)(ending);
    }
    void on_session_state(coord::SessionState state) const {
        for (const auto& tell : sessions_) tell(state);
    }
    template <class Publication>
    void publish(const std::shared_ptr<const Publication>& publication) const {
        for (const auto& tell : std::get<Readers<Publication>>(readers_).all) tell(publication);
    }
    void publish_all_sites(const std::shared_ptr<const catalog::Publication>& publication) const {
        publish_to(Catalog::all_sites, Catalog::plain_names, publication);
    }
    void publish_answers(const std::shared_ptr<const catalog::Publication>& publication) const {
        publish_to(Catalog::all_answers, Catalog::plain_answers, publication);
    }
    [[nodiscard]] std::vector<coord::Metric> metrics() const {
        std::vector<coord::Metric> all;
        for (const auto& metrics : metrics_) append(all, metrics());
        return all;
    }
    // Only the master reports faults of the tree, so that they are listed once.
    [[nodiscard]] Problems problems(bool is_master) const {
        Problems all;
        for (const auto& problems : problems_) add_problems(all, problems());
        for (const auto& [name, severity, text, scope] : reporter_->list_faults())
            if (is_master || scope == coord::FaultScope::host)
                all.push_back({.name = name, .text = text, .severity = severity});
        return all;
    }

private:
    template <class Publication>
    struct Readers {
        template <class Part>
        void add(Part& part) {
            using Shared = std::shared_ptr<const Publication>;
            if constexpr (requires(const Shared& publication) { part.publish(publication); })
                all.emplace_back([&part](const Shared& publication) { part.publish(publication); });
            else if constexpr (requires(const Shared& publication) { part.publish(*publication); })
                all.emplace_back(
                    [&part](const Shared& publication) { part.publish(*publication); });
        }

        std::vector<std::function<void(const std::shared_ptr<const Publication>&)>> all;
    };
    using Publications = std::tuple<Readers<catalog::Publication>,
                                    Readers<keys::KvPublication>,
                                    Readers<consul::ConsulPublication>,
                                    Readers<dns_updates::DynamicPublication>,
                                    Readers<connections::VirtualAddresses>,
                                    Readers<connections::VirtualNames>,
                                    Readers<gate::PlannedWork>,
                                    Readers<connections::Unreachable>,
                                    Readers<expectations::Expectations>,
                                    Readers<journal::News>,
                                    Readers<bulletins::Bulletins>,
                                    Readers<rights::AclTable>>;

    void publish_to(Catalog of_all,
                    Catalog of_plain,
                    const std::shared_ptr<const catalog::Publication>& publication) const {
        const auto plain = narrow(publication, catalog::Scope::plain);
        for (const auto& [wanted, tell] : of_sites_)
            if (wanted == of_all || wanted == of_plain)
                tell(wanted == of_all ? publication : plain);
    }

    // Waits only for a part whose stop() is a coroutine.
    template <class Stop>
    static coord::Task<void> call(Stop stop) {
        if constexpr (std::is_void_v<std::invoke_result_t<Stop>>)
            stop();
        else
            co_await stop();
        co_return;
    }

    std::shared_ptr<coord::Reporter> reporter_ = coord::current_reporter();
    std::vector<std::function<void()>> starts_;
    std::vector<std::function<coord::Task<void>(host::Ending)>> stops_;
    std::vector<std::function<void(coord::SessionState)>> sessions_;
    std::vector<coord::MetricSource> metrics_;
    std::vector<std::function<Problems()>> problems_;
    Publications readers_;
    std::vector<std::pair<Catalog, catalog::CatalogSubscriber>> of_sites_;
    std::vector<std::shared_ptr<void>> owned_;
};

}  // namespace agent::extension
