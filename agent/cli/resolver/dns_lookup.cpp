#include "agent/cli/resolver/dns_lookup.hpp"

#include "agent/base/net/connect.hpp"
#include "agent/base/net/within.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
// Without this, ldns defines `true` and `false` as numbers, also for the sources compiled after it.
#define HAVE_STDBOOL_H
#include <ldns/ldns.h>

#include <array>
#include <cstdlib>
#include <memory>
#include <optional>
#include <random>
#include <utility>

namespace agent::cli {
namespace {

namespace asio = boost::asio;

struct Free {
    void operator()(ldns_pkt* packet) const { ldns_pkt_free(packet); }
    // NOLINTNEXTLINE(cppcoreguidelines-no-malloc): ldns allocates with malloc()
    void operator()(void* memory) const { std::free(memory); }
};
using Packet = std::unique_ptr<ldns_pkt, Free>;

std::string take(char* text) {
    const std::unique_ptr<char, Free> owned(text);
    return text == nullptr ? std::string() : std::string(text);
}

std::string text_of_data(const ldns_rr* record) {
    std::string text;
    for (std::size_t i = 0; i < ldns_rr_rd_count(record); ++i)
        text += (i == 0 ? "" : " ") + take(ldns_rdf2str(ldns_rr_rdf(record, i)));
    return text;
}

std::vector<DnsRecord> records(const ldns_rr_list* section) {
    std::vector<DnsRecord> found;
    for (std::size_t i = 0; i < ldns_rr_list_rr_count(section); ++i) {
        const auto* record = ldns_rr_list_rr(section, i);
        found.push_back({take(ldns_rdf2str(ldns_rr_owner(record))),
                         ldns_rr_ttl(record),
                         take(ldns_rr_type2str(ldns_rr_get_type(record))),
                         text_of_data(record)});
    }
    return found;
}

Parsed<DnsAnswer> failure(std::string error) { return {std::nullopt, std::move(error)}; }

struct Exchange {
    explicit Exchange(asio::io_context& io) : udp(io), tcp(io) {}

    net::HostPort server;
    std::string question;
    std::uint16_t id = 0;
    DnsTransport transport = DnsTransport::udp_first;
    asio::ip::udp::socket udp;
    asio::ip::tcp::socket tcp;
    std::array<std::byte, 65535> buffer{};
};

coord::Task<Parsed<DnsAnswer>> over_udp(std::shared_ptr<Exchange> it) {
    boost::system::error_code error;
    const auto address = asio::ip::make_address(it->server.host, error);
    if (error) co_return failure(it->server.host + " is not an address");
    it->udp.connect({address, it->server.port}, error);
    if (!error) it->udp.send(asio::buffer(it->question), 0, error);
    if (error) co_return failure(net::sentence(error));
    for (;;) {
        const auto [unread, size] =
            co_await it->udp.async_receive(asio::buffer(it->buffer), coord::use_tuple);
        if (unread) co_return failure(net::sentence(unread));
        auto answer = decode_answer(std::span(it->buffer).first(size), it->id);
        if (answer.value || size >= 12) co_return answer;
    }
}

coord::Task<Parsed<DnsAnswer>> over_tcp(std::shared_ptr<Exchange> it) {
    const auto connected = co_await net::connect(it->tcp, it->server);
    if (connected.failed()) co_return failure(connected.why());
    const auto size = it->question.size();
    const std::string framed =
        std::string{static_cast<char>(size >> 8U), static_cast<char>(size & 255U)} + it->question;
    const auto [unsent, sent] =
        co_await asio::async_write(it->tcp, asio::buffer(framed), coord::use_tuple);
    if (unsent) co_return failure(net::sentence(unsent));
    const auto [no_length, two] =
        co_await asio::async_read(it->tcp, asio::buffer(it->buffer, 2), coord::use_tuple);
    if (no_length) co_return failure(net::sentence(no_length));
    const auto length = std::to_integer<std::size_t>(it->buffer[0]) << 8U |
                        std::to_integer<std::size_t>(it->buffer[1]);
    const auto [unread, read] =
        co_await asio::async_read(it->tcp, asio::buffer(it->buffer, length), coord::use_tuple);
    if (unread) co_return failure(net::sentence(unread));
    co_return decode_answer(std::span(it->buffer).first(length), it->id);
}

coord::Task<Parsed<DnsAnswer>> ask(std::shared_ptr<Exchange> it) {
    if (it->transport == DnsTransport::udp_first) {
        auto answer = co_await over_udp(it);
        if (!answer.value || !answer.value->truncated) co_return answer;
    }
    co_return co_await over_tcp(it);
}

}  // namespace

std::uint16_t parse_type(std::string_view text) {
    return static_cast<std::uint16_t>(ldns_get_rr_type_by_name(std::string(text).c_str()));
}

std::string format_rcode(int rcode) {
    return take(ldns_pkt_rcode2str(static_cast<ldns_pkt_rcode>(rcode)));
}

std::string encode_question(std::uint16_t id, const std::string& name, std::uint16_t type) {
    auto* const owner = ldns_dname_new_frm_str(name.c_str());
    if (owner == nullptr) return {};
    // The packet owns the name.
    const Packet packet(ldns_pkt_query_new(
        owner, static_cast<ldns_rr_type>(type), LDNS_RR_CLASS_IN, std::uint16_t{LDNS_RD}));
    if (!packet) return {};
    ldns_pkt_set_id(packet.get(), id);
    std::uint8_t* message = nullptr;
    std::size_t size = 0;
    if (ldns_pkt2wire(&message, packet.get(), &size) != LDNS_STATUS_OK) return {};
    const std::unique_ptr<std::uint8_t, Free> owned(message);
    return {message, message + size};
}

Parsed<DnsAnswer> decode_answer(std::span<const std::byte> message, std::uint16_t id) {
    ldns_pkt* read = nullptr;
    std::vector<std::uint8_t> octets;
    for (const auto octet : message) octets.push_back(std::to_integer<std::uint8_t>(octet));
    if (ldns_wire2pkt(&read, octets.data(), octets.size()) != LDNS_STATUS_OK)
        return failure("the reply is malformed");
    const Packet packet(read);
    if (!ldns_pkt_qr(read)) return failure("the reply is not a DNS response");
    if (ldns_pkt_id(read) != id) return failure("the reply has another ID");
    return {DnsAnswer{.rcode = ldns_pkt_get_rcode(read),
                      .truncated = ldns_pkt_tc(read),
                      .answer = records(ldns_pkt_answer(read)),
                      .additional = records(ldns_pkt_additional(read))},
            {}};
}

Parsed<DnsAnswer> lookup(const net::HostPort& server,
                         const std::string& name,
                         std::uint16_t type,
                         std::chrono::milliseconds timeout,
                         DnsTransport transport) {
    asio::io_context io;
    const auto exchange = std::make_shared<Exchange>(io);
    exchange->server = server;
    exchange->transport = transport;
    exchange->id = static_cast<std::uint16_t>(std::random_device{}());
    exchange->question = encode_question(exchange->id, name, type);
    if (exchange->question.empty()) return failure("not a domain name: " + name);
    Parsed<DnsAnswer> result;
    coord::spawn(io, "lookup", [&]() -> coord::Task<void> {
        auto answer = co_await net::within(io, timeout, "dns exchange", ask(exchange));
        result = answer ? std::move(*answer)
                        : failure("timed out after " + net::format_duration(timeout));
        io.stop();
    });
    io.run();
    return result;
}

}  // namespace agent::cli
