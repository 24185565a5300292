#pragma once
// Registers the services of this host's containers.
//
// Fed by:  EngineWatch, in the root helper or in this process; its own probes of ports.
// Read by: Registrar; CheckRunner, with the states of containers.
// Thread:  agent.
// Holds:   all decisions are made in FollowedContainers. Any other service takes precedence over a
//          container's with the same id. Without a socket in the configuration,
//          it removes what an earlier process has registered.
// Fails:   problems().

#include "agent/base/host/network.hpp"
#include "agent/base/host/prober.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "coord/base/async.hpp"
#include "modules/containers/followed_containers.hpp"
#include "modules/containers/settings.hpp"

#include <boost/asio/io_context.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace agent::containers {

struct ContainerServicesOptions {
    const host::Network& network;
    host::Prober& prober;
    Settings config;
    std::function<std::int64_t()> clock_ms;  // since 1970
    bool is_systemd_service = false;         // so there may be a root helper
    bool finds_address = false;              // the configuration names no address of the host
    std::vector<std::string> dns_listen = {};
    config::GuardConfig guard = {};
};

class ContainerServices {
public:
    ContainerServices(boost::asio::io_context& io,
                      registry::Registrar& registrar,
                      checks::CheckRunner& runner,
                      ContainerServicesOptions options);

    // Call it after the registrar's, which knows the containers of an earlier process.
    void start();
    void stop() { is_stopped_ = true; }
    [[nodiscard]] Problems problems() const;

private:
    coord::Task<void> follow();
    coord::Task<void> probe(PortProbe probe);
    void carry_out();
    coord::Task<void> define(ServiceOrder order);
    coord::Task<void> report(ServiceOrder order);
    coord::Task<void> withdraw(ServiceOrder order);
    [[nodiscard]] bool is_alone() const;
    void drop_unusable_gateways(ContainerNews& news) const;
    [[nodiscard]] Problems find_loopback_answers() const;
    [[nodiscard]] bool owns(const std::string& id) const;

    boost::asio::io_context& io_;
    registry::Registrar& registrar_;
    checks::CheckRunner& runner_;
    const ContainerServicesOptions options_;
    FollowedContainers followed_;
    std::map<std::string, std::string> refused_;  // why, by service id
    bool is_stopped_ = false;
};

}  // namespace agent::containers
