#pragma once
// Keeps an entry at the agent while a command runs its program: a key or a service.
//
// Fed by:  run and elect.
// Thread:  main's.
// Holds:   the program never waits long for the agent, and never ends because of it. If this process is
//          killed, the entry disappears within seconds, because nothing renews it.
// Fails:   begin() returns what the agent refuses. Other failures are printed once, and retried.

#include "agent/cli/api_client.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace agent::cli {

class KeptEntry {
public:
    using Failure = std::optional<ApiFailure>;

    virtual ~KeptEntry() = default;
    KeptEntry(const KeptEntry&) = delete;
    KeptEntry& operator=(const KeptEntry&) = delete;

    // Creates the entry before the program starts. May be called again after end().
    coord::Task<Failure> begin();
    // Call this once after begin(), when the program runs.
    virtual void started();
    // Call this when the program gets new values of these keys.
    virtual void keys_changed(const std::vector<std::string>& /*keys*/) {}
    // Call this before end() if the program has ended by itself.
    virtual void exited(int /*code*/) {}
    // Removes what begin() has created. Harmless after a refusal, and a second time.
    coord::Task<void> end();
    // Call this after end(). Waits for an agent that is away, if it would come back with the entry.
    virtual coord::Task<void> finish() { co_return; }

protected:
    struct Keeping {
        std::string command;  // "run", for messages
        std::string http_addr;
        std::string entry;  // "service web-80", for messages
        std::chrono::seconds renew_every;
    };
    KeptEntry(boost::asio::io_context& io, const Console& console, Keeping keeping);

    void say(const std::string& text) const;
    coord::Task<void> pause(std::chrono::milliseconds time);
    coord::Task<ApiResult> get(std::string path) const;
    coord::Task<ApiResult> put(std::string path, std::string body = {}) const;

private:
    // Returns a refusal if there is such an entry that no command keeps.
    virtual coord::Task<Failure> find_other() = 0;
    virtual coord::Task<Failure> create() = 0;
    // Fails with exit_not_found if the agent does not have the entry. It is then created again.
    virtual coord::Task<Failure> renew() = 0;
    virtual coord::Task<void> remove() = 0;

    coord::Task<void> keep();
    void warn(const Failure& failure);

    boost::asio::io_context& io_;
    const Console& console_;
    const Keeping keeping_;
    const ApiClient api_;
    boost::asio::steady_timer pause_;
    bool is_failing_ = false;
    bool is_ending_ = false;
};

// The failure in `result`, if there is one.
KeptEntry::Failure failure_in(const ApiResult& result);

}  // namespace agent::cli
