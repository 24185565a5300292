#include "agent/base/net/connect.hpp"

#include "coord/base/fallible.hpp"

#include <boost/algorithm/string/predicate.hpp>
#include <boost/asio/error.hpp>

#include <algorithm>
#include <array>
#include <cerrno>
#include <netinet/in.h>
#include <sys/socket.h>
#include <system_error>
#include <tuple>
#include <vector>

namespace agent::net {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;

// Returns the IPv4 address that an IPv6 address contains: RFC 4291 §2.5.5.2, RFC 6052 §2.1.
asio::ip::address unmapped(const asio::ip::address& address) {
    if (!address.is_v6()) return address;
    const auto octets = address.to_v6().to_bytes();
    constexpr std::array<unsigned char, 12> mapped{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF};
    constexpr std::array<unsigned char, 12> translated{0, 0x64, 0xFF, 0x9B};
    const auto starts_with = [&](const auto& prefix) {
        return std::equal(prefix.begin(), prefix.end(), octets.begin());
    };
    if (!starts_with(mapped) && !starts_with(translated)) return address;
    return asio::ip::address_v4({octets[12], octets[13], octets[14], octets[15]});
}

void reopen(tcp::socket& socket, tcp protocol, Reach reach, boost::system::error_code& error) {
    socket.close(error);
    socket.open(protocol, error);
    constexpr int on = 1;
    if (error || reach == Reach::all) return;
    if (::setsockopt(socket.native_handle(), IPPROTO_IP, IP_FREEBIND, &on, sizeof on) != 0)
        error.assign(errno, boost::system::system_category());
}

struct Resolved {
    std::vector<tcp::endpoint> endpoints;
    std::string error;
};

coord::Task<Resolved> resolve(tcp::socket::executor_type executor, const HostPort& to) {
    boost::system::error_code no_address;
    const auto address = asio::ip::make_address(to.host, no_address);
    if (!no_address) co_return Resolved{{{address, to.port}}, {}};
    if (to.host == "localhost") {
        co_return Resolved{{{asio::ip::address_v4::loopback(), to.port},
                            {asio::ip::address_v6::loopback(), to.port}},
                           {}};
    }
    tcp::resolver resolver(executor);
    const auto [error, found] =
        co_await resolver.async_resolve(to.host, std::to_string(to.port), coord::use_tuple);
    if (error) co_return Resolved{{}, "cannot resolve " + to.host + ": " + sentence(error)};
    co_return Resolved{{found.begin(), found.end()}, {}};
}

}  // namespace

bool trusts_this_host(const asio::ip::address& given) {
    const auto address = unmapped(given);
    if (address.is_v4()) return (address.to_v4().to_uint() >> 16U) == 0xA9FE;  // 169.254.0.0/16
    static const auto of_aws = asio::ip::make_address_v6("fd00:ec2::254");
    static const auto of_google = asio::ip::make_address_v6("fd20:ce::254");
    auto v6 = address.to_v6();
    v6.scope_id(0);
    return v6.is_link_local() || v6 == of_aws || v6 == of_google;
}

bool leads_to_loopback(const asio::ip::address& address) {
    const auto plain = unmapped(address);
    return plain.is_loopback() || plain.is_unspecified();
}

bool spells_loopback(const std::string& host) {
    boost::system::error_code is_name;
    const auto address = asio::ip::make_address(host, is_name);
    if (!is_name) return leads_to_loopback(address);
    return boost::iends_with("." + host + (host.ends_with('.') ? "" : "."), ".localhost.");
}

std::string refuse_address(const asio::ip::address& address, Reach reach) {
    if (reach >= Reach::outsiders && trusts_this_host(address))
        return address.to_string() + " is only for checks in this host's files";
    if (reach == Reach::node_writers && leads_to_loopback(address))
        return "not run: " + address.to_string() + loopback_is_refused;
    return {};
}

std::string refuse_source(const asio::ip::address& address, Reach reach) {
    return unmapped(address).is_loopback() ? refuse_address(address, reach) : std::string();
}

std::string sentence(const boost::system::error_code& error) {
    if (error == asio::error::eof) return "the peer closed the connection";
    auto text = error.message();
    if (const auto origin = text.find(" [system:"); origin != std::string::npos)
        text.resize(origin);
    const bool is_word = text.size() > 1 && text[1] >= 'a' && text[1] <= 'z';
    if (is_word && text[0] >= 'A' && text[0] <= 'Z')
        text[0] = static_cast<char>(text[0] - 'A' + 'a');
    return text;
}

std::string plain_address(const asio::ip::address& address) {
    const bool is_mapped = address.is_v6() && address.to_v6().is_v4_mapped();
    return (is_mapped ? unmapped(address) : address).to_string();
}

coord::Task<coord::Parsed<std::vector<std::string>>> resolve_host(asio::io_context& io,
                                                                  std::string host) {
    const HostPort place{std::move(host), 0};
    const auto resolved = co_await resolve(io.get_executor(), place);
    coord::Parsed<std::vector<std::string>> found{std::nullopt, resolved.error};
    if (!resolved.error.empty()) co_return found;
    auto& addresses = found.value.emplace();
    for (const auto& endpoint : resolved.endpoints)
        addresses.push_back(endpoint.address().to_string());
    co_return found;
}

coord::Task<coord::Fallible>
connect(tcp::socket& socket, HostPort to, Reach reach, void (*prepare)(int)) {
    const auto resolved = co_await resolve(socket.get_executor(), to);
    if (!resolved.error.empty()) co_return coord::failure(resolved.error);
    auto last = coord::failure("it has no address");
    for (const auto& endpoint : resolved.endpoints) {
        if (auto why = refuse_address(endpoint.address(), reach); !why.empty()) {
            last = coord::failure(std::move(why));
            continue;
        }
        boost::system::error_code failed;
        reopen(socket, endpoint.protocol(), reach, failed);
        if (!failed && prepare != nullptr) prepare(socket.native_handle());
        if (!failed) std::tie(failed) = co_await socket.async_connect(endpoint, coord::use_tuple);
        if (!failed) {
            // The hook may have led a virtual address to the loopback.
            auto why = refuse_source(socket.local_endpoint(failed).address(), reach);
            if (why.empty()) co_return coord::Fallible();
            socket.close(failed);
            co_return coord::failure(std::move(why));
        }
        const bool is_errno = failed.category() == boost::system::system_category();
        last =
            coord::failure(sentence(failed), static_cast<std::errc>(is_errno ? failed.value() : 0));
        if (failed == asio::error::operation_aborted) break;  // The caller has given up.
    }
    co_return last;
}

}  // namespace agent::net
