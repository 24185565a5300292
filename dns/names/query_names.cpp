#include "dns/names/query_names.hpp"

#include "dns/names/dynamic_records.hpp"

#include <utility>

namespace dns {
namespace {

constexpr std::string_view query_label = "\5query";

Labels key_of_service(const agent::consul::PreparedQuery& query) {
    return Grammar::service_key(query.service.service).value_or("");
}

}  // namespace

QueryNames::QueryNames(Compilation& compilation, ServiceNames& services, IsTaken is_taken)
    : compilation_(compilation), services_(services), is_taken_(std::move(is_taken)) {
    compilation_.table.retain(Space::forward, query_label);
}

void QueryNames::apply(const std::vector<coord::Change<agent::consul::PreparedQuery>>& changes) {
    if (!changes.empty()) forget_matches();
    for (const auto& [before, query] : changes) {
        forget((before ? before : query)->id);
        if (!query) continue;
        if (!query->pattern.type.empty()) {
            auto folded = *query;
            folded.name = fold(query->name);
            templates_[query->id] =
                std::make_shared<const agent::consul::PreparedQuery>(std::move(folded));
            continue;
        }
        publish(query, query->id);
        if (!query->name.empty()) publish(query, query->name);
    }
    if (changes.empty()) return;
    by_service_.clear();
    for (const auto& [key, queries] : names_)
        by_service_.emplace(key_of_service(*queries.begin()->second), key);
}

void QueryNames::publish(const std::shared_ptr<const agent::consul::PreparedQuery>& query,
                         const std::string& name) {
    auto key = Grammar::query_key(name);
    if (!key || (names_.size() >= query_names_max && !names_.contains(*key)))
        return compilation_.counters.unpublishable.add();
    auto& queries = names_[*key];
    if (!queries.emplace(query->id, query).second) return;  // The query's name is its own id.
    put(*key, *queries.begin()->second);
    keys_.emplace(query->id, std::move(*key));
}

// Drops all names that matched a template. They are matched again when clients query them.
void QueryNames::forget_matches() {
    for (const auto& [key, query] : matches_) remove(key);
    matches_.clear();
}

void QueryNames::match_template(const Labels& key) {
    if (names_.contains(key) || matches_.contains(key)) return;
    const auto label = Labels(key, 0, key.size() - query_label.size());
    auto query = agent::consul::resolve(templates_, dynamic_name(label));
    if (!query) return;
    if (matches_.size() >= query_names_max) forget_matches();
    put(key, matches_.emplace(key, std::move(*query)).first->second);
}

void QueryNames::forget(const std::string& id) {
    templates_.erase(id);
    const auto [first, last] = keys_.equal_range(id);
    for (auto key = first; key != last; ++key) {
        const auto name = names_.find(key->second);
        name->second.erase(id);
        if (name->second.empty()) {
            remove(name->first);
            names_.erase(name);
        } else {
            put(name->first, *name->second.begin()->second);
        }
    }
    keys_.erase(first, last);
}

void QueryNames::update(const std::set<Labels>& services) {
    if (services.empty()) return;
    for (const auto& service : services) {
        for (auto [name, end] = by_service_.equal_range(service); name != end; ++name)
            put(name->second, *names_.at(name->second).begin()->second);
    }
    std::size_t kept = 0;
    std::erase_if(matches_, [&](const auto& found) {
        const auto& [key, query] = found;
        if (!services.contains(key_of_service(query))) return false;
        if (++kept > matches_followed_max)
            remove(key);
        else
            put(key, query);
        return kept > matches_followed_max;
    });
}

void QueryNames::republish(const Labels& key) {
    const auto name = names_.find(key);
    const auto found = matches_.find(key);
    if (name != names_.end()) put(key, *name->second.begin()->second);
    if (found != matches_.end()) put(key, found->second);
}

std::string QueryNames::service_of(const Labels& key) const {
    if (const auto name = names_.find(key); name != names_.end())
        return name->second.begin()->second->service.service;
    const auto found = matches_.find(key);
    return found == matches_.end() ? std::string() : found->second.service.service;
}

void QueryNames::remove(const Labels& key) {
    if (!is_taken_(key)) compilation_.table.remove_from_table(Space::forward, key);
}

void QueryNames::put(const Labels& key, const agent::consul::PreparedQuery& query) {
    if (!is_taken_(key)) compilation_.table.put_in_table(key, services_.source_of(query));
}

}  // namespace dns
