#include "agent/base/model/secret_text.hpp"

#include "agent/base/model/service.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <functional>
#include <sstream>

namespace agent {
namespace {

// Whether a password may follow this option: as after those of mysql, redis-cli and curl.
bool takes_secret(std::string_view option) {
    constexpr std::array letters{"-a", "-H", "-p", "-P", "-u", "-w"};
    constexpr std::array words{"auth", "header", "key", "pass", "secret", "token", "user"};
    const auto is_in_it = [&](const char* word) { return option.find(word) != std::string::npos; };
    return std::ranges::count(letters, option) > 0 ||
           (option.starts_with('-') && std::ranges::any_of(words, is_in_it));
}

// Returns the part of an argument that may be a secret.
std::string_view find_secret_part(std::string_view before, std::string_view word) {
    if (takes_secret(word.substr(0, 2))) return word.substr(2);
    const auto equals = word.find('=');
    const bool is_option = word.starts_with('-');
    const bool is_value = takes_secret(before) || before == "Bearer" || before.ends_with(':');
    if (!is_option && (is_value || may_be_secret(word))) return word;
    return equals == std::string_view::npos ? std::string_view() : word.substr(equals + 1);
}

// A shell may have split the secret at any of its marks.
void add_pieces(std::vector<std::string>& pieces, std::string_view secret) {
    constexpr std::size_t piece_bytes_min = 4;
    while (!secret.empty()) {
        const auto piece = secret.substr(0, secret.find_first_of("'\"&;|<>():@"));
        secret.remove_prefix(std::min(piece.size() + 1, secret.size()));
        if (piece.size() >= piece_bytes_min && !piece.starts_with('/')) pieces.emplace_back(piece);
    }
}

}  // namespace

bool may_be_key(std::string_view text) {
    constexpr std::size_t key_bytes_min = 20;
    constexpr std::size_t extension_bytes_max = 10;
    constexpr auto none = std::string_view::npos;
    if (text.size() < key_bytes_min) return false;
    if (text.find('\n') != none) return true;
    // Base64 has slashes too, but also many capitals, and nearly always one before the first.
    const auto is_capital = [](char c) { return c >= 'A' && c <= 'Z'; };
    const auto capitals = static_cast<std::size_t>(std::ranges::count_if(text, is_capital));
    const bool has_punctuation = text.find_first_of("-_. ") != none;
    if (!has_punctuation && text.ends_with('=')) return true;
    if (text.starts_with('/') && (has_punctuation || capitals < text.size() / 5)) return false;
    const auto rest = text.substr(text.starts_with('/') ? 1 : 0);
    const auto end = rest.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._:-");
    const bool has_folder = end != none && end > 0 && rest[end] == '/';
    const bool has_extension = text.substr(text.size() - extension_bytes_max).find('.') != none;
    return !has_folder && !has_extension;
}

bool may_be_secret(std::string_view text) {
    const auto at = text.rfind('@');
    const bool has_password = at != std::string_view::npos && text.find(':') < at;
    return has_password || text.find('?') != std::string_view::npos || may_be_key(text);
}

bool may_hold_secret(std::string_view key) {
    constexpr std::array words{"args",
                               "body",
                               "command",
                               "digest",
                               "header",
                               "password",
                               "reload",
                               "run",
                               "secret",
                               "token"};
    auto name = fold_case(key.substr(0, key.find('.')));
    if (name.ends_with("headers") || name.ends_with("secrets")) name.pop_back();
    return name == "script" ||
           std::ranges::any_of(words, [&](const char* word) { return name.ends_with(word); });
}

std::string name_missing_file(std::string_view path) {
    return std::string(
        may_be_key(path) ? "a file whose name is not shown because it may be a secret" : path);
}

std::string name_command(std::string_view line) {
    // Their first two arguments are a verb and a unit. Those of other programs may be passwords.
    constexpr std::array managers{"systemctl", "service", "rc-service"};
    constexpr std::string_view marks = " \t\r\n,=:'\"`\\;&|<>(){}$";
    auto end = std::min(line.find_first_of(marks), line.size());
    if (end < line.size() && line[end] != ' ') return std::string(line.substr(0, end + 1)) + "…";
    const auto program = line.substr(0, end);
    const bool is_manager =
        std::ranges::count(managers, program.substr(program.rfind('/') + 1)) > 0;
    for (int left = is_manager ? 2 : 0; left > 0 && end < line.size(); --left) {
        const auto word = line.substr(end + 1, line.find(' ', end + 1) - end - 1);
        if (word.find_first_of(marks) != std::string_view::npos || word.starts_with('-') ||
            may_be_key(word))
            break;
        end += 1 + word.size();
    }
    return std::string(line.substr(0, end)) + (end < line.size() ? " …" : "");
}

std::string name_arguments(const std::vector<std::string>& args) {
    constexpr std::array shells{"sh", "ash", "bash", "dash", "ksh", "zsh"};
    const std::string_view program = args.front();
    const bool is_line = args.size() == 3 && args[1].starts_with('-') && args[1].ends_with('c') &&
                         std::ranges::count(shells, program.substr(program.rfind('/') + 1)) > 0;
    return name_command(is_line ? args.back() : args.front());
}

std::string hide_arguments(std::string output, const std::vector<std::string>& args) {
    constexpr std::string_view dots = "…";
    std::vector<std::string> pieces;
    std::string before;
    for (const auto& argument : args) {
        std::istringstream words(argument);
        for (std::string word; words >> word; before = word)
            add_pieces(pieces, find_secret_part(before, word));
    }
    // The longest come first, because a password may begin with the user's name.
    std::ranges::sort(pieces, std::greater(), [](const auto& piece) { return piece.size(); });
    for (const auto& piece : pieces)
        for (auto at = output.find(piece); at != std::string::npos;
             at = output.find(piece, at + dots.size()))
            output.replace(at, piece.size(), dots);
    return output;
}

std::string quote_unless_secret(std::string_view text) {
    constexpr std::size_t shown_max = 300;
    if (may_be_secret(text)) return hidden_value;
    return '"' + std::string(text.substr(0, shown_max)) + (text.size() > shown_max ? "…\"" : "\"");
}

}  // namespace agent
