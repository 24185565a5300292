#pragma once
// Maps names to their zone and meaning.
//
// Fed by:  the configuration (domain, datacenter, reverse prefixes), once.
// Read by: Responder (locates each query's name), AnswerCompiler (builds the names).
// Thread:  any; immutable once built.
// Holds:   locate() returns the same key under which the compiler publishes a name.
// Fails:   the constructor throws std::runtime_error with one line, e.g. for an invalid domain.
//
//   <service>.service   [<tag>. …]<tag>.<service>.service   _<service>._<tag|tcp>[.service]
//   _<port>._tcp.<service>.service   _<number>._<scheme>.<service>.service
//   <node>.node         <query>.query         <hex address>.addr        ns
//   _<query>._<protocol>.query   the same as <query>.query, unless the name has records of its own
//   <service>.one       a single address, unless the configuration or DNS UPDATE has the name
//   [<tag>.]<service>.virtual   likewise; only for this host: see VirtualAnswers
//   <instance>._<service>._tcp   _<tag>._sub._<service>._tcp   <what>._dns-sd._udp   (RFC 6763)
//
// Each can have .<datacenter> before the domain. All spellings of a service share one key. Its tags
// stay in the order of the question: only the service knows whether "b.a" is two tags or one. The
// names of nodes, queries and tags can contain dots; those of services cannot. No name starts with an
// asterisk, because that would make it a wildcard (RFC 4592).
//
// A free name with the datacenter can have records of its own. Its key then includes the datacenter.
//
// A site can stand where the datacenter does. Sites come and go, so locate() takes such a name for a
// free one, and Responder reads it again: see split_at_site().

#include "dns/wire/ip_address.hpp"
#include "dns/wire/name.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dns {

// The keys of the answer table are relative to the domain (forward) or to "arpa" (reverse). Those of
// `sites` are <service>.service.<site>; no zone has them.
enum class Space : std::uint8_t { forward, reverse, sites };

struct Zone {
    Space space = Space::forward;
    Labels apex;  // lower-case, complete
    // The index in zones(). None for loopback zones, which differ on each host.
    std::optional<std::uint16_t> number = {};
};

struct Place {
    enum class Kind {
        outside,  // not in our zones
        apex,
        implied,  // exists without records, as a parent of other names
        missing,  // never exists
        address,  // <hex address>.addr
        key,      // exists if the answer table has `key`
    };
    Kind kind = Kind::outside;
    const Zone* zone = nullptr;
    std::size_t apex_at = 0;   // offset of the zone's apex in the name
    std::size_t end = 0;       // end of the labels before the domain and datacenter
    bool underscored = false;  // RFC 8552: for SRV and the like, not a hostname
    bool one = false;          // the name was <service>.one; `key` is now that of the service
    bool is_virtual = false;   // VirtualAnswers claims the name
    bool is_wildcard = false;  // a wildcard answers for it
    bool is_stale = false;     // `site` is not linked
    std::string_view site;     // another one, "any" or "all"; points into the QueryName
    Octets key;                // points into the QueryName or into `composed`
    IpAddress address;
    std::array<std::uint8_t, 272> composed;
};

// A key below <service>.service or _<service>._tcp.
struct BelowService {
    std::string_view labels;   // before those; never empty
    std::string_view service;  // without an underscore
    bool is_browsed = false;   // below _<service>._tcp
};

// The end of a name, read as .<site>, .<site>.dc or .<site>.peer.
struct SiteSuffix {
    std::string_view site;
    std::size_t labels = 0;  // before it
};

inline bool has_dot(std::string_view name) { return name.find('.') != std::string_view::npos; }

class Grammar {
public:
    Grammar(std::string_view domain,
            std::string_view datacenter,
            const std::vector<std::string>& reverse_prefixes,
            const std::vector<std::string>& forwarded_domains = {});
    Grammar(const Grammar&) = delete;  // zones_ points into it
    Grammar& operator=(const Grammar&) = delete;

