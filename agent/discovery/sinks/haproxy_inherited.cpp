#include "agent/discovery/sinks/haproxy_inherited.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <utility>

namespace agent::sinks {
namespace {

using Words = std::vector<std::string>;

constexpr std::array<std::string_view, 15> section_names{"global",
                                                         "defaults",
                                                         "frontend",
                                                         "backend",
                                                         "listen",
                                                         "peers",
                                                         "resolvers",
                                                         "mailers",
                                                         "userlist",
                                                         "cache",
                                                         "program",
                                                         "ring",
                                                         "fcgi-app",
                                                         "log-forward",
                                                         "http-errors"};
// These keywords are about host names, and each has a value.
constexpr std::array<std::string_view, 5> resolving{
    "init-addr", "resolvers", "resolve-prefer", "resolve-opts", "resolve-net"};
// A server that is ready does not need these.
constexpr std::array<std::string_view, 4> needless{"enabled", "disabled", "stick", "ssl-reuse"};

bool is_one_of(const auto& names, std::string_view word) {
    return std::find(names.begin(), names.end(), word) != names.end();
}

// The words of a line of HAProxy's configuration, without quotes and backslashes.
Words split_line(std::string_view line) {
    Words words;
    char quote = 0;
    bool is_open = false;  // a word has begun, which may be empty
    for (std::size_t i = 0; i < line.size(); ++i) {
        const char c = line[i];
        const bool is_blank = quote == 0 && (c == ' ' || c == '\t' || c == '\r');
        if (quote == 0 && c == '#') break;
        if (is_blank) {
            is_open = false;
            continue;
        }
        if (!std::exchange(is_open, true)) words.emplace_back();
        if (c == quote) {
            quote = 0;
        } else if (quote == 0 && (c == '"' || c == '\'')) {
            quote = c;
        } else if (c == '\\' && quote != '\'' && i + 1 < line.size()) {
            words.back() += line[++i];
        } else {
            words.back() += c;
        }
    }
    return words;
}

std::vector<Words> split_lines(std::string_view text) {
    std::vector<Words> lines;
    while (!text.empty()) {
        const auto end = std::min(text.find('\n'), text.size());
        if (auto words = split_line(text.substr(0, end)); !words.empty())
            lines.push_back(std::move(words));
        text.remove_prefix(std::min(end + 1, text.size()));
    }
    return lines;
}

void append(Words& to, const Words& more, std::size_t from) {
    to.insert(to.end(), more.begin() + static_cast<std::ptrdiff_t>(from), more.end());
}

// On the runtime socket a backslash keeps a blank or a semicolon in its word.
std::string escape(std::string_view word) {
    std::string escaped;
    for (const char c : word) {
        if (std::string_view(" \t;\\").find(c) != std::string_view::npos) escaped += '\\';
        escaped += c;
    }
    return escaped;
}

}  // namespace

std::vector<std::string> find_defaults(const std::vector<std::string>& files) {
    std::map<std::string, Words> by_name;
    std::string current;  // the last `defaults` section; most have no name
    bool is_inside = false;
    for (const auto& file : files) {
        is_inside = false;
        for (const auto& line : split_lines(file)) {
            if (is_one_of(section_names, line.front())) {
                is_inside = line.front() == "defaults";
                if (!is_inside) continue;
                const auto from = std::find(line.begin() + 1, line.end(), "from");
                Words inherited;
                if (from != line.end() && std::next(from) != line.end())
                    inherited = by_name[*std::next(from)];
                current = line.size() > 1 && from != line.begin() + 1 ? line[1] : "";
                by_name[current] = std::move(inherited);
            } else if (is_inside && line.front() == "default-server") {
                append(by_name[current], line, 1);
            }
        }
    }
    return by_name[current];
}

std::string dynamic_keywords(std::vector<std::string> defaults, const config::SinkConfig& sink) {
    Words all = std::move(defaults);
    for (const auto& line : sink.backend) {
        const auto words = split_line(line);
        if (!words.empty() && words.front() == "default-server") append(all, words, 1);
    }
    append(all, split_line(sink.server), 0);
    Words kept;
    for (std::size_t i = 0; i < all.size(); ++i) {
        const auto& word = all[i];
        if (is_one_of(resolving, word)) {
            ++i;
        } else if (word == "no-check" || word == "no-ssl" || word == "no-agent-check") {
            std::erase(kept, word.substr(3));
        } else if (!is_one_of(needless, word)) {
            kept.push_back(word);
        }
    }
    std::string line;
    for (const auto& word : kept) line += (line.empty() ? "" : " ") + escape(word);
    return line;
}

bool has_keyword(std::string_view keywords, std::string_view keyword) {
    return is_one_of(split_line(keywords), keyword);
}

}  // namespace agent::sinks
