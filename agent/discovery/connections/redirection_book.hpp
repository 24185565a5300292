#pragma once
// Decides what to write to the kernel's map next, and which names the kernel redirects.
//
// Fed by:  Redirector, with publications and with the hook's reports.
// Thread:  any one; no I/O.
// Holds:   only services that have changed are written. The saved catalog replaces nothing in
//          the map, because an earlier run knew more; what changes afterwards does. If the core stays
//          away, the map follows the saved catalog like DNS, but no address loses all its targets.

#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/connections/hook_report.hpp"
#include "agent/discovery/connections/targets.hpp"
#include "agent/discovery/connections/virtual_names.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::connections {

// The addresses may come from the core later than the catalog. So leftovers stay for this long.
inline constexpr std::chrono::seconds leftovers_stay{5};

class RedirectionBook {
public:
    using TimePoint = std::chrono::steady_clock::time_point;

    struct Batch {
        Writing how = Writing::changes;
        std::vector<Redirection> redirections = {};
        std::map<std::string, std::optional<net::Ipv4>> names = {};  // once it is written
        bool is_complete = false;                                    // no name is missing then
        UnwantedPeers untagged = {};                                 // see TagHolders
    };

    explicit RedirectionBook(TargetRules rules) : rules_(std::move(rules)) {}

    void take(const catalog::Publication& publication, TimePoint now);
    void take(const VirtualAddresses& addresses);
    void take(const Unreachable& unreachable);
    // The next batch has the name even if nothing has changed. See Redirection::silent.
    void write_again(const std::string& name, std::optional<net::Ipv4> silent);

    [[nodiscard]] bool has_changes() const { return map_ != 0 && !changed_.empty(); }
    // Empty until the hook has reported a map. Call settle() before the next one.
    Batch make_batch(TimePoint now);
    // `map`: see HookReport; none: the hook has not replied. Returns what is to be published.
    std::optional<VirtualNames> settle(const Batch& batch, std::optional<std::uint32_t> map);
    // Returns the destinations of all names of the service. Without a name, only unreachable ones.
    // Returns nothing if the names times the instances exceed destinations_max.
    [[nodiscard]] std::optional<std::vector<Destination>>
    explain(const catalog::ServiceView& service) const;

private:
    struct Entry {
        net::Ipv4 address = 0;
        std::optional<Redirection> written = {};
        TagHolders holders = {};
        std::set<net::Ipv4> silent = {};
    };

    [[nodiscard]] std::vector<std::string> find_names(const std::string& service) const;
    void change_all();
    void follow_saved_catalog();
    void note_change(const std::string& service);

    TargetRules rules_;
    catalog::ByAnyCase<std::shared_ptr<const catalog::ServiceView>> services_;
    std::map<std::string, Entry> entries_;                // by name, in lower case
    std::set<std::pair<std::string, std::string>> tags_;  // of these names: service, tag
    std::set<std::string> changed_;
    std::set<net::Ipv4> freed_;
    std::map<std::string, net::Ipv4> names_;  // as published
    std::optional<TimePoint> current_since_;  // the catalog
    std::uint32_t map_ = 0;
    bool has_addresses_ = false;
    std::optional<TimePoint> gives_up_core_at_;
    bool is_filled_ = false;  // the map has had all names
    bool has_leftovers_ = true;
    bool has_published_ = false;
};

}  // namespace agent::connections
