#pragma once
// Thousands of agents on one thread that follow /services, with as little work as the protocol
// allows. They send what a TreeCache sends, and keep nothing.
//
// Thread:  one, which calls poll().
// Fails:   throws std::runtime_error when a server refuses a request or closes a connection.

#include "coord/proto/feed.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace bench {

inline constexpr std::string_view services_root = "/services";
inline constexpr std::size_t instances_per_service = 10;

std::string service_name(std::size_t service);
std::string service_path(std::size_t service);
std::string instance_path(std::size_t service, std::size_t instance);

class SimulatedFollowers {
public:
    struct Plan {
        std::vector<std::size_t> services;  // empty: everything
        bool has_feeds = true;              // false: watch events, and a read for each
        bool reads_at_start = false;        // the names, and the instances of its services
    };
    struct Figures {
        std::size_t ready = 0;  // agents that follow, and have read
        std::uint64_t bytes = 0;
        std::uint64_t frames = 0;  // with changes
        std::uint64_t gaps = 0;
    };
    // Called for each agent that has got a changed value.
    using Told = std::function<void(std::string_view value)>;

    SimulatedFollowers(std::uint16_t port, Told told);
    // Resets all connections.
    ~SimulatedFollowers();
    SimulatedFollowers(const SimulatedFollowers&) = delete;
    SimulatedFollowers& operator=(const SimulatedFollowers&) = delete;

    void start(Plan plan);
    // Handles what has arrived, and pings as an agent with a session timeout of 10 s does.
    void poll();

    [[nodiscard]] std::size_t size() const { return agents_.size(); }
    [[nodiscard]] const Figures& figures() const { return figures_; }

private:
    enum class Stage : std::uint8_t { greeting, subscribing, names, services, instances, ready };
    struct Agent {
        int socket = -1;
        Plan plan;
        Stage stage = Stage::greeting;
        std::size_t awaited = 1;  // responses in this stage
        std::size_t skipped = 0;  // the rest of a response that is only counted
        std::string in = {};      // an incomplete frame
        std::string out = {};
    };

    void receive(Agent& agent);
    std::string_view take_frames(Agent& agent, std::string_view bytes);
    void take_frame(Agent& agent, std::string_view frame);
    void take_changes(coord::Decoder& in);
    void take_values(coord::Decoder& in);
    static void advance(Agent& agent);
    static void subscribe(Agent& agent);
    static void read(Agent& agent, coord::OpCode op, const std::vector<std::string>& paths);
    static void send(Agent& agent);
    void ping_due();

    const std::uint16_t port_;
    const Told told_;
    const int epoll_;
    std::vector<Agent> agents_;
    std::vector<char> buffer_ = std::vector<char>(std::size_t{1} << 20U);
    std::vector<std::string> dirty_;  // of the agent whose input is being handled
    std::chrono::steady_clock::time_point pinged_at_ = std::chrono::steady_clock::now();
    std::size_t pinged_ = 0;
    Figures figures_;
};

}  // namespace bench
