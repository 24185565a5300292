#include "coord/base/reporter.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace coord {
namespace {

// A plain pointer, because destructors may still log after those of the thread's variables have run.
thread_local const std::shared_ptr<Reporter>* reporter_of_thread = nullptr;

}  // namespace

bool Reporter::put(const void* owner, const RaisedFault& fault, Time until) {
    const std::scoped_lock lock(mutex_);
    const auto before = std::exchange(raised_[owner], {fault, until});
    return before.fault.text != fault.text || std::chrono::steady_clock::now() >= before.until;
}

bool Reporter::remove(const void* owner) {
    const std::scoped_lock lock(mutex_);
    return raised_.erase(owner) > 0;
}

std::vector<RaisedFault> Reporter::list_faults() const {
    const auto now = std::chrono::steady_clock::now();
    const std::scoped_lock lock(mutex_);
    std::vector<RaisedFault> all;
    std::map<std::string_view, std::pair<const RaisedFault*, std::size_t>> of_tree;
    for (const auto& [owner, entry] : raised_) {
        if (now >= entry.until) continue;
        if (entry.fault.scope == FaultScope::host) {
            all.push_back(entry.fault);
            continue;
        }
        auto& [first, count] = of_tree[entry.fault.name];
        if (count++ == 0 || entry.fault.text < first->text) first = &entry.fault;
    }
    std::ranges::sort(all, {}, [](const auto& fault) { return std::tie(fault.name, fault.text); });
    for (const auto& [name, kind] : of_tree)
        all.emplace_back(*kind.first).text += kind.second > 1 ? "; its log has more" : "";
    return all;
}

std::shared_ptr<Reporter> current_reporter() {
    // It is never destroyed: a detached thread may log while the process exits.
    static const auto* const of_process = new std::shared_ptr(std::make_shared<Reporter>(""));
    return reporter_of_thread != nullptr ? *reporter_of_thread : *of_process;
}

ReporterScope::ReporterScope(std::shared_ptr<Reporter> reporter)
    : reporter_(std::move(reporter)), before_(std::exchange(reporter_of_thread, &reporter_)) {}

ReporterScope::~ReporterScope() { reporter_of_thread = before_; }

}  // namespace coord
