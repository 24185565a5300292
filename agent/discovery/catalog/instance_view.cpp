#include "agent/discovery/catalog/instance_view.hpp"

#include "agent/base/model/unit_transition.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/catalog/meta_settings.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace agent::catalog {
namespace {

bool has_colon(std::string_view address) { return address.find(':') != std::string_view::npos; }

// The place of an IPv6 address is the second.
LanAddresses by_family(std::string_view address) {
    LanAddresses addresses;
    addresses.at(has_colon(address) ? 1 : 0) = address;
    return addresses;
}

void take_tagged(LanAddresses& addresses, std::string_view tag, const std::string& address) {
    const bool is_v6 = has_colon(address);
    if (tag == (is_v6 ? "lan_ipv6" : "lan_ipv4") && net::is_ip_address(address))
        addresses.at(is_v6 ? 1 : 0) = address;
}

// A hostname becomes a CNAME, which stands for both families.
LanAddresses keep_hostname(LanAddresses addresses) {
    auto& [first, second] = addresses;
    if (!first.empty() && !second.empty() && !net::is_ip_address(first)) second.clear();
    return addresses;
}

// The agent's own checks look at an instance's process and its port, so they are not wrong.
Reason reason_of(const Check& check) {
    const auto& what = check.definition;
    if (check.status.health == Health::warning) return Reason::warning;
    if (what.service_id.empty()) return Reason::failed;
    if (is_flap_check(check)) return Reason::flapping;
    const bool is_of_process = what.kind == CheckKind::systemd || is_of_container(what);
    return is_of_process || what.id.starts_with(reach_check_prefix) ? Reason::stopped
                                                                    : Reason::failed;
}

}  // namespace

bool has_short_name_of_node(const InstanceView& instance) {
    const auto address = instance.record.address();
    const auto node = instance.record.node();
    const auto name = node.substr(0, node.find('.'));
    return instance.node && address.size() == name.size() &&
           fold_case(address) == fold_case(name) &&
           net::is_ip_address(instance.node->record.address);
}

LanAddresses lan_addresses(const NodeRecord& node) {
    auto addresses = by_family(node.address);
    for (const auto& [tag, address] : node.tagged_addresses) take_tagged(addresses, tag, address);
    return keep_hostname(std::move(addresses));
}

LanAddresses lan_addresses(const InstanceView& instance) {
    const bool is_at_node = instance.record.address().empty()
                                ? instance.node && !instance.node->record.tagged_addresses.empty()
                                : has_short_name_of_node(instance);
    auto addresses =
        is_at_node ? lan_addresses(instance.node->record) : by_family(instance.address());
    for (const auto& [tag, tagged] : instance.record.tagged_addresses())
        take_tagged(addresses, tag, tagged.address);
    return keep_hostname(std::move(addresses));
}

InstanceView::InstanceView(PackedRecord packed,
                           CatalogIndex created,
                           CatalogIndex modified,
                           std::int64_t written_ms)
    : record(std::move(packed)),
      create_index(created),
      modify_index(modified),
      since_ms(written_ms) {
    read_settings();
    attach(nullptr);
}

void InstanceView::attach(std::shared_ptr<const NodeView> its_node) {
    node = std::move(its_node);
    const bool was_starting = is_starting();
    const bool was_kept = is_kept();
    reasons_ = 0;
    set(Reason::starting, was_starting);
    set(Reason::kept, was_kept);
    const auto take = [this](const std::vector<Check>& checks, const std::optional<Drain>& drain) {
        for (const auto& check : checks)
            if (check.status.health != Health::passing) set(reason_of(check));
        if (drain) set(drain->now ? Reason::maintenance : Reason::draining);
    };
    if (record.health() != Health::passing) take(record.checks(), record.drain());
    if (node) take(node->record.checks, node->record.drain);
}

void InstanceView::replace(const InstanceRecord& changed) {
    record = PackedRecord(changed, record.znode());
    read_settings();
}

void InstanceView::set(Reason reason, bool applies) {
    const auto bit = 1U << static_cast<unsigned>(reason);
    reasons_ = (applies ? reasons_ | bit : reasons_ & ~bit) & 0x1FFU;
}

void InstanceView::read_settings() {
    const auto meta = record.meta();
    has_settings_ = has_priority_ = fails_open_ = false;
    priority_ = 1;
    is_steered_ = record.group() || record.warm_up_percent();
    for (const auto& [key, value] : meta) {
        if (key.starts_with("dns-") || key == listener_key) has_settings_ = true;
        if (key == none_healthy_key) fails_open_ = parse_none_healthy(value).value_or(false);
        if (key != priority_key) continue;
        has_priority_ = true;
        priority_ = parse_priority(value).value_or(priority_);
    }
}

bool InstanceView::has_zero_share() const {
    const auto group = is_steered_ ? record.group() : std::nullopt;
    return group && group->percent == 0;
}

bool InstanceView::may_be_failing_wrongly() const {
    return has(Reason::failed) && may_get_clients() && !has(Reason::flapping);
}

bool InstanceView::is_only_flapping(Health worst) const {
    const bool warns_too_much = has(Reason::warning) && worst == Health::passing;
    return has(Reason::flapping) && may_get_clients() && !has(Reason::failed) && !warns_too_much;
}

State InstanceView::state() const {
    if (has(Reason::maintenance)) return State::maintenance;
    if (has(Reason::draining)) return State::draining;
    return is_held() ? State::held : static_cast<State>(health());
}

std::strong_ordering compare(const InstanceView& a, const InstanceView& b) {
    const auto order_of = [](const InstanceView& instance) {
        const auto& record = instance.record;
        return std::tuple(instance.is_held(), record.node(), record.id(), record.znode());
    };
    return order_of(a) <=> order_of(b);
}

std::string_view InstanceView::address() const {
    const auto own = record.address();
    if (!own.empty()) return own;
    if (node && !node->record.address.empty()) return node->record.address;
    return record.node_address();
}

std::string_view InstanceView::zone() const {
    const auto own = record.zone();
    return own.empty() && node ? std::string_view(node->record.zone) : own;
}

}  // namespace agent::catalog
