#pragma once
// The ill instances and hosts of the cluster, and the ports that lost hosts offered.
//
// Fed by:  the catalog's publications.
// Read by: Witness and Investigation, which look into each.
// Thread:  agent.
// Holds:   an instance is ill if a check of its own fails, unless it is out of service. One whose
//          check has not run yet is starting. A host is ill if a check of its own fails, or if its
//          disk is full or a repair has failed. The list has ill_max entries at most; further
//          patients wait for room. Below that, all agents have the same list of the same catalog.
//          Of one service, it has the first in order, so agents also agree in a large outage.

#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/status/diagnosis/diagnosis.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace agent::diagnosis {

// Empty `service` and `id`: the host itself.
struct Patient {
    std::string service = {};
    std::string id = {};
    std::string host = {};

    auto operator<=>(const Patient&) const = default;
};

struct Illness {
    net::HostPort at = {};  // port 0: none is registered
    Complaint check = {};
    std::int64_t since_ms = 0;

    bool operator==(const Illness&) const = default;
};

class IllList {
public:
    static constexpr std::size_t ill_max = 200;
    static constexpr std::size_t waiting_max = 100'000;
    static constexpr std::size_t ports_max = 3;  // that are remembered of each host

    // It needs every publication, also that of a saved catalog.
    void publish(const catalog::Publication& publication);

    // Grows when the result of another function may have changed.
    [[nodiscard]] std::uint64_t revision() const { return revision_; }
    [[nodiscard]] const std::map<Patient, Illness>& all() const { return ill_; }
    // Where services of this host were registered when it was lost.
    [[nodiscard]] std::vector<net::HostPort> ports_of_lost(std::string_view host) const;
    // The hosts with an agent, in order.
    [[nodiscard]] const std::set<std::string, std::less<>>& hosts() const { return hosts_; }
    // Of those, the ones that know all patients, and so can be witnesses for others.
    [[nodiscard]] const std::set<std::string, std::less<>>& witnesses() const { return witnesses_; }

private:
    void look_at(const catalog::Change<catalog::ServiceView>& service);
    void put(Patient patient, std::optional<Illness> illness);
    void list_first_of(const std::string& service);
    void remember(const catalog::InstanceView& instance);

    std::map<Patient, Illness> ill_;
    std::map<Patient, Illness> waiting_;
    std::uint64_t revision_ = 0;
    std::set<std::string, std::less<>> hosts_;
    std::set<std::string, std::less<>> witnesses_;
    std::map<std::string, std::vector<net::HostPort>, std::less<>> gone_;  // by host
};

inline constexpr std::size_t witnesses_max = 2;
// The agents that try the patient's port, chosen by its name, so that all agents agree.
std::vector<std::string> choose_witnesses(const Patient& patient,
                                          const std::set<std::string, std::less<>>& hosts);

}  // namespace agent::diagnosis
