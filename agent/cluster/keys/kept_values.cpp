#include "agent/cluster/keys/kept_values.hpp"

#include <iterator>

namespace agent::keys {
namespace {

template <class Names>
bool has_prefix_of(const Names& prefixes, std::string_view key) {
    const auto after = prefixes.upper_bound(key);
    return after != prefixes.begin() && key.starts_with(*std::prev(after));
}

}  // namespace

void KeptValues::ask(const KeyRange& range) {
    if (has_prefix_of(prefixes_, range.key)) return;
    if (range.is_prefix) {
        auto longer = prefixes_.lower_bound(range.key);
        while (longer != prefixes_.end() && range.has(*longer)) longer = prefixes_.erase(longer);
    }
    if (!(range.is_prefix ? prefixes_ : keys_).insert(range.key).second) return;
    oldest_first_.push_back(range);
    if (oldest_first_.size() <= asked_max) return;
    (oldest_first_.front().is_prefix ? prefixes_ : keys_).erase(oldest_first_.front().key);
    oldest_first_.pop_front();
}

bool KeptValues::is_asked(std::string_view key) const {
    return keys_.contains(key) || has_prefix_of(prefixes_, key);
}

}  // namespace agent::keys
