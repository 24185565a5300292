#include "agent/base/config/tsig_keys.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace agent::config {
namespace {

constexpr std::string_view base64_digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=";

std::string without_spaces(std::string_view text) {
    std::string out(text);
    std::erase_if(out, [](char c) { return c == ' ' || c == '\n' || c == '\r' || c == '\t'; });
    return out;
}

// A comment begins where a word could: base64 may hold "//".
std::size_t comment_length(std::string_view text) {
    const auto until = [&](std::string_view end) {
        const auto found = text.find(end, 1);
        return found == std::string_view::npos ? text.size() : found + end.size();
    };
    if (text.starts_with('#') || text.starts_with("//")) return until("\n");
    return text.starts_with("/*") ? until("*/") : 0;
}

// The words between spaces and punctuation, without their quotes.
std::vector<std::string> words_in(std::string_view text) {
    constexpr std::string_view separators = " \t\r\n{};:()";
    std::vector<std::string> words;
    while (!text.empty()) {
        std::size_t length = comment_length(text);
        if (length == 0 && separators.find(text.front()) != std::string_view::npos) length = 1;
        if (length == 0) {
            const bool is_quoted = text.front() == '"';
            if (is_quoted) text.remove_prefix(1);
            length = std::min(text.find_first_of(is_quoted ? "\"" : separators), text.size());
            words.emplace_back(text.substr(0, length));
            if (is_quoted && length < text.size()) ++length;
        }
        text.remove_prefix(length);
    }
    return words;
}

// The *.private files have numbers (IANA's "DNS Security Algorithm Numbers" and BIND's own).
std::string algorithm_name(std::string word) {
    constexpr std::array<std::pair<std::string_view, std::string_view>, 5> numbers{
        {{"161", "hmac-sha1"},
         {"162", "hmac-sha224"},
         {"163", "hmac-sha256"},
         {"164", "hmac-sha384"},
         {"165", "hmac-sha512"}}};
    for (const auto& [number, name] : numbers)
        if (word == number) return std::string(name);
    std::transform(word.begin(), word.end(), word.begin(), [](char c) {
        return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    });
    return word;
}

}  // namespace

std::vector<TsigKey> read_tsig_keys(std::string_view text) {
    auto whole = without_spaces(text);
    if (!whole.empty() && whole.find_first_not_of(base64_digits) == std::string::npos)
        return {{{}, {}, std::move(whole)}};
    const auto words = words_in(text);
    if (words.size() == 3 && algorithm_name(words[0]).starts_with("hmac-"))
        return {{words[1], algorithm_name(words[0]), words[2]}};
    std::vector<TsigKey> keys;
    TsigKey key;
    const auto finish = [&] {
        if (!key.secret.empty()) keys.push_back(std::exchange(key, {}));
    };
    for (std::size_t i = 0; i + 1 < words.size(); ++i) {
        const auto& word = words[i];
        const bool is_name = word == "key" || word == "id";
        const bool is_algorithm = word == "algorithm" || word == "Algorithm";
        const bool is_secret = word == "secret" || word == "Key";
        // Knot's "key:" stands before a list, whose entries begin with "- id:".
        if (!(is_name || is_algorithm || is_secret) || words[i + 1] == "-") continue;
        const auto& value = words[++i];
        if (is_name) finish();
        if (is_name) key.name = value;
        if (is_algorithm) key.algorithm = algorithm_name(value);
        if (is_secret) key.secret = value;
    }
    finish();
    return keys;
}

}  // namespace agent::config
