#include "agent/discovery/nss/name_link_table.hpp"

#include "agent/base/model/service.hpp"
#include "agent/base/net/endpoint.hpp"

#include <boost/asio/ip/address.hpp>

#include <algorithm>
#include <cmath>
#include <functional>
#include <numeric>
#include <utility>

namespace agent::nss {
namespace {

constexpr std::size_t target_bytes_max = 511;
constexpr std::size_t expiry_bytes_max = 10;
constexpr std::size_t addresses_bytes_max = target_bytes_max - expiry_bytes_max;

// Returns the address as DNS returns it; empty if there is none, or a hostname instead.
std::string answered_address(std::string_view text) {
    namespace ip = boost::asio::ip;
    if (!net::is_ip_address(text) || text.find('%') != std::string_view::npos) return {};
    const auto address = ip::make_address(std::string(text));
    if (address.is_v4() || !address.to_v6().is_v4_mapped()) return address.to_string();
    return ip::make_address_v4(ip::v4_mapped, address.to_v6()).to_string();
}

std::size_t hash_of(const LinkAddresses& addresses) {
    std::string text;
    for (const auto& [address, weight] : addresses)
        text += address + ' ' + std::to_string(weight) + ' ';
    return std::hash<std::string>()(text) | 1U;
}

void append(std::string& text, std::string_view address, std::uint64_t times) {
    for (; times > 0; --times) (text += ' ') += address;
}

// Repeats each address according to its weight. Returns nothing if that does not fit.
std::optional<std::string> repeat_all(const LinkAddresses& addresses) {
    std::string text;
    for (const auto& [address, weight] : addresses) {
        const auto room = (addresses_bytes_max - text.size()) / (1 + address.size());
        if (weight > room) return std::nullopt;
        append(text, address, weight);
    }
    return text;
}

// Returns the number of places, `fitting` at most, for which the addresses need the least rounding.
// A canary with 5 % gets exactly one of 20 places, but now one and now two of 30.
std::uint64_t
count_places(const LinkAddresses& addresses, std::uint64_t total, std::uint64_t fitting) {
    const auto error_with = [&](std::uint64_t places) {
        double error = 0;
        for (const auto& [address, weight] : addresses) {
            const auto exact = static_cast<double>(weight * places) / static_cast<double>(total);
            const auto part = exact - std::floor(exact);
            error += part * (1 - part) / (exact * exact);
        }
        return error;
    };
    auto best = fitting;
    for (auto places = fitting - 1; places > std::max(addresses.size(), fitting / 2); --places)
        if (error_with(places) < error_with(best)) best = places;
    return best;
}

// Draws about as many addresses as fit: at equal distances along the sum of all weights, from a random
// start. So each address appears in proportion to its weight, rounded up or down, and exactly so on
// average.
std::string draw(const LinkAddresses& addresses, std::minstd_rand& random) {
    std::uint64_t total = 0;
    std::size_t longest = 0;
    for (const auto& [address, weight] : addresses) {
        total += weight;
        longest = std::max(longest, address.size());
    }
    const auto places = count_places(addresses, total, addresses_bytes_max / (1 + longest));
    const auto start = std::uniform_int_distribution<std::uint64_t>(0, total - 1)(random);
    std::string text;
    std::uint64_t sum = 0;
    std::uint64_t taken = 0;
    for (const auto& [address, weight] : addresses) {
        sum += weight;
        const auto below = (sum * places + total - 1 - start) / total;
        append(text, address, below - taken);
        taken = below;
    }
    return text;
}

}  // namespace

NameLinkTable::NameLinkTable(NameLinkRules rules) : rules_(std::move(rules)), random_(rules_.seed) {
    rules_.domain = fold_case(rules_.domain);
    if (rules_.domain.ends_with('.')) rules_.domain.pop_back();
}

std::optional<NameLink> NameLinkTable::put(std::string_view service,
                                           std::shared_ptr<const catalog::ServiceView> view,
                                           Seconds now) {
    const auto name = fold_case(service) + ".service." + rules_.domain;
    if (service.find('.') != std::string_view::npos || !net::is_domain(name)) return std::nullopt;
    auto& known = services_[name];
    std::erase_if(known.views, [&](const auto& old) { return old->name == service; });
    if (view) known.views.push_back(std::move(view));
    return update(name, now);
}

std::optional<NameLink> NameLinkTable::put_virtual(std::string_view service,
                                                   std::optional<net::Ipv4> address,
                                                   Seconds now) {
    const auto name = std::string(service) + ".virtual." + rules_.domain;
    if (!net::is_domain(name)) return std::nullopt;
    services_[name].virtual_address = address;
    return update(name, now);
}

std::optional<NameLink> NameLinkTable::update(const std::string& name, Seconds now) {
    auto& known = services_.at(name);
    const auto addresses = answer_of(known);
    const auto before = std::exchange(known.written, addresses.empty() ? 0 : hash_of(addresses));
    if (std::exchange(known.is_left_out, false)) --left_out_;
    if (known.written == 0) {
        if (known.views.empty()) services_.erase(name);
        due_.erase(name);
        return before == 0 ? std::nullopt : std::optional(NameLink{name, {}});
    }
    if (known.written == before) return std::nullopt;
    if (before == 0 && due_.size() >= rules_.links_max) {
        known.written = 0;
        known.is_left_out = true;
        ++left_out_;
        return std::nullopt;
    }
    return write(name, addresses, now);
}

std::optional<NameLink> NameLinkTable::renew(Seconds now) {
    const auto name = due_.first_due(now);
    if (!name) return std::nullopt;
    return write(*name, answer_of(services_.at(*name)), now);
}

void NameLinkTable::failed(const std::string& name, Seconds now) {
    if (has_link(name)) due_.set(name, now + pause_after_failure);
}

LinkAddresses NameLinkTable::answer_of(const Service& service) const {
    if (service.virtual_address) return {{net::format_ipv4(*service.virtual_address), 1}};
    std::vector<verdict::Choice> choices;
    std::size_t vacant = 0;
    for (const auto& view : service.views) {
        verdict::add_choices(*view, rules_.question, choices);
        vacant += verdict::count_vacant(*view, rules_.question.zone, {});
    }
    verdict::select(choices, rules_.question, vacant);
    LinkAddresses addresses;
    for (const auto& choice : choices) {
        if (!verdict::is_first(choice.rule)) continue;
        for (const auto& text : catalog::lan_addresses(*choice.instance)) {
            const auto address = answered_address(text);
            if (!address.empty()) addresses[address] += choice.weight;
            // DNS may answer with the node's address instead: see dns/names/alias_loops.hpp.
            else if (fold_case(text).find(rules_.domain) != std::string::npos)
                return {};
        }
    }
    const auto weighs_nothing = [](const auto& address) { return address.second == 0; };
    if (std::all_of(addresses.begin(), addresses.end(), weighs_nothing)) {
        for (auto& [address, weight] : addresses) weight = 1;
    }
    std::erase_if(addresses, weighs_nothing);
    std::uint64_t divisor = 0;
    for (const auto& [address, weight] : addresses) divisor = std::gcd(divisor, weight);
    for (auto& [address, weight] : addresses) weight /= divisor;
    return addresses;
}

// The times are random, so that links that are written together are not renewed together.
NameLink
NameLinkTable::write(const std::string& name, const LinkAddresses& addresses, Seconds now) {
    auto target = std::to_string((now + good_for).count());
    if (const auto all = repeat_all(addresses)) {
        target += *all;
        constexpr auto half = good_for.count() / 2;
        due_.set(name, now + Seconds(std::uniform_int_distribution(half / 2, half)(random_)));
    } else {
        target += draw(addresses, random_);
        due_.set(name, now + drawn_for + Seconds(addresses.size() / 100));
    }
    return {name, std::move(target)};
}

}  // namespace agent::nss
