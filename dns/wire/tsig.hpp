#pragma once
// Signs and verifies messages with shared secrets (TSIG, RFC 8945).
//
// Fed by:  Updater, Notifier, Transfers and SignedQuery, with a message and the time.
// Thread:  any. A TsigKeyring is immutable; a TsigSigner belongs to one thread.
// Holds:   pure: the time is an argument, in seconds since 1970. A key is identified by its name
//          and algorithm, ignoring case. MACs are compared in constant time.
// Fails:   returns a TsigVerdict with the rcode and TSIG error for the reply.

#include "agent/base/config/settings/dns.hpp"
#include "dns/wire/message.hpp"
#include "dns/wire/name.hpp"
#include "dns/wire/query.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dns {

enum class TsigError : std::uint16_t {
    none = 0,
    bad_signature = 16,
    bad_key = 17,
    bad_time = 18,
    bad_truncation = 22,
};

struct TsigKey {
    Labels name;       // complete, lower-case
    Labels algorithm;  // likewise: "\13hmac-sha256\0"
    agent::config::Secret secret;
    std::size_t mac_bytes_min = 0;  // the shortest accepted MAC; 0: only complete ones
};

// Throws std::runtime_error with one line if the name or the algorithm is invalid.
TsigKey make_key(const agent::config::DnsKeyConfig& config);

class TsigKeyring {
public:
    explicit TsigKeyring(std::vector<TsigKey> keys) : keys_(std::move(keys)) {}

    // Returns null if there is no such key. Both arguments must be lower-case and complete.
    [[nodiscard]] const TsigKey* find(std::string_view name, std::string_view algorithm) const;
    [[nodiscard]] bool contains(std::string_view name) const;  // with any algorithm
    [[nodiscard]] bool empty() const { return keys_.empty(); }

private:
    std::vector<TsigKey> keys_;
};

// The owner and the rdata of a TSIG record.
struct TsigRecord {
    Labels key;        // lower-case
    Labels algorithm;  // lower-case
    std::uint64_t signed_at = 0;
    std::uint16_t fudge = 0;
    std::string mac;
    std::uint16_t original_id = 0;
    std::uint16_t error = 0;
    std::string other;
};

// RFC 8945 §4.2. Returns nothing if the record, which comes from parse_message, is malformed.
std::optional<TsigRecord> read_tsig(const Record& record);

// The result of verifying a message, with everything needed to sign the reply.
struct TsigVerdict {
    // no_error, format_error (the reply is unsigned), or not_auth (`error` says why).
    Rcode rcode = Rcode::no_error;
    TsigError error = TsigError::none;
    const TsigKey* key = nullptr;  // null: unknown
    TsigRecord record;
};

// RFC 8945 §5.2: checks the key, the MAC, the time and the length of the MAC, in this order.
// `message` must be parsed from `octets` and have a TSIG.
TsigVerdict
verify(Octets octets, const Message& message, const TsigKeyring& keys, std::uint64_t now);

// Signs a request, or the reply to one, in one or more messages.
class TsigSigner {
public:
    // For a request that we send.
    explicit TsigSigner(const TsigKey& key) : key_(&key) {}
    explicit TsigSigner(TsigKey&& key) = delete;  // The key outlives the signer.
    // For the reply to a request. The key must outlive the signer; everything else is copied.
    explicit TsigSigner(const TsigVerdict& request);

    // Appends the signature and counts it in the header. Each signature covers the previous one
    // (RFC 8945 §5.3.1), so call this for every message of a reply, in order. After a bad key or
    // MAC the signature is empty; after a bad time it includes our time (§5.3.2).
    void sign(std::vector<std::uint8_t>& message, std::uint64_t now);

    // The most octets that sign() appends.
    [[nodiscard]] std::size_t bytes_max() const;
    // The MAC of the last message, which is needed to verify its reply.
    [[nodiscard]] const std::string& mac() const { return prior_mac_; }

private:
    const TsigKey* key_;
    TsigError error_ = TsigError::none;
    TsigRecord request_;     // empty for a request that we send
    std::string prior_mac_;  // of the request, then of the previous message
    bool is_first_ = true;
};

// Verifies the replies to our own request, message by message.
class TsigVerifier {
public:
    TsigVerifier(const TsigKey& key, std::string request_mac)
        : key_(&key), prior_mac_(std::move(request_mac)) {}
    TsigVerifier(TsigKey&& key, std::string request_mac) = delete;

    // Returns whether the message has a valid signature at this time.
    bool verify(Octets octets, const Message& message, std::uint64_t now);

private:
    const TsigKey* key_;
    std::string prior_mac_;
    bool is_first_ = true;
};

}  // namespace dns
