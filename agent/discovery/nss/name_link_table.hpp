#pragma once
// Decides which links there are for libnss-roster, what they contain, and when to write them again.
//
// Fed by:  NameLinks, with the services of the catalog.
// Read by: NameLinks, which changes the folder accordingly.
// Thread:  that of NameLinks. No clock: times are whole seconds of CLOCK_BOOTTIME.
// Holds:   a link has the addresses that DNS would return. A service without an address, with a
//          hostname instead of an address, or with unusual characters in its name has no link, and
//          is left to DNS.
//
// A link has the service's name in DNS. Its target is text of at most 511 octets: its expiry, and
// the addresses, each repeated according to its weight.
//
//     web.service.roster.internal -> 5309 10.0.0.112 10.0.0.112 10.0.0.113

#include "agent/base/net/ipv4_range.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "coord/base/deadlines.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace agent::nss {

struct NameLinkRules {
    verdict::Question question;  // as dns_question()
    std::string domain;          // "roster.internal"
    std::size_t links_max = 100'000;
    std::uint32_t seed = 0;
};

struct NameLink {
    std::string name;
    std::string target;  // empty: remove the link

    bool operator==(const NameLink&) const = default;
};

// The addresses that DNS answers with, and the weight of each in lowest terms.
using LinkAddresses = std::map<std::string, std::uint64_t>;

class NameLinkTable {
public:
    using Seconds = std::chrono::seconds;
    static constexpr Seconds good_for{600};
    // If not all addresses fit into a link, others are drawn after this time, so that the load is
    // balanced on average.
    static constexpr Seconds drawn_for{10};
    static constexpr Seconds pause_after_failure{60};

    explicit NameLinkTable(NameLinkRules rules);

    // Takes the current state of a service; null: it was removed. Returns its link if that must be
    // written.
    std::optional<NameLink>
    put(std::string_view service, std::shared_ptr<const catalog::ServiceView> view, Seconds now);
    // Likewise for <service>.virtual; no address: it has no link.
    std::optional<NameLink>
    put_virtual(std::string_view service, std::optional<net::Ipv4> address, Seconds now);
    // When a link must be written again; empty if there is no link.
    [[nodiscard]] std::optional<Seconds> next_renewal() const { return due_.next(); }
    // Returns a link that is due to be written again; nothing if none is.
    std::optional<NameLink> renew(Seconds now);
    // The link could not be written: try again later.
    void failed(const std::string& name, Seconds now);

    [[nodiscard]] bool has_link(const std::string& name) const {
        return due_.find(name).has_value();
    }
    [[nodiscard]] std::size_t links() const { return due_.size(); }
    // Services without a link because there are too many. Each gets one when it next changes.
    [[nodiscard]] std::size_t left_out() const { return left_out_; }

private:
    struct Service {
        // Names that differ only in case are one DNS name, which answers for all of them.
        std::vector<std::shared_ptr<const catalog::ServiceView>> views = {};
        std::optional<net::Ipv4> virtual_address = {};  // instead of views
        std::size_t written = 0;  // a hash of the addresses in its link; 0: it has none
        bool is_left_out = false;
    };

    std::optional<NameLink> update(const std::string& name, Seconds now);
    [[nodiscard]] LinkAddresses answer_of(const Service& service) const;
    NameLink write(const std::string& name, const LinkAddresses& addresses, Seconds now);

    NameLinkRules rules_;
    std::map<std::string, Service> services_;  // by the names of their links
    coord::Deadlines<Seconds> due_;            // when each link must be written again
    std::size_t left_out_ = 0;
    std::minstd_rand random_;
};

}  // namespace agent::nss
