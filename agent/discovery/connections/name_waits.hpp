#pragma once
// Lets a query for a virtual name wait until the name exists: after a start, for a new service,
// and for one that this host does not follow yet.
//
// Fed by:  dns, with the services whose names it lacks; Redirector's publications, after dns.
// Thread:  agent.
// Holds:   a wait ends within two seconds. dns limits how many there are.

#include "agent/discovery/connections/virtual_names.hpp"
#include "coord/base/awaited.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace agent::connections {

class NameWaits {
public:
    static constexpr bool has_no_problems = true;

    // `is_coming`: see AddressStore::ask().
    NameWaits(boost::asio::io_context& io,
              std::function<coord::Task<std::optional<bool>>(std::string service)> is_coming);

    void publish(const VirtualNames& names);
    // Returns true when the name has been published or will not be; false if that is still unknown.
    coord::Task<bool> know(std::string service);

private:
    using Wait = std::shared_ptr<coord::Awaited<bool>>;

    void decide_soon(const std::string& service, const Wait& wait);

    boost::asio::io_context& io_;
    std::function<coord::Task<std::optional<bool>>(std::string)> is_coming_;
    std::map<std::string, Wait> waits_;
    bool has_names_ = false;  // the first publication has come
};

}  // namespace agent::connections
