#include "http/server/kv_view.hpp"

namespace http {

KvView::Change KvView::apply(const agent::keys::KvPublication& publication) {
    Change change;
    const auto index = std::max<std::uint64_t>(1, static_cast<std::uint64_t>(publication.zxid));
    change.restored = index < index_;
    index_ = index;
    synced_ = true;
    version_ += publication.changes.size();
    for (const auto& each : publication.changes) {
        const auto& key = each.either().key;
        if (each.after)
            entries_[key] = each.after;
        else
            entries_.erase(key);
        change.keys.push_back(key);
    }
    return change;
}

std::shared_ptr<const agent::keys::KvEntry> KvView::find(std::string_view key) const {
    const auto found = entries_.find(key);
    return found == entries_.end() ? nullptr : found->second;
}

KvView::Entries::const_iterator KvView::lower_bound(std::string_view prefix) const {
    return entries_.lower_bound(prefix);
}

}  // namespace http
