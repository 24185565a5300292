#pragma once
// A server's agent of one site, with the real Catalog and Exchange, and a link between two of them. It
// changes the instances of its site all the time.
//
// Holds:   an instance that never changes does not leave the other site.
// Fails:   throws Violation.

#include "agent/base/host/prober.hpp"
#include "agent/discovery/remote/exchange.hpp"
#include "tests/coord/simulation/client_machine.hpp"

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace coord {

// One end. A link that is cut drops all later frames, and tells neither end.
class SimulatedSiteLink : public agent::sites::Link {
public:
    SimulatedSiteLink(SimulatedWorld& world, boost::asio::io_context& io)
        : world_(world), arrival_(io, std::chrono::steady_clock::time_point::max()) {}

    Task<std::optional<std::string>> read() override;
    Task<bool> write(std::string frame) override;
    void close() override;

    std::weak_ptr<SimulatedSiteLink> other;
    bool is_cut = false;
    bool is_closed = false;

private:
    void send(std::optional<std::string> frame);

    SimulatedWorld& world_;
    boost::asio::steady_timer arrival_;
    std::deque<std::optional<std::string>> arrived_;  // nothing: the other end has closed
    SimulatedTime last_arrival_{};
};

class SiteServer : public ClientMachine {
public:
    struct Names {
        std::string site;  // also its chroot
        std::string other_site;
        std::string node;
    };
    using Ports = std::map<std::string, std::uint16_t>;  // by service and id

    SiteServer(SimulatedWorld& world,
               SimulatedCluster& cluster,
               ClientNetwork& network,
               Names names);

    void start();
    std::shared_ptr<SimulatedSiteLink> open_link();
    void stop_changing() { is_changing_ = false; }
    void finish();

    [[nodiscard]] Ports exported() const;
    [[nodiscard]] Ports remote() const;
    [[nodiscard]] bool is_linked() const;
    [[nodiscard]] bool is_quiet() const { return is_quiet_; }
    [[nodiscard]] bool is_over() const override { return client_.state() == SessionState::closed; }

private:
    [[nodiscard]] ClientOptions options_in_chroot();
    void check(const agent::catalog::Publication& publication);
    Task<void> live();
    Task<bool> found_site();
    Task<void> change_instance();

    const Names names_;
    Client client_;
    agent::catalog::Catalog catalog_{client_};
    const std::unique_ptr<agent::host::Prober> prober_ = agent::host::make_linux_prober(io());
    agent::remote::Exchange exchange_;
    bool has_lasting_ = false;
    bool was_linked_ = false;
    bool is_changing_ = true;
    bool is_quiet_ = false;
};

}  // namespace coord
