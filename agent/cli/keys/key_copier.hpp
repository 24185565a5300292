#pragma once
// Writes keys to the agent in transactions, except those that it has already.
//
// Fed by:  kv import and import consul.
// Thread:  main's.
// Holds:   a key is written only if it has not changed since it was compared, and never if it is
//          locked in Roster. One batch is in memory. A key that the agent refuses costs no other.
// Fails:   after a failure that is not about one key, it does nothing more. Nor does it if a
//          whole batch of keys is forbidden before one is accepted.

#include "agent/cli/api_client.hpp"
#include "agent/cli/keys/import_report.hpp"
#include "agent/cli/keys/key_list.hpp"

#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace agent::cli {

class KeyCopier {
public:
    KeyCopier(const ApiClient& api, ImportReport& report) : api_(api), report_(report) {}

    void add(ListedKey entry);
    // Writes the last batch.
    [[nodiscard]] std::optional<ApiFailure> finish();

private:
    void flush();
    void copy(std::span<const ListedKey> keys);
    std::optional<ApiFailure> copy_at_once(std::span<const ListedKey> keys);

    const ApiClient& api_;
    ImportReport& report_;
    std::vector<ListedKey> batch_;
    std::set<std::string> names_;  // in the batch
    std::size_t bytes_ = 0;        // of the batch
    std::size_t forbidden_ = 0;
    bool has_accepted_ = false;  // any key
    std::optional<ApiFailure> failure_;
};

}  // namespace agent::cli
