#pragma once
// Decides which keys may change which names, and for how long.
//
// Fed by:  the configuration ([[dns.update]]).
// Read by: Updater, UpdateTransaction.
// Thread:  any; immutable.
// Holds:   a key without a rule cannot change anything.
// Fails:   the constructor throws std::runtime_error with one line if a rule names an unknown key.

#include "agent/base/config/settings/dns.hpp"
#include "dns/wire/ip_address.hpp"
#include "dns/wire/name.hpp"
#include "dns/wire/tsig.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace dns {

struct UpdateRule {
    Labels key;                      // lower-case, complete
    std::vector<std::string> names;  // below the domain, lower-case: "web.service", "*.office", "*"
    std::vector<IpPrefix> reverse;   // addresses whose reverse names the rule covers
    std::chrono::seconds lease{0};   // 0: records stay until they are removed
    bool may_remove_registered = false;  // Allows removing instances that belong to no agent.
};

class UpdatePolicy {
public:
    UpdatePolicy(const std::vector<agent::config::DnsUpdateConfig>& rules, const TsigKeyring& keys);

    // Returns the key's first rule for this name, given as text below the domain. Null: none.
    [[nodiscard]] const UpdateRule* find(const TsigKey& key, const std::string& name) const;
    // The same for the reverse name of this address.
    [[nodiscard]] const UpdateRule* find(const TsigKey& key, const IpAddress& address) const;
    [[nodiscard]] bool empty() const { return rules_.empty(); }

private:
    template <class Covers>
    [[nodiscard]] const UpdateRule* find_rule(const TsigKey& key, Covers covers) const;

    std::vector<UpdateRule> rules_;
};

}  // namespace dns
