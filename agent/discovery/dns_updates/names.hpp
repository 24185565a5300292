#pragma once
// The names created by DNS UPDATE: one znode each, and all of them in memory on every agent.
//
// Fed by:  a Mirror of /roster/dns, where DynamicEntries writes.
// Read by: dns, through DynamicPublications; LeaseReaper.
// Thread:  agent. Names are immutable and may be read on any thread.
// Holds:   a name is published exactly when its znode changes.
// Fails:   malformed znodes, and those above the limit, are skipped and counted.

#include "agent/base/model/deadline.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/mirror.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::dns_updates {

struct DynamicRecord {
    std::uint16_t type = 0;
    std::uint32_t ttl = 0;
    std::string rdata;            // on the wire, uncompressed
    std::string key = {};         // the TSIG key that signed its update
    std::int64_t expires_ms = 0;  // since 1970: the end of its lease; 0: until it is removed
    Deadline deadline = {};

    bool operator==(const DynamicRecord&) const = default;
};

struct DynamicName {
    std::string name;  // lower-case, below the domain: "printer.office"; dots in labels are escaped
    std::vector<DynamicRecord> records;

    bool operator==(const DynamicName&) const = default;
};

// The znode's content: JSON, with rdata in hexadecimal.
std::string encode(const DynamicName& name);
Parsed<DynamicName> decode_dynamic_name(std::string_view json);  // without its `name`

inline constexpr std::string_view dynamic_root = "/roster/dns";
std::string dynamic_path(std::string_view name);

inline constexpr std::size_t dynamic_names_max = 100'000;

using DynamicPublication = coord::MirrorStep<DynamicName>;
using DynamicSubscriber = coord::Mirror<DynamicName>::Subscriber;

class DynamicNames {
public:
    static constexpr bool has_no_problems = true;

    explicit DynamicNames(coord::Client& client);
    ~DynamicNames();
    DynamicNames(const DynamicNames&) = delete;
    DynamicNames& operator=(const DynamicNames&) = delete;

    // Answers from a saved catalog until everything has been read. Call it before start().
    // Subscribers do not get the returned publication.
    std::shared_ptr<const DynamicPublication> restore(const catalog::SavedCatalog& saved);
    [[nodiscard]] std::vector<std::shared_ptr<const DynamicName>> all() const;
    // Call it before start(). The first publication comes after everything has been read, even if
    // there are no names.
    void subscribe(DynamicSubscriber subscriber);
    void start();
    void stop();

    // Completes once everything up to `zxid` is published.
    coord::Task<coord::Result<void>> reached(coord::Zxid zxid, std::chrono::milliseconds patience);
    [[nodiscard]] bool is_full() const;
    // The newest transaction that changed a name, if everything is published right now.
    [[nodiscard]] std::optional<CatalogIndex> exact_at() const;
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::dns_updates
