#include "agent/base/model/addresses.hpp"

#include "agent/base/model/secret_text.hpp"
#include "agent/base/model/tagged_address.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/written_host.hpp"

#include <utility>

namespace agent {
namespace {

void mend(std::string& address, std::uint16_t& port) {
    auto written = net::read_host(address);
    const bool is_other_port = written.port != 0 && port != 0 && written.port != port;
    if (!written.fault.empty() || is_other_port) return;
    address = std::move(written.host);
    if (written.port != 0) port = written.port;
}

// A node has no port.
void mend(std::string& address) {
    auto written = net::read_host(address);
    if (written.fault.empty() && written.port == 0) address = std::move(written.host);
}

// `noun`: "service address"
std::string find_fault(const std::string& noun, const std::string& address) {
    const auto written = net::read_host(address);
    if (written.fault.empty() && written.port == 0) return {};
    return "Invalid " + noun + ": " + quote_unless_secret(address) + " is " +
           (written.fault.empty() ? "an address with another port" : written.fault);
}

std::string find_tagged_fault(const std::string& tag, const std::string& address) {
    if (!is_network_tag(tag)) return {};
    const auto noun = "address \"" + tag + "\"";
    auto fault = find_fault(noun, address);
    if (!fault.empty() || address.empty() || (tag != "lan_ipv4" && tag != "lan_ipv6")) return fault;
    const bool is_v6 = address.find(':') != std::string::npos;
    // Earlier releases took host names here. DNS leaves them out.
    if (!net::is_ip_address(address) || is_v6 == (tag == "lan_ipv6")) return {};
    return "Invalid " + noun + ": \"" + address + "\" is not an IPv" + tag.back() + " address";
}

// In "HOST:PORT" or in a URL, whose host begins at `begin`.
void replace_host(std::string& target,
                  std::size_t begin,
                  const std::string& from,
                  const std::string& to) {
    const auto as_host = [](const std::string& address) {
        return address.find(':') == std::string::npos ? address : "[" + address + "]";
    };
    const auto host = as_host(from);
    const auto end = begin + host.size();
    if (target.compare(begin, host.size(), host) != 0) return;
    if (end == target.size() || target.find_first_of(":/?", end) == end)
        target.replace(begin, host.size(), as_host(to));
}

void replace_in_url(std::string& url, const std::string& from, const std::string& to) {
    if (const auto scheme = url.find("://"); scheme != std::string::npos)
        replace_host(url, scheme + 3, from, to);
}

}  // namespace

void mend_addresses(ServiceDefinition& service) {
    mend(service.address, service.port);
    for (const auto& named : service.ports)
        if (service.port == 0 && (named.is_default || service.ports.size() == 1))
            service.port = named.port;
    for (auto& [tag, tagged] : service.tagged_addresses) mend(tagged.address, tagged.port);
}

void mend_addresses(NodeRecord& node) {
    mend(node.address);
    for (auto& [tag, address] : node.tagged_addresses) mend(address);
}

void replace_address(ServiceDefinition& service, const std::string& from, const std::string& to) {
    if (service.address == from) service.address = to;
    for (auto& [tag, tagged] : service.tagged_addresses) {
        if (tagged.address == from) tagged.address = to;
        replace_in_url(tagged.address, from, to);
    }
}

void replace_address(CheckDefinition& check, const std::string& from, const std::string& to) {
    for (auto* target : {&check.tcp, &check.udp, &check.grpc, &check.h2ping})
        replace_host(*target, 0, from, to);
    replace_in_url(check.http, from, to);
}

bool lacks_default_port(const ServiceDefinition& service) {
    return service.port == 0 && !service.ports.empty() && service.unit.empty() &&
           service.socket_path.empty();
}

std::string find_address_fault(const ServiceDefinition& service) {
    if (lacks_default_port(service))
        return "Invalid ports: mark one of them as the default, or give a port";
    auto fault = find_fault("service address", service.address);
    for (const auto& [tag, tagged] : service.tagged_addresses)
        if (fault.empty()) fault = find_tagged_fault(tag, tagged.address);
    return fault;
}

std::string find_address_fault(const NodeRecord& node) {
    auto fault = find_fault("node address", node.address);
    for (const auto& [tag, address] : node.tagged_addresses)
        if (fault.empty() && address != node.address) fault = find_tagged_fault(tag, address);
    return fault;
}

}  // namespace agent
