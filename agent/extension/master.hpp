#pragma once
// One agent of the cluster is the master. It has duties that only one agent may have, such as
// ending expired sessions.
//
// Fed by:  the core, which holds the election.
// Read by: the duties, in the order in which they were given: begin() with the master's number,
//          which is higher than that of every earlier master; end() in reverse.
// Thread:  agent.
// Holds:   a duty ends before another agent can be the master. Its writes carry the master's
//          number or check a znode's version, so they are safe even after this machine was paused.

#include "agent/consul/session.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/election.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace agent::extension {

class Master {
public:
    static constexpr bool has_no_problems = true;

    Master(coord::Client& client, std::string node) : client_(client), node_(std::move(node)) {}

    // Each duty has void begin(coord::Zxid fence) or void begin(), and void end(), which may be
    // called twice. They start and stop its coord::Loop, if it has one. Call this before start().
    template <class... Parts>
    void add(Parts&... parts) {
        (duties_.push_back(duty_of(parts)), ...);
    }

    void start() {
        election_.emplace(
            client_,
            coord::LockRequest{std::string(consul::master_path), coord::LockKind::exclusive, node_},
            coord::ElectionCallbacks{.elected = [this](auto fence) { begin(fence); },
                                     .deposed = [this] { end(); }});
    }
    void stop() {
        election_.reset();
        end();
    }
    [[nodiscard]] bool is_elected() const { return is_elected_; }
    // For a master that is ill itself: another agent takes over, if there is one.
    void step_down() {
        if (election_) election_->resign();
    }

private:
    struct Duty {
        std::function<void(coord::Zxid)> begin;
        std::function<void()> end;
    };

    template <class Part>
    static Duty duty_of(Part& part) {
        const auto begin = [&part](coord::Zxid fence) {
            if constexpr (requires { part.begin(fence); })
                part.begin(fence);
            else
                part.begin();
        };
        return {begin, [&part] { part.end(); }};
    }
    void begin(coord::Zxid fence) {
        is_elected_ = true;
        for (const auto& duty : duties_) duty.begin(fence);
    }
    void end() {
        is_elected_ = false;
        std::for_each(duties_.rbegin(), duties_.rend(), [](const auto& duty) { duty.end(); });
    }

    coord::Client& client_;
    std::string node_;
    std::vector<Duty> duties_;
    bool is_elected_ = false;
    std::optional<coord::Election> election_;
};

}  // namespace agent::extension
