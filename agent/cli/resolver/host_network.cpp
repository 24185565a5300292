#include "agent/cli/resolver/host_network.hpp"

#include "agent/cli/resolver/resolv_conf.hpp"
#include "agent/cli/resolver/resolver_proof.hpp"
#include "agent/cli/table.hpp"

#include <boost/asio/ip/host_name.hpp>

#include <algorithm>
#include <iterator>
#include <sstream>

namespace agent::cli {
namespace {

constexpr std::size_t listing_bytes_max = std::size_t{16} << 20U;  // about 200,000 routes
constexpr std::size_t named_losses_max = 5;

bool is_of_link(const std::string& address) {
    return address == link_address || address == resolved_address;
}

// Routing daemons and container networks change these entries at any time.
bool is_passing(const std::string& word) {
    static const std::set<std::string> words{"bird", "bgp", "ospf", "zebra", "cache", "temporary"};
    return words.contains(word) || word.starts_with("veth") || word.starts_with("cali") ||
           word.starts_with("lxc") || word == link_name;
}

}  // namespace

std::set<std::string> read_network_entries(const std::string& kind, std::string_view text) {
    std::set<std::string> entries;
    std::istringstream lines{std::string(text)};
    for (std::string line; std::getline(lines, line);) {
        std::istringstream in(line);
        std::vector<std::string> words{std::istream_iterator<std::string>(in), {}};
        if (words.empty() || std::ranges::any_of(words, is_passing)) continue;
        // "2: eth0 inet 10.1.2.3/24" is followed by flags and lifetimes.
        if (kind == "address" && words.size() > 3) words = {words[3], "on", words[1]};
        words.erase(std::ranges::find(words, "expires"), words.end());
        std::erase(words, "linkdown");
        entries.insert(kind + " " + line_of(words));
    }
    return entries;
}

std::vector<std::string> look_up_own_name() {
    return ask_host_anew(boost::asio::ip::host_name()).addresses;
}

HostNetwork look_at_network() {
    HostNetwork network{{}, look_up_own_name()};
    for (const auto* family : {"-4", "-6"}) {
        for (const std::string kind : {"address", "route", "rule"}) {
            Command show{"ip", "-oneline", family, kind, "show"};
            if (kind == "route") show.insert(show.end(), {"table", "all"});
            const auto listing = run_to_end(show, std::nullopt, listing_bytes_max).output;
            if (listing.size() < listing_bytes_max)
                network.entries.merge(read_network_entries(kind, listing));
        }
    }
    return network;
}

coord::Fallible compare_own_name(const std::vector<std::string>& before,
                                 const std::vector<std::string>& after) {
    auto ipv4 = after;
    std::erase_if(ipv4, [](const auto& address) { return address.find(':') != std::string::npos; });
    if (!std::ranges::all_of(ipv4, is_of_link) && is_of_link(ipv4.front()))
        return coord::failure("the host's own name resolves to " + ipv4.front() + " first");
    for (const auto& address : before) {
        // systemd-resolved answers with loopback addresses only while the host has no others.
        const bool may_go = is_of_link(address) || (is_loopback_server(address) && !after.empty());
        if (!may_go && std::ranges::count(after, address) == 0)
            return coord::failure("the host's own name no longer resolves to " + address);
    }
    return {};
}

coord::Fallible compare_networks(const HostNetwork& before, const HostNetwork& after) {
    std::vector<std::string> lost;
    std::ranges::set_difference(before.entries, after.entries, std::back_inserter(lost));
    if (lost.empty()) return compare_own_name(before.own_name, after.own_name);
    const auto count = lost.size();
    lost.resize(std::min(count, named_losses_max));
    return coord::failure(
        "during the setup, this host has lost " + join(lost) +
        (count > lost.size() ? " and " + std::to_string(count - lost.size()) + " more" : "") +
        ". Setup cannot put those back. If another program has removed them, run this again");
}

coord::Fallible prove_network(const HostNetwork& before) {
    coord::Fallible kept;
    repeat_until(std::chrono::seconds(2), [&] {
        kept = compare_networks(before, look_at_network());
        return !kept.failed();
    });
    return kept;
}

}  // namespace agent::cli
