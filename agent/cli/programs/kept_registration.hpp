#pragma once
// Keeps a service registered while a command runs its program.
//
// Fed by:  run and elect.
// Thread:  main's.
// Holds:   the service is critical until the program runs. If this process is killed, its check fails
//          within 10 seconds. If the program fails soon after a key has changed, the service stays
//          registered, with a critical check that names the key.
// Fails:   begin() returns a refusal if the id belongs to a service that no command keeps.

#include "agent/base/model/service.hpp"
#include "agent/cli/programs/kept_entry.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace agent::cli {

class KeptRegistration final : public KeptEntry {
public:
    // `command` is for messages: "run".
    KeptRegistration(boost::asio::io_context& io,
                     const Console& console,
                     const std::string& command,
                     const std::string& http_addr,
                     ServiceDefinition service);

    void started() override;
    void keys_changed(const std::vector<std::string>& keys) override;
    // After an error, the service is missed if this was its last instance.
    void exited(int code) override { code_ = code; }
    // An agent that was away at the end comes back with the service as it was. Returns when the agent has
    // deregistered it, or when its check can no longer pass.
    coord::Task<void> finish() override;

private:
    using Clock = std::chrono::steady_clock;

    coord::Task<Failure> find_other() override;
    coord::Task<Failure> create() override;
    coord::Task<Failure> renew() override;
    coord::Task<void> remove() override;
    coord::Task<bool> leave_failed(std::string why);

    ServiceDefinition service_;
    std::string warning_;       // of the agent, about the last registration
    int code_ = 0;              // of the program
    std::string changed_keys_;  // "the key app/color"
    Clock::time_point blames_keys_until_;
    bool is_there_ = false;           // the agent may have the service
    Clock::time_point passes_until_;  // without another renewal
};

}  // namespace agent::cli
