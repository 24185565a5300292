#pragma once
// Entries of the tree on which the agent has crashed or hung. All agents read every entry, so one
// would otherwise end them all, again at each start.
//
// Fed by:  every TreeCache, with each entry; a signal handler, at a crash.
// Read by: the TreeCaches, for the verdict; `roster status` and `roster quarantine`.
// Thread:  agent. note_crash() reads on the thread that crashed.
// Holds:   a crash counts against the entry that is being parsed, or else against the newest of the
//          last two seconds. The next start runs without these suspects, and then tries one after the
//          other. So a crash that no entry has caused leaves none out. Keys are never withheld: nothing
//          parses their values.
// Fails:   problems(). Without its file, crashes are not counted.

#include "agent/base/model/problem.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/loop.hpp"
#include "coord/client/entry_screen.hpp"

#include <boost/asio/io_context.hpp>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::checks {

class EntryQuarantine : public coord::EntryScreen {
public:
    using Clock = std::chrono::steady_clock;
    static constexpr int crashes_max = 3;

    EntryQuarantine(boost::asio::io_context& io,
                    std::filesystem::path file,
                    std::function<Clock::time_point()> now = Clock::now);
    ~EntryQuarantine() override;
    EntryQuarantine(const EntryQuarantine&) = delete;
    EntryQuarantine& operator=(const EntryQuarantine&) = delete;

    // Counts a crash in the newest quarantine of the process. It is async-signal-safe.
    static void note_crash();

    Verdict
    begin_entry(const std::string& path, std::string_view data, const coord::Stat& stat) override;
    void end_entry() override { is_parsing_ = false; }
    void begin_step() override { step_began_ = now_(); }
    void end_step() override { step_began_.reset(); }
    void removed(std::string_view path) override;
    void on_release(std::weak_ptr<const Release> release) override;

    // Ends the trials that have passed, and begins the next. It calls itself while there are any.
    void try_next();
    void stop() { trying_.stop(); }

    struct LeftOut {
        std::string path;
        std::string writer;  // "the agent of host2"
        int crashes = 0;
    };
    [[nodiscard]] std::vector<LeftOut> list() const;
    enum class Restored : std::uint8_t { yes, unknown, not_saved };
    // Lets the entry be read again.
    Restored restore(const std::string& path);
    [[nodiscard]] Problems problems() const;

private:
    struct Suspect {
        enum class State : std::uint8_t { unseen, left_out, waiting, released, on_trial };

        int crashes = 0;
        std::size_t digest = 0;  // of its content at the last crash
        State state = State::unseen;
        Clock::time_point since = {};  // its trial began
        std::string writer = {};
    };
    // A line of the file, ready for the signal handler.
    struct Reading {
        std::array<char, 4096> line{};
        std::size_t bytes = 0;
        coord::Zxid rank{};
        Clock::time_point at = {};

        void fill(std::string_view path, std::size_t digest);
    };

    Verdict judge(Suspect& suspect, std::size_t digest);
    void remember(coord::Zxid rank);
    void end_trials();
    void release(const std::string& path);
    void load();
    bool save();

    const std::filesystem::path file_;
    const std::function<Clock::time_point()> now_;
    const Clock::time_point started_;
    std::map<std::string, Suspect, std::less<>> suspects_;  // by path
    std::vector<std::weak_ptr<const Release>> releases_;
    Clock::time_point last_trial_;
    bool was_last_alone_ = false;  // that trial must not overlap with another

    Reading parsed_;
    std::array<Reading, 16> recent_;
    bool is_parsing_ = false;
    std::optional<Clock::time_point> step_began_;
    bool is_saved_ = true;
    coord::Fault unsaved_{"agent", "quarantine_not_saved", coord::Severity::problem};
    coord::Loop trying_;
};

}  // namespace agent::checks
