#pragma once
// An agent's lasting failures, and its name in the log. Each thread works for one reporter, so
// several agents in one process keep these apart.
//
// Fed by:  Fault.
// Read by: the agent, for its problems; the log.
// Thread:  any. Wrap the work of a new thread in with_reporter().
// Holds:   a thread outside any ReporterScope has the reporter of the process, which has no name.

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace coord {

enum class Severity : std::uint8_t {
    problem,  // `roster status` fails, and an alert follows
    soon,     // it will be a problem
    notice,   // it harms no client
};

enum class FaultScope : std::uint8_t {
    host,
    tree,  // It follows from the znodes, so every agent that reads them has it.
};

struct RaisedFault {
    std::string name;  // of its kind, the same in all releases: "backup_failing"
    Severity severity{};
    std::string text = {};
    FaultScope scope = FaultScope::host;
};

class Reporter {
public:
    using Time = std::chrono::steady_clock::time_point;

    explicit Reporter(std::string node) : node_(std::move(node)) {}

    // Each log line begins with it, unless it is empty.
    [[nodiscard]] const std::string& node() const { return node_; }

    // Replaces the fault of `owner`. Returns false if that had the same text, and was still listed.
    bool put(const void* owner, const RaisedFault& fault, Time until);
    bool remove(const void* owner);  // Returns whether there was one.
    // Faults of the tree may be many, so one of each name stands for all.
    [[nodiscard]] std::vector<RaisedFault> list_faults() const;

private:
    struct Entry {
        RaisedFault fault;
        Time until;
    };

    const std::string node_;
    mutable std::mutex mutex_;
    std::map<const void*, Entry> raised_;
};

std::shared_ptr<Reporter> current_reporter();

// While it exists, this thread works for the reporter.
class ReporterScope {
public:
    explicit ReporterScope(std::shared_ptr<Reporter> reporter);
    ~ReporterScope();
    ReporterScope(const ReporterScope&) = delete;
    ReporterScope& operator=(const ReporterScope&) = delete;

private:
    std::shared_ptr<Reporter> reporter_;
    const std::shared_ptr<Reporter>* before_;
};

// Returns a function that calls `work` with the present reporter, on whichever thread.
template <class Work>
auto with_reporter(Work work) {
    return [reporter = current_reporter(), call = std::move(work)]() mutable {
        const ReporterScope scope(reporter);
        call();
    };
}

}  // namespace coord
