#include "http/server/message.hpp"

#include "coord/base/encoding.hpp"

namespace http {
namespace {

char lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

// In a query, a plus is a space.
std::optional<std::string> decode_query(std::string_view text) {
    std::string spaced(text);
    std::replace(spaced.begin(), spaced.end(), '+', ' ');
    return coord::percent_decode(spaced);
}

bool parse_query(std::string_view text, Fields& query) {
    while (!text.empty()) {
        const auto end = std::min(text.find('&'), text.size());
        const auto pair = text.substr(0, end);
        text.remove_prefix(std::min(end + 1, text.size()));
        if (pair.empty()) continue;
        const auto equals = std::min(pair.find('='), pair.size());
        auto key = decode_query(pair.substr(0, equals));
        auto value = decode_query(pair.substr(std::min(equals + 1, pair.size())));
        if (!key || !value) return false;
        query.emplace_back(std::move(*key), std::move(*value));
    }
    return true;
}

}  // namespace

std::optional<Target> parse_target(std::string_view target) {
    // RFC 9112 §3.2.2: the absolute form must be accepted as well.
    if (const auto scheme = target.find("://"); !target.starts_with('/') && scheme != target.npos) {
        target.remove_prefix(std::min(target.find('/', scheme + 3), target.size()));
    }
    if (!target.starts_with('/')) return std::nullopt;
    target = target.substr(0, target.find('#'));
    const auto mark = std::min(target.find('?'), target.size());
    Target parsed;
    auto path = coord::percent_decode(target.substr(0, mark));
    if (!path) return std::nullopt;
    parsed.path = std::move(*path);
    if (!parse_query(target.substr(std::min(mark + 1, target.size())), parsed.query)) {
        return std::nullopt;
    }
    return parsed;
}

bool Request::has(std::string_view key) const {
    return std::any_of(target.query.begin(), target.query.end(), [&](const auto& pair) {
        return pair.first == key;
    });
}

std::string_view Request::query(std::string_view key) const {
    for (const auto& [name, value] : target.query) {
        if (name == key) return value;
    }
    return {};
}

std::vector<std::string> Request::all(std::string_view key) const {
    std::vector<std::string> values;
    for (const auto& [name, value] : target.query) {
        if (name == key) values.push_back(value);
    }
    return values;
}

std::string_view Request::find_header(std::string_view name) const {
    for (const auto& [key, value] : header) {
        if (equal_ignoring_case(key, name)) return value;
    }
    return {};
}

void Response::share() {
    if (!shared) shared = std::make_shared<const Body>(body);
    std::string().swap(body);
}

bool equal_ignoring_case(std::string_view a, std::string_view b) {
    return std::equal(a.begin(), a.end(), b.begin(), b.end(), [](char x, char y) {
        return lower(x) == lower(y);
    });
}

std::optional<bool> parse_flag(std::string_view text) {
    for (const std::string_view yes : {"", "1", "t", "T", "true", "TRUE", "True"}) {
        if (text == yes) return true;
    }
    for (const std::string_view no : {"0", "f", "F", "false", "FALSE", "False"}) {
        if (text == no) return false;
    }
    return std::nullopt;
}

Response plain(int status, std::string sentence) {
    Response response;
    response.status = status;
    response.content_type = "text/plain; charset=utf-8";
    response.body = std::move(sentence);
    return response;
}

std::string describe(ApiError error, std::string_view detail) {
    return std::string(words_of(error)).append(detail.empty() ? "" : ": ").append(detail);
}

Response plain(int status, ApiError error, std::string_view detail) {
    return plain(status, describe(error, detail));
}

}  // namespace http
