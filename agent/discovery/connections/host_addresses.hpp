#pragma once
// Decides which number each virtual name has on this host.
//
// Fed by:  AddressStore, with the master's numbers, its file, and the tags that programs ask for.
// Thread:  any one; no I/O.
// Holds:   a name keeps its number whatever the tree says later, because programs remember it. A name
//          whose number another one has here, and a name with a tag, get a spare one from the end of
//          the range. Only if there is none does a name that is not needed lose its number.

#include "agent/discovery/connections/virtual_address.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace agent::connections {

class HostAddresses {
public:
    using IsNeeded = std::function<bool(const std::string& name)>;

    HostAddresses(net::Ipv4Range range, IsNeeded is_needed)
        : range_(range), is_needed_(std::move(is_needed)) {}

    // `wanted`: 0 for any number. Returns whether the name has one now.
    bool add(const std::string& name, std::uint32_t wanted);
    // Returns what has changed since the last call.
    std::vector<AddressChange> take_changes();

    [[nodiscard]] bool contains(const std::string& name) const { return numbers_.contains(name); }
    [[nodiscard]] const std::map<std::string, std::uint32_t>& numbers() const { return numbers_; }

private:
    std::uint32_t take_spare(std::uint32_t wanted);

    net::Ipv4Range range_;
    IsNeeded is_needed_;
    std::map<std::string, std::uint32_t> numbers_;
    std::map<std::uint32_t, std::string> names_;
    std::map<std::string, std::uint32_t> before_;  // of the names that have changed; 0: none
};

}  // namespace agent::connections
