#include "agent/main/socket_faces.hpp"

#include "agent/base/host/process.hpp"

#include <cstddef>
#include <cstdint>
#include <utility>

namespace agent::main {
namespace {

std::vector<std::string> with_ports(std::vector<std::string> listen,
                                    const std::vector<std::uint16_t>& ports) {
    for (std::size_t i = 0; i < listen.size(); ++i) {
        if (listen[i].starts_with("unix:")) continue;
        listen[i].resize(listen[i].rfind(':') + 1);
        listen[i] += std::to_string(ports.at(i));
    }
    return listen;
}

}  // namespace

void SocketFaces::open_dns(extension::Parts& parts, dns::ServerOptions options) {
    auto listen = options.config.listen;
    listen.insert(listen.end(), options.config.one_listen.begin(), options.config.one_listen.end());
    options.sockets = sockets_;
    dns_ = &parts.own<dns::Server>(std::move(options));
    dns_->receive();
    dns_addresses_ = with_ports(std::move(listen), dns_->ports());
}

void SocketFaces::start_dns(const Shown& restored, const Names& names) {
    if (restored) dns_->restore(restored, names);
    dns_->start();
}

void SocketFaces::open_http(extension::Parts& parts,
                            http::ServerOptions options,
                            http::AgentParts behind) {
    auto listen = options.config.listen;
    options.sockets = sockets_;
    options.metrics.insert(options.metrics.begin(), host::process_metrics);
    options.dns_listen = dns_addresses_;
    options.find_virtual = std::bind_front(&Faces::find_virtual, this);
    add_commands_(options);
    http_ = &parts.own<http::Server>(std::move(options), std::move(behind));
    http_addresses_ = with_ports(std::move(listen), http_->ports());
}

void SocketFaces::restore_http(const Shown& restored,
                               const std::shared_ptr<const rights::AclTable>& tokens) {
    http_->publish(restored);
    http_->publish(tokens);
}

void SocketFaces::add_to(extension::Parts& parts, extension::Parts::Catalog catalog) {
    if (dns_ != nullptr) parts.listen(*dns_, catalog);
    parts.add(*http_, catalog);
}

void SocketFaces::stop_dns() {
    if (dns_ != nullptr) dns_->stop();
}

void SocketFaces::show(const Shown& publication) {
    if (dns_ != nullptr) dns_->publish(publication);
    http_->publish(publication);
}

void SocketFaces::reload(const std::shared_ptr<const rights::Permissions>& permissions) {
    http_->publish(permissions);
    if (dns_ != nullptr) dns_->reload();
}

void SocketFaces::when_answering(std::function<void()> told) {
    dns_ != nullptr ? dns_->when_compiled(std::move(told)) : told();
}

std::optional<net::Ipv4> SocketFaces::find_virtual(std::string_view service) const {
    return dns_ != nullptr ? dns_->find_virtual(service) : std::nullopt;
}

std::vector<coord::Metric> SocketFaces::metrics() const {
    auto metrics = http_->tls_metrics();
    if (dns_ != nullptr) append(metrics, dns_->metrics());
    return metrics;
}

}  // namespace agent::main
