#include "agent/cli/resolver/resolv_conf.hpp"

#include "coord/base/encoding.hpp"

#include <boost/asio/ip/address.hpp>

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <charconv>
#include <sstream>

namespace agent::cli {
namespace {

using Words = std::vector<std::string>;

std::string joined(const std::vector<std::string>& words) {
    std::string line;
    for (const auto& word : words) line += (line.empty() ? "" : " ") + word;
    return line;
}

// As glibc does: "10.1" is 10.0.0.1, and a link-local address may name its link.
bool is_server_address(const std::string& text) {
    ::in_addr v4{};
    if (::inet_aton(text.c_str(), &v4) != 0) return true;
    boost::system::error_code error;
    boost::asio::ip::make_address_v6(text, error);
    return !error;
}

// Says why glibc skips a line, or nothing.
std::string why_ignored(std::string_view line, bool is_marked) {
    if (is_marked) return "begins with a byte order mark";
    if (line.front() == ' ' || line.front() == '\t') return "begins with a space";
    return line.ends_with('\r') ? "ends with a carriage return, as Windows saves files" : "";
}

std::string_view option_name(std::string_view option) { return option.substr(0, option.find(':')); }

bool has_option(const ResolvConf& conf, std::string_view name) {
    return std::any_of(conf.options.begin(), conf.options.end(), [&](const std::string& option) {
        return option_name(option) == name;
    });
}

Words servers_elsewhere(const ResolvConf& conf) {
    Words servers;
    for (const auto& server : conf.nameservers) {
        if (!is_loopback_server(server) && std::ranges::count(servers, server) == 0)
            servers.push_back(server);
    }
    return servers;
}

// Takes away the lines with one of these keys, and appends `lines`.
void replace_lines(std::string& text, const Words& keys, const Words& lines) {
    std::istringstream in(text);
    text.clear();
    for (std::string line; std::getline(in, line);) {
        std::string key;
        std::istringstream(std::string(coord::without_byte_order_mark(line))) >> key;
        if (std::ranges::count(keys, key) == 0) text += line + "\n";
    }
    for (const auto& line : lines) text += line.empty() ? "" : line + "\n";
}

// The options of `now` without what format_with_server() has done to those of `then`.
Words options_of_user(const ResolvConf& then, const ResolvConf& now, bool lists_servers) {
    auto options = now.options;
    if (!has_option(then, "edns0")) std::erase(options, "edns0");
    if (!lists_servers || servers_elsewhere(then).empty()) {
        for (const auto* ours : {"timeout:1", "attempts:2"}) {
            if (!has_option(then, option_name(ours))) std::erase(options, ours);
        }
    }
    if (has_option(then, "rotate") && !has_option(now, "rotate")) options.emplace_back("rotate");
    return options;
}

}  // namespace

ResolvConf parse_resolv_conf(std::string_view text) {
    ResolvConf conf;
    const bool is_marked = coord::without_byte_order_mark(text).size() != text.size();
    text = coord::without_byte_order_mark(text);
    std::istringstream in{std::string(text)};
    std::size_t number = 0;
    for (std::string line; std::getline(in, line);) {
        ++number;
        std::istringstream rest(line);
        std::vector<std::string> words;
        for (std::string word; rest >> word;) words.push_back(std::move(word));
        if (words.size() < 2) continue;
        const auto& key = words.front();
        const bool is_search = key == "search" || key == "domain";
        if (key == "nameserver") {
            if (!is_server_address(words[1])) {
                conf.ignored.push_back(
                    {number, "has \"" + words[1] + "\", which is not an IP address"});
                continue;
            }
            conf.nameservers.push_back(words[1]);
        } else if (is_search) {
            conf.search = joined(words);
        } else if (key == "sortlist") {
            conf.sortlists.push_back(joined(words));
        } else if (key == "options") {
            conf.options.insert(conf.options.end(), words.begin() + 1, words.end());
            continue;  // glibc reads them in any case.
        } else {
            continue;
        }
        if (auto why = why_ignored(line, is_marked && number == 1); !why.empty())
            conf.ignored.push_back({number, std::move(why)});
    }
    return conf;
}

int option_of(const ResolvConf& conf, std::string_view name, int otherwise) {
    for (const auto& option : conf.options) {
        if (option_name(option) != name || option.size() <= name.size()) continue;
        std::from_chars(option.data() + name.size() + 1, option.data() + option.size(), otherwise);
    }
    return otherwise;
}

std::vector<std::string> search_domains(const ResolvConf& conf) {
    std::istringstream words(conf.search);
    std::vector<std::string> domains;
    std::string word;
    words >> word;  // "search"
    while (words >> word && word.front() != '#' && word.front() != ';') {
        if (word.ends_with('.')) word.pop_back();
        if (!word.empty()) domains.push_back(word);
    }
    return domains;
}

bool is_loopback_server(const std::string& server) {
    return server.starts_with("127.") || server == "::1";
}

std::string format_with_server(const ResolvConf& conf,
                               const std::string& server,
                               const std::vector<std::string>& earlier) {
    std::string for_containers;
    for (const auto& one : earlier) {
        if (is_loopback_server(server) && !is_loopback_server(one))
            for_containers += "nameserver " + one + "\n";
    }
    const auto own = "nameserver " + server + "\n";
    auto text = own;
    if (!for_containers.empty()) {
        for (std::size_t i = 1; i < nameservers_asked_max; ++i) text += own;
        text +=
            "# Programs ask only the first three servers. Containers get the following ones.\n" +
            for_containers;
    }
    if (!conf.search.empty()) text += conf.search + "\n";
    for (const auto& line : conf.sortlists) text += line + "\n";
    auto options = conf.options;
    // Some libraries, such as dnspython and c-ares, read all servers and would take turns.
    if (!for_containers.empty()) std::erase(options, "rotate");
    if (!has_option(conf, "edns0")) options.emplace_back("edns0");
    // Without other servers the agent refuses other names, and musl then waits for the timeout.
    for (const auto* ours : {"timeout:1", "attempts:2"}) {
        if (earlier.empty() && !has_option(conf, option_name(ours))) options.emplace_back(ours);
    }
    return text + "options " + joined(options) + "\n";
}

std::string with_later_edits(std::string_view before,
                             std::string_view ours,
                             const std::vector<std::string>& agent_addresses) {
    const auto then = parse_resolv_conf(before);
    const auto now = parse_resolv_conf(ours);
    std::string text(before);
    // A single server is the agent.
    auto listed = now.nameservers.size() > 1 ? servers_elsewhere(now) : Words();
    for (const auto& address : agent_addresses) {
        if (std::ranges::count(then.nameservers, address) == 0) std::erase(listed, address);
    }
    if (!listed.empty() && listed != servers_elsewhere(then)) {
        Words lines;
        for (const auto& server : then.nameservers) {
            if (is_loopback_server(server)) lines.push_back("nameserver " + server);
        }
        for (const auto& server : listed) lines.push_back("nameserver " + server);
        replace_lines(text, {"nameserver"}, lines);
    }
    if (now.search != then.search) replace_lines(text, {"search", "domain"}, {now.search});
    if (now.sortlists != then.sortlists) replace_lines(text, {"sortlist"}, now.sortlists);
    const auto options = options_of_user(then, now, !listed.empty());
    if (!std::ranges::is_permutation(options, then.options))
        replace_lines(text, {"options"}, {options.empty() ? "" : "options " + joined(options)});
    return text;
}

}  // namespace agent::cli
