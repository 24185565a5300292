#include "modules/page/search.hpp"

#include "agent/base/net/endpoint.hpp"

#include <algorithm>

namespace http::page {
namespace {

using agent::catalog::AnyCase;

constexpr std::string_view separators = " \t\r\n\"'`,;=/\\@(){}<>|?&#*!";

char folded(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

std::string_view trimmed(std::string_view text, std::string_view front, std::string_view back) {
    text.remove_prefix(std::min(text.find_first_not_of(front), text.size()));
    return text.substr(0, text.find_last_not_of(back) + 1);
}

}  // namespace

Search::Search(std::string_view text)
    : whole_(trimmed(text.substr(0, bytes_max), " \t\r\n", " \t\r\n")) {
    std::transform(whole_.begin(), whole_.end(), whole_.begin(), folded);
    for (std::string_view rest = whole_; !rest.empty();) {
        const auto word = rest.substr(0, rest.find_first_of(separators));
        rest.remove_prefix(std::min(word.size() + 1, rest.size()));
        add_word(trimmed(word, "", ".:"));
    }
}

void Search::add_word(std::string_view word) {
    const bool is_ipv6 = word.find("]:") != std::string_view::npos;
    if (!is_ipv6) word = trimmed(word, "[", "]");
    word = word.substr(0, is_ipv6 ? word.size() : word.find('['));  // syslog's "web[4711]"
    if (word.empty()) return;
    words_.emplace(word);
    const auto endpoint = agent::net::parse_host_port(word);
    if (endpoint) with_port_.insert(endpoint->host);
    const auto name = endpoint ? std::string_view(endpoint->host) : word;
    if (!agent::net::is_ip_address(name)) add_labels(name);
}

// Adds the first label, and the label before "service" or "node".
void Search::add_labels(std::string_view name) {
    const auto add = [this](std::string_view label) {
        label = trimmed(label, "_", "");
        if (!label.empty()) words_.emplace(label);
    };
    add(name.substr(0, name.find('.')));
    for (const auto* kind : {".service", ".node"}) {
        const auto front = name.substr(0, name.find(kind));
        if (front.size() < name.size()) add(front.substr(front.rfind('.') + 1));
    }
}

bool Search::is_part_of(std::string_view text) const {
    const auto is_same = [](char in_text, char wanted) { return folded(in_text) == wanted; };
    return is_empty() ||
           std::search(text.begin(), text.end(), whole_.begin(), whole_.end(), is_same) !=
               text.end();
}

bool Search::finds_name(std::string_view name) const {
    return is_part_of(name) || words_.contains(AnyCase{name});
}

bool Search::finds_endpoint(std::string_view address, std::uint16_t port) const {
    return finds_name(address) || finds_name(format_endpoint(address, port));
}

bool Search::finds_address(std::string_view address) const {
    return finds_name(address) || with_port_.contains(AnyCase{address});
}

std::string format_endpoint(std::string_view address, std::uint16_t port) {
    if (port == 0) return std::string(address);
    return agent::net::format(agent::net::HostPort{std::string(address), port});
}

}  // namespace http::page
