#include "http/server/event_feed.hpp"

#include <algorithm>
#include <utility>

namespace http {

void EventFeed::add(const agent::catalog::Publication& publication, std::uint64_t index) {
    forget_overviews();
    const bool is_restored = !changes_.empty() && index < changes_.back().index;
    if (is_restored || complete_from_ == 0 || publication.services.size() > changes_max_) {
        changes_.clear();
        complete_from_ = index;
        return;
    }
    for (const auto& [before, after] : publication.services)
        changes_.push_back({index, (after ? after : before)->name});
    while (changes_.size() > changes_max_) {
        complete_from_ = changes_.front().index;
        changes_.pop_front();
    }
}

std::optional<std::set<std::string>> EventFeed::changed_since(std::uint64_t index) const {
    if (index < complete_from_) return std::nullopt;
    std::set<std::string> names;
    const auto first = std::upper_bound(
        changes_.begin(), changes_.end(), index, [](std::uint64_t seen, const Changed& change) {
            return seen < change.index;
        });
    std::for_each(
        first, changes_.end(), [&](const Changed& change) { names.insert(change.service); });
    return names;
}

void EventFeed::add(const agent::journal::News& news) {
    journal_revision_ = news.revision;
    for (const auto& entry : news.entries) entries_.emplace_back(entry);
    entries_told_ += news.entries.size();
    while (entries_.size() > changes_max_) entries_.pop_front();
}

std::uint64_t
EventFeed::visit_journal(std::uint64_t seen, std::uint64_t index, const Visit& visit) const {
    auto number = entries_told_ - entries_.size();
    for (const auto& packed : entries_) {
        if (++number <= seen) continue;
        if (const auto entry = packed.unpack(); index == 0 || entry.index > index) visit(entry);
    }
    return entries_told_;
}

std::shared_ptr<const std::string> EventFeed::overview(const std::string& view,
                                                       const std::function<std::string()>& write) {
    auto& text = overviews_[view];
    if (!text) text = std::make_shared<const std::string>(write());
    return text;
}

}  // namespace http
