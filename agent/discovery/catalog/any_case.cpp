#include "agent/discovery/catalog/any_case.hpp"

#include "agent/discovery/catalog/abroad.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace agent::catalog {
namespace {

char folded(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

// Negative if `a` comes first.
int compare(std::string_view a, std::string_view b) {
    const auto [in_a, in_b] =
        std::mismatch(a.begin(), a.end(), b.begin(), b.end(), [](char x, char y) {
            return folded(x) == folded(y);
        });
    if (in_b == b.end()) return in_a == a.end() ? 0 : 1;
    if (in_a == a.end()) return -1;
    return static_cast<unsigned char>(folded(*in_a)) < static_cast<unsigned char>(folded(*in_b))
               ? -1
               : 1;
}

Instances join(const Instances& a, const Instances& b) {
    auto instances = a.to_vector();
    instances.insert(instances.end(), b.begin(), b.end());
    std::stable_sort(instances.begin(), instances.end(), in_order);
    return instances;
}

// Returns null if no spelling is in another site.
std::shared_ptr<Abroad> unite_abroad(const std::vector<std::shared_ptr<const ServiceView>>& all) {
    std::shared_ptr<Abroad> united;
    for (const auto& view : all) {
        if (!view->abroad) continue;
        if (!united) {
            united = std::make_shared<Abroad>(*view->abroad);
            continue;
        }
        auto& parts = united->parts;
        for (const auto& part : view->abroad->parts) {
            const auto same = std::ranges::find(parts, part.site, &SitePart::site);
            if (same == parts.end()) {
                parts.push_back(part);
                continue;
            }
            same->instances = join(same->instances, part.instances);
            same->index = std::max(same->index, part.index);
            same->healthy += part.healthy;
        }
        std::ranges::sort(parts, {}, [](const SitePart& part) { return part.standing.place; });
    }
    return united;
}

}  // namespace

bool is_same_name(std::string_view a, std::string_view b) {
    return a.size() == b.size() && compare(a, b) == 0;
}

bool has_tag(const InstanceView& instance, std::string_view tag) {
    const auto tags = instance.record.tags();
    return std::any_of(tags.begin(), tags.end(), [&](auto own) { return is_same_name(own, tag); });
}

bool covers(std::string_view pattern, std::string_view name) {
    if (!pattern.ends_with('*')) return is_same_name(pattern, name);
    pattern.remove_suffix(1);
    return is_same_name(pattern, name.substr(0, pattern.size()));
}

bool AnyCaseOrder::operator()(std::string_view a, std::string_view b) const {
    const auto order = compare(a, b);
    return order != 0 ? order < 0 : a < b;
}

bool AnyCaseOrder::operator()(const AnyCase& a, std::string_view b) const {
    return compare(a.name, b) < 0;
}

bool AnyCaseOrder::operator()(std::string_view a, const AnyCase& b) const {
    return compare(a, b.name) < 0;
}

std::shared_ptr<const ServiceView>
unite(const std::vector<std::shared_ptr<const ServiceView>>& spellings) {
    if (spellings.empty()) return nullptr;
    if (spellings.size() == 1) return spellings.front();
    auto all = std::make_shared<ServiceView>();
    all->name = spellings.front()->name;
    std::vector<InstanceView> instances;
    for (const auto& view : spellings) {
        all->index = std::max(all->index, view->index);
        instances.insert(instances.end(), view->instances.begin(), view->instances.end());
        std::ranges::copy(view->vacancies, std::back_inserter(all->vacancies));
    }
    std::stable_sort(instances.begin(), instances.end(), in_order);
    all->instances = std::move(instances);
    if (const auto abroad = unite_abroad(spellings)) {
        const auto is_here = [](const auto& view) { return narrow(view, Scope::home) != nullptr; };
        abroad->here =
            std::ranges::any_of(spellings, is_here) ? std::make_shared<ServiceView>(*all) : nullptr;
        all->abroad = abroad;
    }
    return all;
}

}  // namespace agent::catalog
