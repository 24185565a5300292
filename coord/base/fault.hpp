#pragma once
// A lasting failure that is both logged and reported, with one call.
//
// Fed by:  code that has no other way to an operator than the log, or runs on a thread of its own.
// Read by: the Reporter of the thread that has constructed it.
// Thread:  any.
// Holds:   a fault is listed from raise() until clear(), its time or the end of the object.

#include "coord/base/reporter.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <string>

namespace coord {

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
    bool clear() { return reporter_->remove(this); }

private:
    const char* log_;
    const char* name_;
    Severity severity_;
    FaultScope scope_;
    std::shared_ptr<Reporter> reporter_ = current_reporter();
};

}  // namespace coord
