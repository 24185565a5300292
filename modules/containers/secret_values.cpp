#include "modules/containers/secret_values.hpp"

#include "agent/base/model/service.hpp"

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>

namespace agent::containers {
namespace {

bool has_any_of(std::string_view text, std::initializer_list<std::string_view> parts) {
    return std::ranges::any_of(
        parts, [&](auto part) { return text.find(part) != std::string_view::npos; });
}

bool names_secret(std::string_view name) {
    auto words = "_" + fold_case(name) + "_";
    std::ranges::replace_if(
        words, [](char c) { return c < 'a' || c > 'z'; }, '_');
    return has_any_of(
        words, {"pass",   "pwd", "pw_",        "psw",    "psk",       "hmac",  "secret",
                "token",  "key", "credential", "_cred_", "_creds_",   "auth_", "authorization",
                "bearer", "jwt", "salt",       "cookie", "signature", "_sig_", "_pin_"});
}

// "shop:word@tcp(db)", "https://word@host" or "scott/word@db", but no address for mail and no image.
bool has_login(std::string_view value) {
    const auto at = value.substr(0, value.rfind("@sha256:")).rfind('@');
    return at != std::string_view::npos && value.find_first_of(":/") < at;
}

// "shop:word", but no URL, address, port, version or time.
bool has_pair(std::string_view word) {
    const auto colon = word.find(':');
    if (colon == std::string_view::npos || has_any_of(word, {"://", "::"})) return false;
    const auto second = word.substr(colon + 1, word.find_first_of("/@", colon + 2) - colon - 1);
    if (second.find_first_not_of("0123456789.:+-Z") != std::string_view::npos) return true;
    return second.size() > 5 && !has_any_of(second, {".", ":"});
}

bool has_any_pair(std::string_view value) {
    for (std::size_t at = 0, end = 0; at < value.size(); at = end + 1) {
        end = std::min(value.find_first_of(" ,;", at), value.size());
        if (has_pair(value.substr(at, end - at))) return true;
    }
    return false;
}

// "ping -pword" or "--word", but neither "shop - cart" nor "-1".
bool has_option(std::string_view value) {
    for (std::size_t i = 0; i + 1 < value.size(); ++i) {
        const bool begins_word = value[i] == '-' && (i == 0 || value[i - 1] == ' ');
        if (begins_word && !has_any_of(" 0123456789", {value.substr(i + 1, 1)})) return true;
    }
    return false;
}

// Tokens mix digits with both cases. A commit's hash has only one case.
bool has_random_word(std::string_view value) {
    constexpr std::size_t length_min = 20;
    std::size_t length = 0;
    unsigned kinds = 0;
    for (const char c : value) {
        const auto within = [c](char first, char last) { return c >= first && c <= last; };
        const unsigned kind = (within('a', 'z') ? 1U : 0U) | (within('A', 'Z') ? 2U : 0U) |
                              (within('0', '9') ? 4U : 0U);
        length = kind == 0 ? 0 : length + 1;
        kinds = kind == 0 ? 0 : kinds | kind;
        if (length >= length_min && kinds == 7U) return true;
    }
    return false;
}

}  // namespace

bool may_be_secret(std::string_view key, std::string_view value) {
    if (fold_case(value) == "true" || fold_case(value) == "false") return false;
    const auto words = fold_case(key) + "_";
    if (names_secret(key) || has_any_of(words,
                                        {"dsn",
                                         "hook",
                                         "_login_",
                                         "_basic_",
                                         "_account_",
                                         "_header_",
                                         "_cmd_",
                                         "_command_",
                                         "_script_"}))
        return true;
    // A query, a command with options, JSON, a file, or a header.
    if (has_any_of(value, {"?", "{", "\n", "Bearer ", "Basic "}) || has_option(value)) return true;
    const auto assigns = std::min(value.rfind('='), value.rfind(": "));
    if (assigns != std::string_view::npos && names_secret(value.substr(0, assigns))) return true;
    return has_login(value) || has_any_pair(value) || has_random_word(value);
}

}  // namespace agent::containers
