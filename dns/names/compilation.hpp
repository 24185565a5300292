#pragma once
// State shared by all parts of the compiler: the writer, the options and the counters.
//
// Fed by:  Server, with the configuration.
// Read by: AnswerCompiler and its parts; Server (the counters).
// Thread:  the writer: agent. All else: any, because the threads that answer compile, too.

#include "coord/base/metrics.hpp"
#include "dns/names/answer_table.hpp"
#include "dns/names/grammar.hpp"
#include "dns/names/name_writer.hpp"
#include "dns/names/selection.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace dns {

struct CompilerOptions {
    std::chrono::seconds ttl{1};
    // By service: a name, "prefix*" (the longest match wins) or "*". A service's own setting takes
    // precedence.
    std::map<std::string, std::chrono::seconds> service_ttl = {};
    agent::verdict::Question selection = {};
    std::string node;                // this agent's node: the target of ns.<domain>
    std::string address;             // of ns.<domain> until the catalog has the node
    std::size_t records_max = 1000;  // per answer; BIND as a resolver accepts 100
    std::size_t tags_max = 256;      // per service
    std::size_t ports_max = 64;      // named ports per service
    std::size_t tag_sets_max = 256;  // names with several tags per service
    // Services that can be browsed: a name, "prefix*" or "*". Empty: none.
    std::vector<std::string> browse = {};
    // Keys of the names in the configuration, which take precedence over dynamic names.
    std::set<Labels> static_names = {};
    bool awaits_dynamic_names = false;  // the table stays unsynced until they are known
    // The value for AnswerCompiler::exact_at() if there are dynamic names besides the catalog. If
    // empty, each publication has its own value.
    std::function<std::optional<agent::CatalogIndex>()> exact_at = {};
    ZoneDraft* draft = nullptr;  // for zone transfers; null: there are none
    bool defers_draft = false;   // Services reach the draft only by AnswerCompiler::draft().
    bool forwards = false;       // the agent has a forwarder
};

// A counter to which several threads add.
class SharedCounter {
public:
    SharedCounter(coord::MetricSet& set, std::string name, std::string help) {
        set.add({coord::MetricKind::counter, std::move(name), std::move(help)},
                [this] { return static_cast<double>(value()); });
    }

    void add(std::uint64_t n = 1) {
        if (n > 0) count_.fetch_add(n, std::memory_order_relaxed);
    }
    [[nodiscard]] std::uint64_t value() const { return count_.load(std::memory_order_relaxed); }

private:
    std::atomic<std::uint64_t> count_{0};
};

struct CompilerCounters {
    coord::MetricSet metrics;
    coord::Counter rebuilt{
        metrics, "roster_dns_rebuilt_total", "Services and nodes whose answers were recompiled."};
    SharedCounter unpublishable{metrics,
                                "roster_dns_unpublishable_total",
                                "Names and addresses left out because DNS cannot represent them."};
    SharedCounter records_left_out{metrics,
                                   "roster_dns_records_left_out_total",
                                   "Records left out because an answer would exceed its limit."};
    SharedCounter tags_left_out{metrics,
                                "roster_dns_tags_left_out_total",
                                "Tags and sets of tags left out because a service has too many."};
    SharedCounter ports_left_out{metrics,
                                 "roster_dns_ports_left_out_total",
                                 "Named ports left out because a service has too many."};
    SharedCounter instances_read{
        metrics, "roster_dns_instances_read_total", "Instances that were read to compile answers."};
    coord::Counter settings_ignored{
        metrics,
        "roster_dns_settings_ignored_total",
        "DNS settings ignored because the metadata of an instance is not valid."};
};

struct Compilation {
    NameWriter table;
    const Grammar& grammar;
    CompilerOptions options;
    CompilerCounters counters = {};
};

}  // namespace dns
