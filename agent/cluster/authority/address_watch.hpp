#pragma once
// Notices that this host has lost the address that it publishes, or has a better one.
//
// Fed by:  the kernel's list of addresses, every two seconds; HostMembership, with its choice.
// Read by: Agent, which restarts with the new address; checks/reach_watch.
// Thread:  agent.
// Holds:   the agent moves only after two looks with the same result. <data_dir>/address has the
//          last two addresses that this host has both published and had. An address that it has
//          never had is lost only if it is in one of its subnets: any other may be behind NAT.

#include "agent/base/model/problem.hpp"
#include "agent/base/net/interfaces.hpp"
#include "coord/base/loop.hpp"

#include <boost/asio/io_context.hpp>

#include <filesystem>
#include <functional>
#include <string>
#include <vector>

namespace agent::authority {

struct AddressWatchOptions {
    std::string address;  // as published
    std::filesystem::path file;
    std::function<net::OwnAddresses()> list_addresses;
    // Returns the address that this host should publish now. Empty: the address is configured.
    std::function<std::string(const std::string& former)> choose = {};
    std::function<void(const std::string& address)> move = {};
};

class AddressWatch {
public:
    AddressWatch(boost::asio::io_context& io, AddressWatchOptions options);

    void start();
    void stop() { loop_.stop(); }
    void look();

    // The address of the last process, if this one has replaced it because it was lost.
    [[nodiscard]] const std::string& moved_from() const { return moved_from_; }
    // The addresses that this host publishes or has published, and does not have.
    [[nodiscard]] const std::vector<std::string>& lost() const { return lost_; }
    [[nodiscard]] Problems problems() const;

private:
    void remember(const net::OwnAddresses& addresses);

    const AddressWatchOptions options_;
    std::string last_;  // as in the file
    std::string former_;
    std::string moved_from_;
    std::string chosen_;  // at the last look
    std::vector<std::string> lost_;
    int looks_without_address_ = 0;
    coord::Loop loop_;
};

}  // namespace agent::authority
