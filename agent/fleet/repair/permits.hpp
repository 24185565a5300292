#pragma once
// The budgets of the cluster: one instance of a service at a time, and a share of all hosts.
//
// Fed by:  Repairer; the ephemeral znodes /roster/repairs/<node> of all hosts that repair.
// Thread:  the Client's.
// Holds:   a host reads all claims, and writes its own only if no other has been added since: so the
//          permits of living sessions never exceed the budgets. It needs the core, but no master.
// Fails:   take() returns the client's errors, and throttled_op while another request is on its way.
//          Other changes of the znode are retried.

#include "agent/base/model/fields.hpp"
#include "coord/client/client.hpp"

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::repair {

inline constexpr std::string_view repairs_root = "/roster/repairs";
inline constexpr std::size_t claimed_max = 100;  // names in each list of a claim

// The names of services, in lower case. An empty one stands for the host itself.
struct Claim {
    std::vector<std::string> repairing = {};
    std::vector<std::string> unmended = {};  // an attempt has not helped

    bool operator==(const Claim&) const = default;
};
constexpr auto fields_of(const Claim*) {
    return std::tuple{Field{&Claim::repairing, {.znode = "repairing"}},
                      Field{&Claim::unmended, {.znode = "unmended"}}};
}
std::optional<Claim> decode_claim(std::string_view znode);

struct PermitRequest {
    std::string service;
    std::size_t hosts_max = 1;
    bool may_harm = false;  // it waits while the repair of another instance has not helped
};

// Returns why `node` must wait; empty: it has its permit. `claims` are by node.
std::string find_obstacle(const std::map<std::string, Claim>& claims,
                          const std::string& node,
                          const PermitRequest& request);

class Permits {
public:
    Permits(coord::Client& client, std::string node);
    ~Permits();
    Permits(const Permits&) = delete;
    Permits& operator=(const Permits&) = delete;

    // Returns why it must wait; empty: it has its permit until release().
    coord::Task<coord::Result<std::string>> take(PermitRequest request);
    // Takes a permit without asking, for a host that is cut off. Others see it once that ends.
    void seize(const std::string& service);
    void release(const std::string& service);
    void set_unmended(std::vector<std::string> services);
    // Call it whenever the client has connected.
    void refresh();

    [[nodiscard]] const Claim& own() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::repair
