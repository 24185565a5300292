#pragma once
// The answers for <service>.virtual, and the clients that get them.
//
// Fed by:  Server, with the names that the kernel redirects, and the host's interfaces.
// Read by: Responder.
// Thread:  the agent thread writes. Any thread can read inside a ReadSection.
// Holds:   these names have a table of their own, so they are in no transfer, and no update sees
//          them. A name of the configuration or of DNS UPDATE wins, and so does *.virtual.

#include "agent/base/net/interfaces.hpp"
#include "agent/discovery/connections/virtual_names.hpp"
#include "coord/base/latest.hpp"
#include "dns/names/answer_table.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace dns {

class VirtualAnswers {
public:
    // `zone` has all other names.
    explicit VirtualAnswers(const AnswerTable& zone) : zone_(zone) {}

    void apply(const agent::connections::VirtualNames& names);
    // `now`: as Client::now.
    void set_interfaces(const agent::net::OwnAddresses& addresses, std::uint32_t now);

    // Whether the key is [<tag>.]<service>.virtual, and no other name wins.
    [[nodiscard]] bool claims(Octets key) const;
    // Null if the service has no address.
    [[nodiscard]] const Answers* find(Octets key) const { return table_.find(Space::forward, key); }
    // Returns the address that this host's programs get for the service, in any case.
    [[nodiscard]] std::optional<agent::net::Ipv4> address_of(std::string_view service) const;

    // Whether the address is one of this host, or on a bridge of Docker, Podman, LXC or CNI.
    [[nodiscard]] bool is_here(const IpAddress& client) const;
    // Whether the interfaces were set in the last seconds. Bridges come and go with containers.
    [[nodiscard]] bool knows_interfaces(std::uint32_t now) const;

private:
    struct Networks {
        std::vector<IpPrefix> prefixes;
        std::uint32_t read_at = 0;
    };

    const AnswerTable& zone_;
    AnswerTable table_;
    coord::Latest<Networks> networks_{Networks{}};
};

}  // namespace dns
