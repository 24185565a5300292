#pragma once
// Processes signed DNS UPDATEs (RFC 2136, RFC 8945), from the message to the committed transaction
// and the reply.
//
// Fed by:  UdpWorker and TcpListener, with UPDATE messages.
// Read by: the client, through the reply; agent::dns_updates::DynamicEntries.
// Thread:  take() can be called on any thread. Updates run on the agent thread, one at a time.
// Holds:   NOERROR means that the change is durable and that this agent already answers with it. A
//          retransmitted message is not applied again as long as its signature is valid. It gets
//          the same rcode.
// Fails:   replies with an rcode. SERVFAIL means that the core did not confirm the change in time.
//          The change may still have been made.

#include "agent/discovery/dns_updates/store.hpp"
#include "coord/base/metrics.hpp"
#include "dns/names/grammar.hpp"
#include "dns/update/update_policy.hpp"
#include "dns/update/update_reader.hpp"
#include "dns/update/update_zone.hpp"
#include "dns/wire/ip_address.hpp"
#include "dns/wire/tsig.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace dns {

// An UPDATE message, and the callback that replies to its client.
struct UpdateMessage {
    std::vector<std::uint8_t> octets;
    IpAddress client;
    std::function<void(std::vector<std::uint8_t>)>
        reply;  // called on the agent thread, at most once
};

// Accepts an UPDATE message, or returns the rcode with which to refuse it at once.
using TakeUpdate = std::function<std::optional<Rcode>(UpdateMessage)>;

inline bool is_update(Octets message) {
    return message.size() >= header_bytes && (message[2] & 0xF8U) == opcode_update << 3U;
}

struct UpdaterOptions {
    std::vector<agent::config::DnsKeyConfig> keys;
    std::vector<agent::config::DnsUpdateConfig> rules = {};
    std::vector<IpPrefix> allow = {};  // clients that may send updates, besides this host
    std::size_t waiting_max = 256;
    std::size_t remembered_max = 16'384;
    std::chrono::milliseconds timeout{5000};
    std::function<std::int64_t()> clock_ms = {};   // milliseconds since 1970
    std::function<std::int64_t()> signed_ms = {};  // likewise, for signatures; empty: as clock_ms
};

class Updater {
public:
    // Returns the records of a name that updates cannot change, as clients see them.
    using LookUp = std::function<ZoneRecords(const Labels& name, std::uint16_t type)>;

    Updater(boost::asio::io_context& io,
            agent::dns_updates::DynamicEntries& entries,
            const Grammar& grammar,
            UpdaterOptions options,
            std::function<bool(const Labels& key)> is_static,
            LookUp look_up);
    ~Updater();
    Updater(const Updater&) = delete;
    Updater& operator=(const Updater&) = delete;

    // Returns nothing if the message was accepted. It will be answered later.
    std::optional<Rcode> take(UpdateMessage message);
    void stop();  // Call this on the agent thread. No replies are sent after it.

    // Can be called on any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace dns
