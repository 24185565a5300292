#pragma once
// Decides which services the containers of this host offer, and what their checks say.
//
// Fed by:  ContainerServices, with the engine's news and the results of probes.
// Read by: ContainerServices, which carries out the orders.
// Thread:  any; it uses no socket and no clock.
// Holds:   an order is given only for a change. A service passes only after a probe of its port;
//          until the first result it stays as it was, so a restart of the agent changes nothing.
//          Probes go on for as long as the container is well. An id belongs to one container.
//          If a complete list lacks too many services, they stay without their roles while they accept
//          connections.

#include "agent/base/config/settings/guard.hpp"
#include "agent/base/model/ages.hpp"
#include "agent/base/model/check.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "modules/containers/container.hpp"
#include "modules/containers/declaration.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::containers {

enum class PortState {
    untried,
    open,
    closed,
    unclear  // no reply: a firewall may stop this host, but not the clients
};

struct PortProbe {
    std::string id;  // of the service
    std::uint64_t number = 0;
    net::HostPort at;  // where clients connect
    bool may_be_proxied = true;
    std::vector<net::HostPort> inside = {};  // behind the proxy, if this host may reach that
};

struct ServiceOrder {
    std::string id;
    std::optional<ServiceDefinition> definition = {};  // to register, if it is new or different
    std::optional<CheckStatus> status = {};            // none: deregister it
    std::string failure = {};                          // why, if the container has crashed
};

struct ContainerOrders {
    std::vector<ServiceOrder> services;
    std::vector<PortProbe> probes;
};

class FollowedContainers {
public:
    using SteadyTime = std::chrono::steady_clock::time_point;

    static constexpr std::int64_t stable_after_ms = 10'000;  // Docker's mark of a good start
    static constexpr std::int64_t restarts_within_ms = 2'000;
    static constexpr std::int64_t stops_within_ms = 300'000;  // then it has ignored the signal

    explicit FollowedContainers(DeclarationRules rules,
                                config::GuardConfig guard = {.hold_max = {}})
        : rules_(std::move(rules)), guard_(guard) {}

    // Takes a service that a previous process of the agent has registered, without its checks.
    void restore(const ServiceDefinition& service, const CheckStatus& status);
    // Call it every few seconds, also without news: some states end with time.
    // `now_ms` is the time of day, which the engine uses.
    void take(const ContainerNews& news, std::int64_t now_ms, SteadyTime now);
    // False once the container has gone, or has another probe.
    [[nodiscard]] bool wants(const PortProbe& probe) const;
    // Returns whether to probe again.
    bool take(const PortProbe& probe, PortState found);
    // For services that were refused, or that somebody has deregistered. It takes their ids.
    void order_again(const std::function<bool(const std::string&)>& is_missing);

    ContainerOrders take_orders() { return std::exchange(orders_, {}); }
    [[nodiscard]] bool has(const std::string& service_id) const {
        return offers_.contains(service_id);
    }
    [[nodiscard]] Problems problems() const;

private:
    struct Followed {
        Container container;
        std::int64_t short_runs = 0;  // in a row
        std::set<std::string> ids;    // of its services
        Ages ages;                    // of the engine's times
    };
    struct Offer {
        std::string owner;  // the container's id; empty if the service was restored
        std::int64_t started_ms = 0;
        ServiceDefinition service;
        CheckStatus of_container;
        PortState port = PortState::untried;
        bool has_listened = false;  // in this run
        bool may_be_proxied = true;
        std::vector<net::HostPort> inside;
        std::uint64_t probe = 0;  // the number of the one in progress; 0: none
        bool is_registered = false;
        std::optional<CheckStatus> ordered;
        int silences = 0;       // probes in a row without a reply
        SteadyTime held_until;  // if the engine no longer lists it
    };

    void put(const Container& container, Now now);
    void remove(const std::string& id);
    void remove_all_but(const std::vector<Container>& containers, SteadyTime now);
    void hold_missing(const std::set<std::string>& listed, SteadyTime now);
    void end_holds(SteadyTime now);
    void review(Followed& followed, Now now);
    void aim(Offer& offer, const Container& container) const;
    void note_faults(const Container& container,
                     const std::string& refusal,
                     const sources::LeftOut& left_out);
    std::optional<CheckStatus> judge(Followed& followed, Now now);
    bool claim(const Container& container, const std::string& id);
    void withdraw(const std::string& id, std::string failure);
    void refresh(Offer& offer);
    [[nodiscard]] std::string engine_command() const;

    DeclarationRules rules_;
    config::GuardConfig guard_;
    std::set<std::string> held_;                  // ids of services
    std::map<std::string, Followed> containers_;  // by id
    std::map<std::string, Offer> offers_;         // by service id
    std::map<std::string, Problem> faults_;       // by container id
    std::set<std::string> unsettled_;  // containers that wait for a time, or for a service's id
    std::string engine_fault_;
    std::string engine_refusal_;
    std::uint64_t probes_ = 0;
    ContainerOrders orders_;
};

}  // namespace agent::containers
