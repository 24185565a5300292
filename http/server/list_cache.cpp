#include "http/server/list_cache.hpp"

#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/workers.hpp"

#include <fmt/format.h>

#include <utility>

namespace http {
namespace {

Answer answer_with(const List& list, const ListQuery::Scope& scope) {
    Answer answer;
    answer.is_behind = list.version < scope.version;
    answer.index = answer.is_behind ? list.index : scope.index;
    answer.response.status = list.status;
    answer.response.content_type =
        list.status == 200 ? "application/json" : "text/plain; charset=utf-8";
    answer.response.shared = list.body;
    return answer;
}

// Without the sections, which lists share. The sixteenth is for the compressed body.
std::size_t bytes_of(const List& list) {
    constexpr std::size_t bookkeeping = 512;
    constexpr std::size_t for_each_section = 80;
    return bookkeeping + list.sections.size() * for_each_section + list.own_bytes +
           (list.body ? list.body->size() / 16 : 0);
}

bool is_worth_keeping(const List& list, std::size_t bytes_max) {
    std::size_t bytes = list.own_bytes;
    for (const auto& section : list.sections) bytes += section->piece->text.size();
    return list.status == 200 && bytes <= bytes_max;
}

}  // namespace

std::string name_rights(const Principal& who) {
    return fmt::format("{} {}", fmt::ptr(who.from.get()), who.view());
}

ListCache::ListCache(const CatalogView& catalog, Workers& workers, std::size_t bytes_max)
    : catalog_(catalog), workers_(workers), bytes_max_(bytes_max) {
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
    for (;;) {
        const auto scope = query->find_scope();
        if (!own || own->name != scope.name) {
            release(std::exchange(own, use(scope.name)));
            wanted = scope.version;
        }
        wanted = std::max(wanted, catalog_.restored_at());
        if (own->has(wanted)) {
            query->on_result(*own->list);
            auto answer = answer_with(*own->list, scope);
            release(std::move(base));
            release(std::move(own));
            co_return answer;
        }
        const auto base_name = query->name_base();
        release(std::exchange(base, base_name.empty() ? nullptr : use(base_name)));
        co_await renew(base && !base->has(wanted) ? *base : *own, *query, base, scope.index);
    }
}

// `entry` is the query's own, or its base.
coord::Task<void>
ListCache::renew(Entry& entry, const ListQuery& query, Use base, std::uint64_t index) {
    const std::function<coord::Task<void>()> make = [&] {
        if (&entry == base.get()) return write(entry, query.make_base_recipe(), index);
        auto recipe = query.make_recipe();
        if (base) recipe.base = base->list;
        return write(entry, std::move(recipe), index);
    };
    co_await workers_.run_once(&entry, make);
}

coord::Task<void> ListCache::write(Entry& entry, Recipe recipe, std::uint64_t index) {
    const auto version = recipe.base ? recipe.base->version : catalog_.version();
    if (recipe.base) index = recipe.base->index;
    const bool is_apart = recipe.is_slow || recipe.is_large();
    ListWriter writer(std::move(recipe), entry.list, counters_);
    const Workers::Step step = [&writer] { return writer.step(); };
    if (is_apart)
        co_await workers_.run_apart(step);
    else
        co_await workers_.run(step);
    auto list = writer.take();
    list.version = version;
    list.index = index;
    entry_bytes_ -= std::exchange(entry.bytes, entry.name.size() + bytes_of(list));
    entry_bytes_ += entry.bytes;
    entry.is_kept = is_worth_keeping(list, bytes_max_);
    entry.list = std::make_shared<const List>(std::move(list));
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
    if (is_last_use && !entry->is_kept) forget(by_name_.at(entry->name));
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
