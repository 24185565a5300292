#pragma once
// Finds out why instances and hosts are ill, while this agent is the master, and tells all agents.
//
// Fed by:  IllList; the reports of all witnesses; the list of absent hosts.
// Read by: every agent, through BulletinStore.
// Thread:  agent.
// Holds:   findings are reviewed only after news, or while a case waits. A master whose own check
//          fails, whose disk is full, or that reaches no port that others reach, hands over, but not
//          twice in ten minutes.

#include "agent/cluster/bulletins/bulletin_store.hpp"
#include "agent/status/diagnosis/findings.hpp"
#include "coord/client/client.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::diagnosis {

struct InvestigationOptions {
    std::string node;
    std::function<std::int64_t()> clock_ms;  // milliseconds since 1970
    std::function<bool()> has_full_disk;     // this host
    std::function<void()> step_down;         // another agent becomes the master
};

class Investigation {
public:
    Investigation(coord::Client& client,
                  const IllList& ill,
                  bulletins::BulletinStore& bulletins,
                  InvestigationOptions options);
    ~Investigation();
    Investigation(const Investigation&) = delete;
    Investigation& operator=(const Investigation&) = delete;

    // A duty of the master.
    void begin();
    void end();
    // `ill` must have had the same publication before.
    void publish(const catalog::Publication& publication);
    void publish(const bulletins::Bulletins& bulletins);
    void stop() { end(); }
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace agent::diagnosis
