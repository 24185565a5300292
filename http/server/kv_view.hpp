#pragma once
// The HTTP face's copy of the key-value store: every entry, in byte order.
//
// Fed by:  KvStore's publications, posted from the agent thread.
// Read by: consul/kv. BlockingQueries is told which keys were touched.
// Thread:  http. Entries are immutable and shared.
// Holds:   the index is at least 1 and decreases only if the ensemble was restored.

#include "agent/cluster/keys/kv.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace http {

class KvView {
public:
    using Entries = std::map<std::string, std::shared_ptr<const agent::keys::KvEntry>, std::less<>>;

    struct Change {
        std::vector<std::string> keys;
        bool restored = false;
    };

    Change apply(const agent::keys::KvPublication& publication);

    [[nodiscard]] std::shared_ptr<const agent::keys::KvEntry> find(std::string_view key) const;
    // The first entry that could start with `prefix`.
    [[nodiscard]] Entries::const_iterator lower_bound(std::string_view prefix) const;
    [[nodiscard]] Entries::const_iterator end() const { return entries_.end(); }
    [[nodiscard]] std::uint64_t index() const { return index_; }
    // Grows with every change, also after a restore.
    [[nodiscard]] std::uint64_t version() const { return version_; }
    [[nodiscard]] bool synced() const { return synced_; }

private:
    Entries entries_;
    std::uint64_t index_ = 1;
    std::uint64_t version_ = 0;
    bool synced_ = false;
};

}  // namespace http
