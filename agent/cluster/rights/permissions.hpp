#pragma once
// Finds the rules for a caller: the defaults for this host's users and units, and the additions of
// [[grant]].
//
// Fed by:  the configuration.
// Read by: http, once for each connection.
// Thread:  any; constant.
// Holds:   root and the agent's own user may do everything. Other processes of this host may read,
//          register services, write keys, and change what they own, unless a grant to "*" says
//          otherwise. Hosts of the cluster, with their certificates, may read and write keys, as
//          their agents may in the core. They must register services with their own agents, because
//          this one would run the checks. All other hosts have only the rights that are granted to
//          them. A check that an agent runs has no rights, because anyone may have registered it.
//          Neither has a caller that has closed its connection, because it may have been a check.

#include "agent/base/config/settings/access_control.hpp"
#include "agent/base/host/callers.hpp"
#include "agent/cluster/rights/rules.hpp"
#include "coord/base/fault.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace agent::rights {

class Permissions {
public:
    // Looks up the users. Ignores a grant to a user that does not exist, with a warning.
    Permissions(config::AccessControl access_control,
                const std::vector<config::Grant>& grants,
                std::uint32_t own_user,
                const config::RateLimits& rate_limits = {});

    // `caller`: the AccessorID of a token, or as from host::account_of().
    [[nodiscard]] std::optional<unsigned> find_rate_limit(const std::string& caller) const;
    [[nodiscard]] config::AccessControl access_control() const { return access_control_; }
    // If the caller's place is unknown, returns only the rights that it has in every place.
    [[nodiscard]] std::shared_ptr<const Rules> of(const host::Caller& caller) const;
    // The same without the grants for its user, unit, host or address.
    [[nodiscard]] std::shared_ptr<const Rules> defaults_of(const host::Caller& caller) const;
    // Whether another host gets the web page without TLS.
    [[nodiscard]] bool has_plain_page(const host::Caller& caller) const;

private:
    struct Granted {
        config::Grant whom;
        std::uint32_t user = 0;
        Rules rules;
    };
    void add_rate_limit(const std::string& name, unsigned limit);
    [[nodiscard]] static bool is_for(const Granted& grant, const host::Caller& caller);

    config::RateLimits rate_limits_;  // by caller
    config::AccessControl access_control_;
    std::uint32_t own_user_;
    std::shared_ptr<const Rules> everything_;
    std::shared_ptr<const Rules> others_;   // of this host
    std::shared_ptr<const Rules> members_;  // hosts of the cluster
    std::vector<Granted> granted_;
    // Copies share it.
    std::shared_ptr<coord::Fault> ignored_ =
        std::make_shared<coord::Fault>("agent.rights", "grant_ignored", coord::Severity::notice);
};

// A refusal that a grant would lift ends with such a line, in all releases.
inline constexpr const char* grant_line = "grant = [{ ";
// Returns the line of the configuration that grants a right to the caller: `grant = [{ user =
// "deploy", may = ["read"] }]`.
std::string grant_for(const host::Caller& caller, std::string_view right);

}  // namespace agent::rights
