#pragma once
// Answers queries in place: writes each reply over its query.
//
// Fed by:  UdpWorker and TcpListener, with batches of messages.
// Thread:  any number; const. The caller needs a ReadSection and its own Random.
// Holds:   no clock, no I/O, and no allocation except for signed queries. The reply repeats the
//          question octet for octet. For names in our zones, SERVFAIL means that the catalog is not
//          synced yet. The names of a batch are looked up together: memory for one name is
//          prefetched while the others are parsed.
// Fails:   Reply::bytes is 0 if the query must not be answered; `drop` says why.

#include "dns/answering/forwarded_query.hpp"
#include "dns/answering/reply_draft.hpp"
#include "dns/answering/signed_query.hpp"
#include "dns/answering/transfer_rule.hpp"
#include "dns/names/answer_table.hpp"
#include "dns/names/grammar.hpp"
#include "dns/wire/cookies.hpp"
#include "dns/wire/ip_address.hpp"
#include "dns/wire/query.hpp"
#include "dns/wire/random.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace agent::catalog {
class LookupTimes;
}

namespace dns {

// RFC 1035 §4.2.1. Smaller EDNS sizes count as 512 (RFC 6891 §6.2.3).
inline constexpr std::size_t udp_bytes_min = 512;

// The number of addresses in an A or AAAA answer.
enum class Addresses : std::uint8_t {
    as_configured,
    one,  // drawn by weight for each query, with TTL 0
    all,
};

class Gaps;
class VirtualAnswers;

struct ResponderOptions {
    std::uint16_t addresses = 0;           // per answer, unless a service sets it; 0: all
    std::chrono::seconds ttl{1};           // of <hex address>.addr
    std::chrono::seconds negative_ttl{1};  // SOA MINIMUM
    std::string identity = {};             // for CH TXT id.server and NSID; empty: refused
    std::string version = {};              // CH TXT version.bind; empty: refused
    bool version_for_all = false;          // also for clients on other hosts
    std::vector<IpPrefix> allow = {};      // clients that may query, besides this host
    // Networks whose addresses cannot be forged: exempt from the rate and size limits.
    std::vector<IpPrefix> trusted = {};
    std::vector<TransferRule> transfers = {};  // for IXFR over UDP
    const TsigKeyring* keys = nullptr;         // for signed queries; null: signatures are ignored
    std::size_t unverified_bytes_max = 512;    // of a UDP reply to an unverified client
    Cookies cookies{{}, {}};
    bool forwards = false;                      // there is a forwarder
    std::vector<IpPrefix> recursion = {};       // clients that may use it, besides this host
    const Gaps* gaps = nullptr;                 // null: the table has every name
    const VirtualAnswers* virtuals = nullptr;   // null: there are no virtual names
    std::optional<IpAddress> own_address = {};  // of this node, which clients on localhost are near
    agent::catalog::LookupTimes* lookups = nullptr;  // null: lookups are not noted
};

// The properties of a socket.
struct Transport {
    bool tcp = false;
    bool tls = false;
    bool loopback = false;             // it listens on a loopback address
    std::size_t udp_bytes_max = 1232;  // advertised by EDNS, and the size limit of replies
    std::uint16_t keepalive = 0;       // of TCP, in units of 100 ms (RFC 7828)
    Addresses addresses = Addresses::as_configured;
    bool has_virtual_names = true;  // false: only the zone, as all hosts have it
};

// One query and its reply.
struct Exchange {
    // Starts with the query, which has `query_bytes`, and must have room for the reply: over UDP
    // 512 or udp_bytes_max, whichever is larger, over TCP 65,535.
    std::span<std::uint8_t> buffer;
    std::size_t query_bytes = 0;
    Client client;
    bool is_home_only = false;  // answers as if there were no other sites
    Reply reply;

private:
    friend class Responder;
    QueryFault fault = QueryFault::none;
    bool has_good_cookie = false;
    bool verified = false;
    bool forward = false;
    bool has_gap = false;     // NOLINT(readability-identifier-naming): like its neighbours
    std::uint8_t hops = 0;    // NOLINT(readability-identifier-naming)
    std::uint8_t filled = 0;  // NOLINT(readability-identifier-naming)
    // The name outside our zones that our CNAMEs lead to. The CNAMEs are already in the buffer.
    std::array<std::uint8_t, name_bytes_max> target;
    std::uint8_t target_bytes = 0;
    std::uint16_t alias_count = 0;
    std::uint16_t alias_bytes = 0;
    bool is_wildcard = false;  // answered by a wildcard
    std::shared_ptr<SignedQuery> signature;
    std::uint64_t hash = 0;
    const Answers* answers = nullptr;
    Query query;
    Place place;
};

class Responder {
public:
    Responder(const AnswerTable& table, const Grammar& grammar, ResponderOptions options);

    // Writes a reply into each buffer. A batch of a dozen queries is enough to hide memory latency.
    void respond(std::span<Exchange> batch, const Transport& transport, Random& random) const;

    // Whether the table has records of the query's name and type. Use this while the table is
    // filled.
    [[nodiscard]] bool has_answer(Exchange& exchange) const;

    // If Reply::forward is set: fills in the query for the forwarder.
    static void hand_over(const Exchange& exchange, ForwardedQuery& query);
    // Writes the reply with the forwarder's answer into a buffer of 65,535 octets. If CNAMEs lead
    // from this answer through our zones to another outside name, Reply::forward is set again and
    // `next` is the query for that name.
    [[nodiscard]] Reply relay(const ForwardedQuery& query,
                              const Relayed& relayed,
                              std::span<std::uint8_t> buffer,
                              Random& random,
                              std::optional<ForwardedQuery>& next) const;
    // Writes the reply to a query that could not be passed on. An unverified client is sent to TCP.
    void refuse_forward(Exchange& exchange, const Transport& transport) const;

