#include "agent/discovery/catalog/instances.hpp"

#include <algorithm>
#include <cassert>
#include <tuple>

namespace agent::catalog {
namespace {

constexpr std::size_t block_instances_max = 48;
constexpr std::size_t block_instances_min = 12;  // A shorter one joins the next, if there is one.

bool is_equal(const InstanceView& a, const InstanceView& b) {
    const auto rest_of = [](const InstanceView& one) {
        return std::tuple(one.node.get(), one.create_index, one.modify_index, one.since_ms);
    };
    return rest_of(a) == rest_of(b) && a.has_same_reasons(b) &&
           (a.record.is_same(b.record) || a.record.octets() == b.record.octets());
}

}  // namespace

Instances::Instances(std::vector<InstanceView> in_order) { append(std::move(in_order)); }

// Cuts them into blocks of the same size, without spare capacity.
void Instances::append(std::vector<InstanceView> instances) {
    auto from = std::move_iterator(instances.begin());
    auto left = instances.size();
    for (auto blocks = (left + block_instances_max - 1) / block_instances_max; blocks > 0;) {
        const auto count = left / blocks--;
        const auto to = from + static_cast<std::ptrdiff_t>(count);
        blocks_.push_back({std::make_shared<const std::vector<InstanceView>>(from, to), size()});
        from = to;
        left -= count;
    }
}

template <class IsBefore>
Instances::Iterator Instances::partition_point(IsBefore is_before) const {
    const auto block = std::ranges::partition_point(
        blocks_, [&](const Block& one) { return is_before(one.instances->back()); });
    if (block == blocks_.end()) return end();
    const auto at = std::ranges::partition_point(*block->instances, is_before);
    return {&*block, static_cast<std::size_t>(at - block->instances->begin())};
}

const InstanceView& Instances::operator[](std::size_t place) const {
    assert(place < size());
    const auto& block = *std::prev(std::ranges::upper_bound(blocks_, place, {}, &Block::first));
    return (*block.instances)[place - block.first];
}

Instances::Range Instances::on_node(std::string_view node) const {
    return {partition_point(
                [&](const auto& one) { return !one.is_held() && one.record.node() < node; }),
            partition_point(
                [&](const auto& one) { return !one.is_held() && one.record.node() <= node; })};
}

Instances::Range Instances::held() const {
    return {partition_point([](const auto& one) { return !one.is_held(); }), end()};
}

Instances::Range Instances::with_id(std::string_view node, std::string_view id) const {
    const auto key_of = [](const InstanceView& one) {
        return std::tuple(one.is_held(), one.record.node(), one.record.id());
    };
    const std::tuple key(false, node, id);
    const auto first = partition_point([&](const auto& one) { return key_of(one) < key; });
    return {first, std::find_if(first, end(), [&](const auto& one) { return key_of(one) != key; })};
}

std::size_t Instances::place_of(const InstanceView& instance) const {
    const auto at = partition_point([&](const auto& one) { return in_order(one, instance); });
    return at == end() ? size() : at.block_->first + at.at_;
}

Instances Instances::changed(const std::vector<const InstanceView*>& gone,
                             std::vector<InstanceView> come) const {
    std::sort(come.begin(), come.end(), in_order);
    // The places in this list. Each ends with one that is never reached.
    std::vector<std::size_t> goes{SIZE_MAX};
    for (const auto* instance : gone) goes.push_back(place_of(*instance));
    std::ranges::sort(goes);
    assert(std::ranges::adjacent_find(goes) == goes.end());
    std::vector<std::size_t> comes;
    comes.reserve(come.size() + 1);
    for (const auto& instance : come) comes.push_back(place_of(instance));
    comes.push_back(SIZE_MAX);

    Instances result;
    result.blocks_.reserve(blocks_.size());
    std::vector<InstanceView> open;  // not yet in a block
    std::size_t next_gone = 0;
    std::size_t next_come = 0;
    for (const auto& block : blocks_) {
        const auto after = block.first + block.instances->size();
        // Those that come between two blocks join the first.
        if (open.empty() && goes[next_gone] >= after && comes[next_come] > after) {
            result.blocks_.push_back({block.instances, result.size()});
            continue;
        }
        for (auto place = block.first; place <= after; ++place) {
            while (comes[next_come] == place) open.push_back(std::move(come[next_come++]));
            if (place == after) break;
            if (goes[next_gone] == place)
                ++next_gone;
            else
                open.push_back((*block.instances)[place - block.first]);
        }
        if (open.size() >= block_instances_min) result.append(std::exchange(open, {}));
    }
    result.append(empty() ? std::move(come) : std::move(open));
    return result;
}

std::vector<Instances::Change> Instances::changes_since(const Instances& before) const {
    std::vector<Change> changes;
    auto was = before.begin();
    auto is = begin();
    while (was != before.end() && is != end()) {
        if (was.at_ == is.at_ && was.block_->instances == is.block_->instances) {
            was = {was.block_ + 1, 0};
            is = {is.block_ + 1, 0};
        } else if (is_equal(*was, *is)) {
            ++was;
            ++is;
        } else if (const auto order = compare(*was, *is); std::is_lt(order)) {
            changes.push_back({.before = &*was++});
        } else if (std::is_gt(order)) {
            changes.push_back({.after = &*is++});
        } else {
            changes.push_back({&*was++, &*is++});
        }
    }
    for (; was != before.end(); ++was) changes.push_back({.before = &*was});
    for (; is != end(); ++is) changes.push_back({.after = &*is});
    return changes;
}

}  // namespace agent::catalog
