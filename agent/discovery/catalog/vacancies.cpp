#include "agent/discovery/catalog/vacancies.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace agent::catalog {
namespace {

constexpr std::chrono::seconds counted_together{10};
constexpr std::size_t vacancies_max =
    256;  // of a service; further instances join the newest of their zone

Vacancy vacancy_of(const InstanceView& instance, std::chrono::steady_clock::time_point now) {
    Vacancy vacancy{.zone = std::string(instance.zone()), .tags = {}, .until = now + vacancy_lasts};
    for (const auto tag : instance.record.tags()) vacancy.tags.insert(fold_case(tag));
    return vacancy;
}

void open(std::vector<Vacancy>& all, Vacancy vacancy) {
    const bool is_full = all.size() >= vacancies_max;
    const auto same = std::find_if(all.rbegin(), all.rend(), [&](const Vacancy& one) {
        const bool is_recent = vacancy.until - one.until < counted_together;
        return one.zone == vacancy.zone && (is_full || (is_recent && one.tags == vacancy.tags));
    });
    if (same != all.rend())
        ++same->count;
    else if (!is_full)
        all.push_back(std::move(vacancy));
}

// Fills the newest vacancy, so that instances that come and go do not renew the older ones.
void fill(std::vector<Vacancy>& all, const Vacancy& by) {
    auto filled = std::find_if(all.rbegin(), all.rend(), [&](const Vacancy& one) {
        return one.zone == by.zone && one.tags == by.tags;
    });
    if (filled == all.rend())
        filled = std::ranges::find(all.rbegin(), all.rend(), by.zone, &Vacancy::zone);
    if (filled != all.rend() && --filled->count == 0) all.erase(std::next(filled).base());
}

}  // namespace

std::vector<Vacancy> find_vacancies(const ServiceView* before,
                                    const Instances& instances,
                                    std::chrono::steady_clock::time_point now) {
    if (before == nullptr) return {};
    auto all = before->vacancies;
    std::erase_if(all, [now](const Vacancy& one) { return one.until <= now; });
    const auto changes = instances.changes_since(before->instances);
    // While its node is away, an instance may have no zone. So it leaves one zone, and enters another.
    const auto differs = [](const InstanceView* one, const InstanceView* other) {
        if (one == nullptr || one->zone().empty()) return false;
        return other == nullptr || other->zone() != one->zone();
    };
    for (const auto& [was, is] : changes)
        if (differs(was, is)) open(all, vacancy_of(*was, now));
    for (const auto& [was, is] : changes)
        if (!all.empty() && differs(is, was)) fill(all, vacancy_of(*is, now));
    return all;
}

}  // namespace agent::catalog
