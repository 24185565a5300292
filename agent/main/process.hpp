#pragma once
// A process gives an agent its threads and sockets, and a way to restart.
//
// Fed by:  Daemon; tests, which may have neither threads nor sockets.
// Read by: build_agent().
// Thread:  agent, unless a function says otherwise.

#include "agent/base/host/interface.hpp"
#include "agent/extension/parts.hpp"
#include "agent/extension/program.hpp"
#include "agent/main/core.hpp"
#include "coord/base/established_tls.hpp"
#include "dns/server.hpp"
#include "http/agent_parts.hpp"
#include "http/server/module_server.hpp"
#include "http/server/options.hpp"

#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::main {

// DNS and HTTP. `parts` owns what these functions build, because it refers to earlier parts.
class Faces : public host::Interface {
public:
    using Shown = std::shared_ptr<const catalog::Publication>;
    using Names = std::shared_ptr<const dns_updates::DynamicPublication>;

    // These are called in this order, the first two only if DNS is on. Queries wait from the first
    // until the second. `restored` is the saved catalog, or null.
    virtual void open_dns(extension::Parts& parts, dns::ServerOptions options) = 0;
    virtual void start_dns(const Shown& restored, const Names& names) = 0;
    virtual void
    open_http(extension::Parts& parts, http::ServerOptions options, http::AgentParts behind) = 0;
    virtual void restore_http(const Shown& restored,
                              const std::shared_ptr<const rights::AclTable>& tokens) = 0;
    virtual void add_to(extension::Parts& parts, extension::Parts::Catalog catalog) = 0;
    // Returns a line for each address on which it cannot listen.
    virtual std::vector<std::string> open(const http::ModuleListeners& listeners) = 0;

    virtual void show(const Shown& publication) = 0;  // if the catalog is withheld
    virtual void show(const std::shared_ptr<const overview::OwnState>& own) = 0;
    virtual void reload(const std::shared_ptr<const rights::Permissions>& permissions) = 0;
    virtual void serve_http(const std::shared_ptr<coord::EstablishedTls>& client) = 0;
    // Calls `told` when all publications so far are in the answers.
    virtual void when_answering(std::function<void()> told) = 0;

    // With the ports that were really bound.
    [[nodiscard]] virtual std::vector<std::string> dns_addresses() const = 0;
    [[nodiscard]] virtual std::vector<std::string> http_addresses() const = 0;
    // Any thread may call these two.
    [[nodiscard]] virtual std::optional<net::Ipv4> find_virtual(std::string_view service) const = 0;
    [[nodiscard]] virtual std::vector<coord::Metric> metrics() const = 0;
};

struct Process {
    const extension::Program& program;
    Faces& faces;
    Core::Embed embed_core;
    std::function<void(const std::string& why)> restart;
    std::filesystem::path config_file = {};
    bool is_dev = false;
    bool has_root_helper = false;  // It is a service of systemd, so there may be one.
};

}  // namespace agent::main
