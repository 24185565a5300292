#pragma once
// DNS and HTTP with their threads and sockets.
//
// Fed by:  build_agent(), and then the agent's parts.
// Thread:  agent; see Faces.
// Holds:   DNS is the first to start. It answers until stop_dns(), after all parts have stopped.

#include "agent/base/net/kept_sockets.hpp"
#include "agent/main/process.hpp"
#include "dns/server.hpp"
#include "http/server.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::main {

class SocketFaces final : public Faces {
public:
    // `sockets` may be null. `add_commands` sets the routes' ways to reload and to end the process.
    SocketFaces(net::KeptSockets* sockets, std::function<void(http::ServerOptions&)> add_commands)
        : sockets_(sockets), add_commands_(std::move(add_commands)) {}

    void open_dns(extension::Parts& parts, dns::ServerOptions options) override;
    void start_dns(const Shown& restored, const Names& names) override;
    void open_http(extension::Parts& parts,
                   http::ServerOptions options,
                   http::AgentParts behind) override;
    void restore_http(const Shown& restored,
                      const std::shared_ptr<const rights::AclTable>& tokens) override;
    void add_to(extension::Parts& parts, extension::Parts::Catalog catalog) override;
    std::vector<std::string> open(const http::ModuleListeners& listeners) override {
        return http_->add(listeners);
    }
    void stop_dns();

    void show(const Shown& publication) override;
    void show(const std::shared_ptr<const overview::OwnState>& own) override {
        http_->publish(own);
    }
    void reload(const std::shared_ptr<const rights::Permissions>& permissions) override;
    void serve_http(const std::shared_ptr<coord::EstablishedTls>& client) override {
        http_->serve(client);
    }
    void when_answering(std::function<void()> told) override;

    [[nodiscard]] std::vector<std::string> dns_addresses() const override { return dns_addresses_; }
    [[nodiscard]] std::vector<std::string> http_addresses() const override {
        return http_addresses_;
    }
    [[nodiscard]] std::optional<net::Ipv4> find_virtual(std::string_view service) const override;
    [[nodiscard]] std::vector<coord::Metric> metrics() const override;

private:
    net::KeptSockets* sockets_;
    std::function<void(http::ServerOptions&)> add_commands_;
    dns::Server* dns_ = nullptr;  // null: DNS is off
    http::Server* http_ = nullptr;
    std::vector<std::string> dns_addresses_;
    std::vector<std::string> http_addresses_;
};

}  // namespace agent::main