    // Answers a query that had a gap. Reply::forward may be set again, as by relay().
    [[nodiscard]] Reply resume(const ForwardedQuery& held,
                               bool is_filled,
                               std::span<std::uint8_t> buffer,
                               Random& random,
                               std::optional<ForwardedQuery>& next) const;
    // Writes SERVFAIL.
    [[nodiscard]] Reply give_up(const ForwardedQuery& query, std::span<std::uint8_t> buffer) const;

    // Whether the client's address is genuine: it uses TCP or is in a trusted network.
    [[nodiscard]] bool is_trusted(const Client& client, const Transport& transport) const;
    // The kernel drops datagrams from the network with a loopback source, so these clients are on
    // this host.
    static bool is_local(const Client& client, const Transport& transport) {
        return transport.loopback || client.address.is_loopback();
    }
    [[nodiscard]] const Grammar& grammar() const { return grammar_; }
    // As Grammar::locate(), but it also knows the sites.
    void find_place(const QueryName& name, Place& place) const;

private:
    class Rdata;
    static constexpr std::size_t cname_hops_max = 8;
    // The state while CNAMEs are followed: the next name, its place and its answers.
    struct Trail {
        std::uint16_t type;
        Addresses addresses;
        QueryName& name;
        Place& place;
        const Answers* answers = nullptr;
        std::size_t hops = 0;
        std::size_t filled = 0;  // see ForwardedQuery
        const Client* client = nullptr;
        const Transport* transport = nullptr;
        const Edns* edns = nullptr;
        bool has_gap = false;
        std::array<std::uint64_t, cname_hops_max + 3> seen = {};
        std::size_t seen_count = 0;

        bool note(Octets name);  // Returns false if the name was seen before.
    };

    void read(Exchange& exchange) const;
    void locate(Exchange& exchange) const;
    void look_up(Exchange& exchange) const;
    const Answers* find_name(const QueryName& name, Place& place, const Answers* found) const;
    void find_with_site(const QueryName& name, Place& place, const Answers*& answers) const;
    [[nodiscard]] const Answers* find_key(const Place& place) const;
    const Answers* find_one(Place& place) const;
    const Answers* find_exact(const QueryName& name, Place& place, const Answers* found) const;
    [[nodiscard]] const Answers* find_wildcard(const QueryName& name, const Place& place) const;
    [[nodiscard]] const Answers* find_wildcard(const QueryName& name, std::size_t end) const;
    void write(Exchange& exchange, const Transport& transport, Random& random) const;
    void write_checked(Exchange& exchange, const Transport& transport, Random& random) const;
    bool is_gap(Trail& trail) const;
    [[nodiscard]] bool may_match_template(const Trail& trail) const;
    bool is_virtual_gap(Trail& trail) const;
    static void hold(Exchange& exchange, const Trail& trail);
    [[nodiscard]] bool has_pointer(Octets whole) const;
    void describe(Edns& edns,
                  bool has_good_cookie,
                  const Client& client,
                  const Transport& transport,
                  OptContent& opt) const;
    [[nodiscard]] static std::size_t
    without_signature(std::size_t limit, const Query& query, const SignedQuery* signature);
    [[nodiscard]] std::size_t
    limit_of(const Edns& edns, const Transport& transport, bool verified) const;
    void forward(Exchange& exchange, ReplyDraft& draft, bool recursive) const;
    static void forward_target(Exchange& exchange, const ReplyDraft& draft, const Trail& trail);
    static std::size_t
    add_relayed(const ForwardedQuery& query, const Relayed& relayed, ReplyDraft& draft);
    bool complete(const ForwardedQuery& query,
                  std::size_t local_target_at,
                  ReplyDraft& draft,
                  Random& random,
                  std::optional<ForwardedQuery>& next) const;
    [[nodiscard]] std::shared_ptr<SignedQuery> check_signature(const Exchange& exchange) const;
    [[nodiscard]] bool is_verified(Exchange& exchange, const Transport& transport) const;
    [[nodiscard]] static std::uint64_t subject_of(const Exchange& exchange);
    void
    answer(Exchange& exchange, const Transport& transport, ReplyDraft& draft, Random& random) const;
    void
    answer_transfer(const Exchange& exchange, const Transport& transport, ReplyDraft& draft) const;
    void answer_chaos(const Query& query, bool tell_version, ReplyDraft& draft) const;
    void answer_zones(Exchange& exchange,
                      const Transport& transport,
                      ReplyDraft& draft,
                      bool recursive,
                      Random& random) const;
    bool refuse_unsynced(ReplyDraft& draft) const;
    void find(Trail& trail) const;
    bool follow(Trail& trail, ReplyDraft& draft, Random& random) const;
    bool answer_place(const Trail& trail, ReplyDraft& draft, Random& random) const;
    [[nodiscard]] Portion portion_of(const Answer& answer, Addresses addresses) const;
    [[nodiscard]] NearMark mark_of_client(const Trail& trail) const;
    bool
    answer_apex(std::uint16_t type, const Place& place, ReplyDraft& draft, Random& random) const;
    bool answer_address(std::uint16_t type, const IpAddress& address, ReplyDraft& draft) const;
    void add_soa(Section section, const Zone& zone, std::uint32_t ttl, ReplyDraft& draft) const;
    void add_domain(const Zone& zone, const ReplyDraft& draft, Rdata& rdata) const;

    const AnswerTable& table_;
    const Grammar& grammar_;
    ResponderOptions options_;
};

}  // namespace dns
