#include "http/server/list_cache.hpp"

#include "http/server/gate.hpp"
#include "http/server/workers.hpp"

#include <fmt/format.h>

#include <utility>

namespace http {
namespace {

constexpr std::size_t bookkeeping_bytes = 512;  // of an entry

Response respond_with(const List& list) {
    Response response;
    response.status = list.status;
    if (list.body->size() > 0)
        response.content_type =
            list.status == 200 ? "application/json" : "text/plain; charset=utf-8";
    response.shared = list.body;
    return response;
}

// Without the sections, which lists share. The sixteenth is for the compressed body.
std::size_t bytes_of(const List& list) {
    constexpr std::size_t for_each_section = 80;
    return list.sections.size() * for_each_section + list.own_bytes +
           (list.body ? list.body->size() / 16 : 0);
}

// Questions that never come again must not fill the cache with large lists of their own.
bool is_worth_keeping(const List& list, bool is_first, std::size_t bytes_max) {
    constexpr std::size_t first_bytes_max = std::size_t{256} << 10U;
    std::size_t bytes = list.own_bytes;
    std::size_t unshared_bytes = list.own_bytes;
    for (const auto& section : list.sections) {
        bytes += section->piece->text.size();
        if (section.use_count() == 1) unshared_bytes += section->piece->text.size();
    }
    if (is_first && list.body && unshared_bytes > first_bytes_max) return false;
    return list.status == 200 && bytes <= bytes_max;
}

}  // namespace

std::string name_rights(const Principal& who) {
    return fmt::format("{} {}", fmt::ptr(who.from.get()), who.view());
}

ListCache::ListCache(Workers& workers, std::size_t bytes_max)
    : workers_(workers), bytes_max_(bytes_max) {
    metrics_.add({coord::MetricKind::gauge,
                  "roster_http_lists_bytes",
                  "Memory of the lists that are kept for further requests, in bytes."},
                 [this] { return bytes(); });
    metrics_.add({coord::MetricKind::counter,
                  "roster_http_list_items_written_total",
                  "Instances and nodes that were written as JSON for lists."},
                 [this] { return written(); });
}

std::size_t ListCache::bytes() const { return entry_bytes_ + counters_->section_bytes; }

// Each wait may take long, so it begins again after each.
coord::Task<Answer> ListCache::fetch(std::shared_ptr<const ListQuery> query) {
    Use own;
    Use base;
    std::uint64_t wanted = 0;
    std::uint64_t wanted_index = 0;
    for (;;) {
        const auto scope = query->find_scope();
        const bool is_restored = scope.index < wanted_index;
        if (!own || own->name != scope.name || is_restored) {
            release(std::exchange(own, use(scope.name)));
            wanted = scope.version;
            wanted_index = scope.index;
        }
        if (own->has(wanted)) {
            query->on_result(*own->list);
            const bool is_behind = !own->has(scope.version);
            Answer answer{is_behind ? wanted_index : scope.index,
                          respond_with(*own->list),
                          is_behind,
                          own->list->silent_since_ms};
            release(std::move(base));
            release(std::move(own));
            co_return answer;
        }
        const auto base_name = query->name_base();
        release(std::exchange(base, base_name.empty() ? nullptr : use(base_name)));
        co_await renew(base && !base->has(wanted) ? *base : *own, *query, base, scope.version);
    }
}

// `entry` is the query's own, or its base.
coord::Task<void>
ListCache::renew(Entry& entry, const ListQuery& query, Use base, std::uint64_t version) {
    const std::function<coord::Task<void>()> make = [&] {
        if (&entry == base.get()) return write(entry, query.make_base_recipe(), version);
        auto recipe = query.make_recipe();
        if (base) recipe.base = base->list;
        return write(entry, std::move(recipe), base ? base->list->version : version);
    };
    co_await workers_.run_once(&entry, make);
}

coord::Task<void> ListCache::write(Entry& entry, Recipe recipe, std::uint64_t version) {
    const bool is_apart = recipe.is_slow || recipe.is_large();
    ListWriter writer(std::move(recipe), entry.list, counters_);
    const Workers::Step step = [&writer] { return writer.step(); };
    if (is_apart)
        co_await workers_.run_apart(step);
    else
        co_await workers_.run(step);
    auto list = writer.take();
    list.version = version;
    entry.is_kept = is_worth_keeping(list, entry.bytes == 0, bytes_max_);
    set_list(entry, std::make_shared<const List>(std::move(list)));
}

void ListCache::set_list(Entry& entry, std::shared_ptr<const List> list) {
    entry_bytes_ -= entry.bytes;
    entry.bytes = bookkeeping_bytes + entry.name.size() + (list ? bytes_of(*list) : 0);
    entry_bytes_ += entry.bytes;
    entry.list = std::move(list);
}

ListCache::Use ListCache::use(const std::string& name) {
    if (const auto found = by_name_.find(name); found != by_name_.end()) {
        entries_.splice(entries_.end(), entries_, found->second);
    } else {
        entries_.push_back(std::make_shared<Entry>(Entry{name}));
        by_name_.emplace(entries_.back()->name, std::prev(entries_.end()));
    }
    entries_.back()->asked_at = now_;
    return entries_.back();
}

void ListCache::release(Use entry) {
    if (!entry) return;
    const bool is_last_use = entry.use_count() == 2;
    if (is_last_use && !entry->is_kept) {
        if (entry->list && entry->list->status == 200)
            set_list(*entry, nullptr);  // Its name stays, so that the next is not the first.
        else
            forget(by_name_.at(entry->name));
    }
    entry.reset();
    forget_oldest_while([this](const Entry&) { return bytes() > bytes_max_; });
}

ListCache::Entries::iterator ListCache::forget(Entries::iterator entry) {
    entry_bytes_ -= (*entry)->bytes;
    by_name_.erase((*entry)->name);
    return entries_.erase(entry);
}

template <class Condition>
void ListCache::forget_oldest_while(Condition condition) {
    for (auto at = entries_.begin(); at != entries_.end() && condition(**at);)
        at = at->use_count() == 1 ? forget(at) : std::next(at);
}

void ListCache::forget_idle(TimePoint now) {
    now_ = now;
    forget_oldest_while([now](const Entry& entry) { return now - entry.asked_at > kept_for; });
}

}  // namespace http