    // `place` then points into `name`, which must outlive it.
    void locate(const QueryName& name, Place& place) const;
    // `place` is a key below the domain.
    static SiteSuffix split_at_site(const QueryName& name, const Place& place);
    // Locates the first labels of a name below the domain, as if the datacenter came after them.
    static void locate_before(const QueryName& name, std::size_t labels, Place& place);
    // The parent of the <site>.peer names. It always exists.
    static constexpr std::string_view peer_label{"\4peer"};
    [[nodiscard]] bool is_datacenter(std::string_view label) const {
        return label == datacenter_label_;
    }
    // Whether the name is a free one in a forwarded domain below ours, such as that of another
    // datacenter of Consul. `place` is that of locate().
    [[nodiscard]] bool is_delegated(const QueryName& name, const Place& place) const;
    // Maps <service>.one to the service. Returns false and changes nothing for any other name.
    static bool map_one_to_service(Place& place);
    // Likewise, maps _<query>._<protocol>.query to <query>.query. As in Consul, any protocol will do.
    static bool map_to_query(Place& place);
    // Whether the key may be a parent of such a name. It then always exists.
    static bool is_above_query(Octets key);
    // The parent of the <service>.one names. It always exists.
    static constexpr std::string_view one_label{"\3one"};
    static constexpr std::string_view virtual_label{"\7virtual"};
    // Returns "db" for the key db.virtual, "primary.db" for primary.db.virtual, and else nothing.
    static std::string virtual_name(Octets key);
    // Returns the service in the key <service>.service; empty for any other key.
    static std::string_view service_of(Octets key);
    // The same for any key of a service, also with tags, and with .one or .virtual.
    static std::string_view asked_service(Octets key);
    static std::optional<BelowService> split_at_service(std::string_view key);
    // Whether the address's reverse name is in our zones.
    [[nodiscard]] bool is_ours(const IpAddress& address) const;

    [[nodiscard]] const Labels& domain() const { return forward_.apex; }
    [[nodiscard]] const std::string& datacenter() const { return datacenter_; }
    // The zones that can be transferred: the domain, then the configured reverse zones.
    [[nodiscard]] const std::vector<const Zone*>& zones() const { return zones_; }
    // Returns null if no zone has the key.
    [[nodiscard]] const Zone* zone_of(Space space, std::string_view key) const;
    // Returns the names of this key in a zone, complete and lower-case. Several tags are listed only
    // in the key's own order. A free key has one name.
    [[nodiscard]] std::vector<Labels> spellings(Space space, std::string_view key) const;

    // Whether the configuration and DNS UPDATE can use this key: the catalog never does.
    static bool is_free(std::string_view key);
    // Whether the key is _acme-challenge.<hostname> (RFC 8555 §8.4). These keys are free.
    static bool is_challenge(std::string_view key);

    // These return lower-case keys, or nothing if DNS cannot represent the name.
    static std::optional<Labels> service_key(std::string_view service);
    static std::optional<Labels> virtual_key(std::string_view name);
    // `tag` is lower-case. Its dots separate labels.
    static std::optional<Labels> tag_key(std::string_view tag, std::string_view service);
    // `tags` are lower-case, and have no dots. Only tags_together_max of them are combined.
    static constexpr std::size_t tags_together_max = 4;
    static std::optional<Labels> tags_key(const std::vector<std::string>& tags,
                                          std::string_view service);
    // _<port>._tcp.<service>.service
    static std::optional<Labels> port_key(std::string_view port, std::string_view service);
    // _<port>._<scheme>.<service>.service; without _<port> if it is 0
    static std::optional<Labels>
    binding_key(std::uint16_t port, std::string_view scheme, std::string_view service);
    static std::optional<Labels> node_key(std::string_view node);
    static std::optional<Labels> query_key(std::string_view query);
    // Whether the key is that of a prepared query.
    static bool is_query(Octets key);
    // Returns the DNS-SD type _<service>._tcp. Its case is preserved.
    static std::optional<Labels> type_of(std::string_view service);
    // _<tag>._sub._<service>._tcp
    static std::optional<Labels> subtype_key(std::string_view tag, std::string_view service);
    // Whether the name with the domain is at most 255 octets long.
    [[nodiscard]] bool fits(const Labels& labels) const {
        return labels.size() + forward_.apex.size() <= name_bytes_max;
    }
    // Returns the names that exist only as parents of _<service>._<tag>. The tag "tcp" stands for
    // the service without a tag.
    static std::vector<Labels> implied_by_tag(std::string_view tag);

    // These return names for use as targets of records: with the datacenter, relative to the
    // domain, in their original case. Nothing if the complete name is too long.
    [[nodiscard]] std::optional<Labels> node_target(std::string_view node) const;
    [[nodiscard]] std::optional<Labels> service_target(std::string_view service) const;
    [[nodiscard]] Labels address_target(const IpAddress& address) const;

private:
    void locate_forward(const QueryName& name, std::size_t labels, Place& place) const;
    void locate_reverse(const QueryName& name, Place& place) const;
    void add_reverse(const IpPrefix& prefix, bool is_numbered);
    void number(Zone& zone);
    [[nodiscard]] std::optional<Labels> target(std::optional<Labels> labels) const;

    Zone forward_;
    std::string datacenter_;        // as configured
    std::string datacenter_label_;  // lower-case
    std::map<Labels, Zone, std::less<>> reverse_;
    std::vector<Labels> delegated_;  // lower-case, complete
    std::vector<IpPrefix> prefixes_;
    std::vector<const Zone*> zones_;
};

}  // namespace dns
