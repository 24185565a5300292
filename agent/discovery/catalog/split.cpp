// Tested by: tests/system/split_test.py
#include "agent/discovery/catalog/split.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "coord/base/encoding.hpp"

#include <boost/json/serialize.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace agent::catalog {
namespace {

// Brings the shares into their usual form. Returns why they make no split; empty if they do.
std::string tidy_shares(std::vector<Share>& shares) {
    if (shares.empty()) return "a split needs a share, such as canary=5";
    if (shares.size() > split_shares_max)
        return fmt::format("a split may have at most {} tags", split_shares_max);
    unsigned sum = 0;
    for (auto& [tag, percent] : shares) {
        if (tag.empty() || tag.size() > split_tag_bytes_max || valid_utf8(tag) != tag ||
            coord::printable(tag) != tag)
            return fmt::format("a tag must be 1 to {} bytes of printable text",
                               split_tag_bytes_max);
        tag = fold_case(tag);
        sum += percent;
    }
    std::ranges::sort(shares, {}, &Share::tag);
    if (const auto twice = std::ranges::adjacent_find(shares, {}, &Share::tag);
        twice != shares.end())
        return "the tag " + twice->tag + " has two shares";
    if (sum > all_percent) return fmt::format("the shares add up to {} %, but 100 % is all", sum);
    return {};
}

// People type back what describe() prints. Returns why that makes no split; empty if it does.
std::string take_out_others(std::vector<Share>& shares) {
    const bool is_whole = Split{shares}.rest() == 0;
    const auto is_others = [](const Share& one) {
        return one.tag == "others" || one.tag == "(others)";
    };
    if (std::erase_if(shares, is_others) == 0 || (is_whole && !shares.empty())) return {};
    return "\"others\" are the instances without a tag of the split, and get the rest: name only "
           "tags, such as canary=5";
}

}  // namespace

std::uint16_t Split::rest() const {
    int rest = all_percent;
    for (const auto& share : shares) rest -= share.percent;
    return static_cast<std::uint16_t>(rest);
}

Parsed<std::vector<Share>> parse_shares(const std::vector<std::string>& words) {
    constexpr std::size_t quoted_bytes_max = 100;
    std::vector<Share> shares;
    for (const std::string_view word : words) {
        const auto equals = word.rfind('=');  // A tag may be "version=2".
        auto number = equals == std::string_view::npos ? "" : word.substr(equals + 1);
        if (number.ends_with('%')) number.remove_suffix(1);
        const auto percent = net::parse_decimal(number);
        const bool is_list = word.find(',', word.find('=')) != std::string_view::npos;
        if (!percent || std::cmp_less(*percent, 0) || *percent > all_percent || is_list)
            return {std::nullopt,
                    "\"" + coord::printable(valid_utf8(word, quoted_bytes_max)) +
                        "\" is not a share: write TAG=PERCENT with a whole number from 0 to 100, "
                        "such as canary=5"};
        shares.push_back(
            {std::string(word.substr(0, equals)), static_cast<std::uint16_t>(*percent)});
    }
    auto fault = tidy_shares(shares);
    if (fault.empty()) fault = take_out_others(shares);
    if (!fault.empty()) return {std::nullopt, std::move(fault)};
    return {std::move(shares), {}};
}

std::string describe(const Split& split) {
    std::vector<std::string> parts;
    parts.reserve(split.shares.size() + 1);
    for (const auto& [tag, percent] : split.shares)
        parts.push_back(fmt::format("{} {} %", tag, percent));
    if (split.rest() > 0) parts.push_back(fmt::format("others {} %", split.rest()));
    return fmt::format("{}{}", fmt::join(parts, ", "), split.draws_address ? ", with --dns" : "");
}

std::string split_path(std::string_view service) {
    return std::string(splits_root) + "/" + escape_component(fold_case(service));
}

std::string encode(const Split& split) {
    return boost::json::serialize(fields_json(split, &Keys::znode));
}

Parsed<Split> decode_split(std::string_view json) {
    auto read = decode_fields<Split>(json);
    if (!read.value) return read;
    if (auto fault = tidy_shares(read.value->shares); !fault.empty())
        return {std::nullopt, std::move(fault)};
    return read;
}

const Split* find_split(const Splits* splits, std::string_view service) {
    if (splits == nullptr || splits->empty()) return nullptr;
    const auto found = splits->find(fold_case(service));
    return found == splits->end() ? nullptr : found->second.get();
}

std::int64_t split_version(const Instances& instances) {
    return instances.empty() ? 0 : instances.front().record.group().value_or(SplitGroup()).version;
}

SplitGroup find_group(const Split& split, const InstanceView& instance) {
    const Share others{{}, split.rest()};
    const Share* least = &others;
    for (const auto& share : split.shares)
        if ((least == &others || share.percent < least->percent) && has_tag(instance, share.tag))
            least = &share;
    return {least->tag, least->percent, split.draws_address, split.version};
}

Instances put_into_groups(const Split* split, const Instances& now, const Instances& grouped) {
    std::vector<const InstanceView*> goes;
    std::vector<InstanceView> comes;
    for (const auto& [was, instance] : now.changes_since(grouped)) {
        if (instance == nullptr || (split == nullptr && !instance->is_steered())) continue;
        auto group = split == nullptr ? std::nullopt : std::optional(find_group(*split, *instance));
        if (group == instance->record.group()) continue;
        auto record = instance->record.unpack();
        record.group = std::move(group);
        goes.push_back(instance);
        comes.emplace_back(*instance).replace(record);
    }
    return goes.empty() ? now : now.changed(goes, std::move(comes));
}

}  // namespace agent::catalog
