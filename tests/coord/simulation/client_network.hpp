#pragma once
// The connections between simulated clients and servers.
//
// Fed by:  SimulatedClient and SimulatedServer, the two ends.
// Holds:   like TCP, it delivers frames in order and without gaps, and a close after them. A
//          connection can become silent: then nothing arrives any more, and neither end is
//          notified.

#include "tests/support/simulated_cluster.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace coord {

struct ClientLink {
    struct ClientEnd {
        std::function<void(const std::string& bytes)> received;
        std::function<void()> closed;
    };

    std::uint64_t number = 0;
    SimulatedCluster::Seat& server;
    ClientEnd client;
    SimulatedTime up{};  // arrival of the last frame sent
    SimulatedTime down{};
    bool is_silent = false;
    bool has_client = true;  // its end is open
    bool has_server = true;
    SimulatedTime unread_until{};  // a fan-out thread finds the socket full
};
using ClientLinkPtr = std::shared_ptr<ClientLink>;

class ClientNetwork {
public:
    explicit ClientNetwork(SimulatedWorld& world) : world_(world) {}

    // For the client's end.
    ClientLinkPtr connect(SimulatedCluster::Seat& to, ClientLink::ClientEnd client);
    void send(const ClientLinkPtr& link, std::string frame);
    void close(const ClientLinkPtr& link);

    // For the server's end.
    void answer(const ClientLinkPtr& link, std::string bytes);
    void end(const ClientLinkPtr& link);
    void crash(const ClientLinkPtr& link);  // the process has ended

private:
    template <class Job>
    void upwards(const ClientLinkPtr& link, Job job);
    template <class Job>
    void downwards(const ClientLinkPtr& link, Job job);

    SimulatedWorld& world_;
    std::uint64_t links_ = 0;
};

}  // namespace coord
