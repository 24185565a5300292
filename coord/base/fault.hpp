#pragma once
// A lasting failure that is both logged and reported, with one call.
//
// Fed by:  code that has no other way to an operator than the log, or runs on a thread of its own.
// Read by: list_faults(), for the agent's problems.
// Thread:  any. Like the log, the list is one for the whole process.
// Holds:   a fault is listed from raise() until clear(), its time or the end of the object.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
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

class Fault {
public:
    Fault(const char* log, const char* name, Severity severity, FaultScope scope = FaultScope::host)
        : log_(log), name_(name), severity_(severity), scope_(scope) {}
    ~Fault() { clear(); }
    Fault(const Fault&) = delete;
    Fault& operator=(const Fault&) = delete;

    // Logs the text, unless it is raised already. Pass `lasts` if no success will call clear().
    void raise(const std::string& text, std::optional<std::chrono::seconds> lasts = std::nullopt);
    // Returns whether it was raised.
    bool clear();

private:
    const char* log_;
    const char* name_;
    Severity severity_;
    FaultScope scope_;
};

// Faults of the tree may be many, so one of each name stands for all.
std::vector<RaisedFault> list_faults();

}  // namespace coord
