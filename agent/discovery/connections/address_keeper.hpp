#pragma once
// A duty of the master: gives each service the number of its virtual address.
//
// Fed by:  the catalog, whose nodes say whether they have `virtual = true`, and with which range;
//          AddressStore, with the services and records that have changed.
// Read by: every AddressStore, through /roster/virtual.
// Thread:  agent.
// Holds:   it reads and writes nothing while no host wants addresses. The largest range counts, so
//          that one host with a small range harms only itself. Each transaction replaces the
//          counter in the version read, and never that of a newer master.
// Fails:   a write is retried. A full range, a refused write and a service without IPv4 are problems.

#include "agent/base/model/problem.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/connections/address_store.hpp"
#include "coord/client/client.hpp"

#include <cstdint>
#include <functional>
#include <memory>

namespace agent::connections {

inline constexpr const char* virtual_needs_ipv4 = "virtual_needs_ipv4";  // a problem

class AddressKeeper {
public:
    // `clock_ms`: the cluster's time.
    AddressKeeper(coord::Client& client,
                  AddressStore& store,
                  std::function<std::int64_t()> clock_ms);
    ~AddressKeeper();
    AddressKeeper(const AddressKeeper&) = delete;
    AddressKeeper& operator=(const AddressKeeper&) = delete;

    void publish(const catalog::Publication& publication);
    [[nodiscard]] Problems problems() const;
    void begin(coord::Zxid fence);
    void end();

private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace agent::connections
