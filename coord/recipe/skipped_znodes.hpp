#pragma once
// Counts znodes that cannot be used, and raises a fault for each of them.
//
// Fed by:  Mirror, CatalogTree, Drains.
// Thread:  the owner's; the metric may be read from any thread.
// Holds:   memory is bounded, however many such znodes anybody writes and however long their paths.

#include "coord/base/fault.hpp"
#include "coord/base/metrics.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace coord {

class SkippedZnodes {
public:
    // `name` and `help` are those of the metric.
    SkippedZnodes(const char* log, MetricSet& metrics, std::string name, std::string help)
        : log_(log), count_(metrics, std::move(name), std::move(help)) {}

    void add(std::string_view path, std::string_view why) {
        count_.add();
        if (path.size() > path_bytes_max || named_.size() >= named_max) return;
        const auto [named, is_new] = named_.try_emplace(
            std::string(path), log_, "znode_skipped", Severity::notice, FaultScope::tree);
        if (is_new)
            named->second.raise("znode skipped path=" + named->first + " why=\"" +
                                std::string(why) + "\"");
    }
    // Call it when the znode has been removed or is valid again.
    void forget(std::string_view path) {
        const auto named = named_.find(path);
        if (named != named_.end()) named_.erase(named);
    }

private:
    static constexpr std::size_t named_max = 1000;
    static constexpr std::size_t path_bytes_max = 4096;

    const char* log_;
    std::map<std::string, Fault, std::less<>> named_;
    Counter count_;
};

}  // namespace coord
