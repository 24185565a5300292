#include "coord/base/fault.hpp"

#include "coord/base/log.hpp"

#include <map>
#include <mutex>
#include <string_view>
#include <utility>

namespace coord {
namespace {

struct FaultList {
    using Clock = std::chrono::steady_clock;
    struct Entry {
        RaisedFault fault;
        Clock::time_point until;
    };

    std::mutex mutex;
    std::map<const Fault*, Entry> raised;
};

FaultList& fault_list() {
    static FaultList list;
    return list;
}

}  // namespace

void Fault::raise(const std::string& text, std::optional<std::chrono::seconds> lasts) {
    auto& list = fault_list();
    const auto now = FaultList::Clock::now();
    const auto until = lasts ? now + *lasts : FaultList::Clock::time_point::max();
    std::unique_lock lock(list.mutex);
    const auto before = std::exchange(list.raised[this], {{name_, severity_, text, scope_}, until});
    lock.unlock();
    if (before.fault.text == text && now < before.until) return;
    const auto level = severity_ == Severity::notice ? spdlog::level::warn : spdlog::level::err;
    logger(log_).log(level, "{}", text);
}

bool Fault::clear() {
    auto& list = fault_list();
    const std::lock_guard lock(list.mutex);
    return list.raised.erase(this) > 0;
}

std::vector<RaisedFault> list_faults() {
    auto& list = fault_list();
    const auto now = FaultList::Clock::now();
    const std::lock_guard lock(list.mutex);
    std::vector<RaisedFault> all;
    std::map<std::string_view, std::pair<const RaisedFault*, std::size_t>> of_tree;
    for (const auto& [owner, entry] : list.raised) {
        if (now >= entry.until) continue;
        if (entry.fault.scope == FaultScope::host) {
            all.push_back(entry.fault);
            continue;
        }
        auto& [first, count] = of_tree[entry.fault.name];
        if (count++ == 0 || entry.fault.text < first->text) first = &entry.fault;
    }
    for (const auto& [name, kind] : of_tree)
        all.emplace_back(*kind.first).text += kind.second > 1 ? "; its log has more" : "";
    return all;
}

}  // namespace coord
