#include "agent/cluster/authority/join_token.hpp"

#include "agent/base/config/cluster.hpp"
#include "agent/base/config/config_error.hpp"
#include "agent/base/config/file.hpp"
#include "agent/base/config/texts.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/base/net/endpoint.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/parsed.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cassert>
#include <filesystem>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <sstream>
#include <system_error>
#include <utility>
#include <variant>
#include <vector>

namespace agent::authority {
namespace {

constexpr char of_invitation = 1;  // the versions of the format
constexpr char of_host_token = 2;
constexpr std::size_t checksum_bytes = 4;
constexpr std::size_t fixed_bytes = 2 + 2 * token_part_bytes;  // version, role, authority, secret
constexpr std::size_t text_bytes_max = 2048;

std::string sha256(std::string_view bytes) {
    std::array<unsigned char, EVP_MAX_MD_SIZE> hash{};
    unsigned int size = 0;
    ::EVP_Digest(bytes.data(), bytes.size(), hash.data(), &size, ::EVP_sha256(), nullptr);
    return {reinterpret_cast<const char*>(hash.data()), size};
}

std::string from_hex(const std::string& text) {
    std::string bytes(text.size() / 2, '\0');
    std::size_t size = 0;
    auto* const out = reinterpret_cast<unsigned char*>(bytes.data());
    const bool read = ::OPENSSL_hexstr2buf_ex(out, bytes.size(), &size, text.c_str(), '\0') == 1;
    assert(read && size == bytes.size());
    return bytes;
}

// A token is pasted, or read from a file that an editor has saved.
std::string_view bare_token(std::string_view text) {
    constexpr std::string_view spaces = " \t\r\n";
    text = coord::without_byte_order_mark(text);
    text.remove_prefix(std::min(text.find_first_not_of(spaces), text.size()));
    return text.substr(0, text.find_last_not_of(spaces) + 1);
}

}  // namespace

std::string format(const TokenTerms& terms) {
    return fmt::format(
        "{}:{}:{}", terms.name, terms.is_disposable ? "disposable" : "lasting", terms.until_ms);
}

std::optional<TokenTerms> parse_terms(std::string_view text) {
    const TokenTerms terms{std::string(text.substr(0, text.find(':'))),
                           text.find(":disposable:") != std::string_view::npos,
                           net::parse_decimal(text.substr(text.rfind(':') + 1)).value_or(0)};
    const bool is_whole = config::is_token_name(terms.name) && format(terms) == text;
    return is_whole ? std::optional(terms) : std::nullopt;
}

std::string format(const JoinToken& token) {
    std::string bytes{token.terms.empty() ? of_invitation : of_host_token,
                      static_cast<char>(token.role)};
    bytes += from_hex(token.authority) + from_hex(token.secret);
    bytes += (token.terms.empty() ? "" : token.terms + "@") + token.address;
    while ((bytes.size() + checksum_bytes) % 3 != 0) bytes += ' ';  // No "=" at the end.
    bytes += sha256(bytes).substr(0, checksum_bytes);
    return coord::to_base64(bytes);
}

std::optional<JoinToken> parse_token(std::string_view text) {
    text = bare_token(text);
    if (text.size() > text_bytes_max) return std::nullopt;
    const auto bytes = coord::from_base64(text).value_or("");
    if (bytes.size() < fixed_bytes + checksum_bytes) return std::nullopt;
    if (bytes.front() != of_invitation && bytes.front() != of_host_token) return std::nullopt;
    const std::string_view content(bytes.data(), bytes.size() - checksum_bytes);
    if (!bytes.ends_with(sha256(content).substr(0, checksum_bytes))) return std::nullopt;
    JoinToken token;
    if (content[1] > static_cast<char>(HostRole::server) || content[1] < 0) return std::nullopt;
    token.role = static_cast<HostRole>(content[1]);
    token.authority = coord::to_hex(content.substr(2, token_part_bytes));
    token.secret = coord::to_hex(content.substr(2 + token_part_bytes, token_part_bytes));
    token.address = content.substr(fixed_bytes, content.find_last_not_of(' ') + 1 - fixed_bytes);
    if (bytes.front() == of_host_token) {
        const auto end = token.address.find('@');
        token.terms = token.address.substr(0, end);
        if (end == std::string::npos || token.role != HostRole::agent || !parse_terms(token.terms))
            return std::nullopt;
        token.address.erase(0, end + 1);
    }
    const auto is_server = [](const std::string& server) {
        const auto place = net::parse_host_port(server);
        return place && net::is_host(place->host) && place->port != 0;
    };
    if ((token.address.empty() && token.terms.empty()) ||
        !std::ranges::all_of(servers_of(token), is_server))
        return std::nullopt;
    return token;
}

std::vector<std::string> servers_of(const JoinToken& token) {
    std::vector<std::string> servers;
    std::istringstream in(token.address);
    for (std::string server; std::getline(in, server, ',');) servers.push_back(server);
    return servers;
}

coord::Parsed<std::string> read_credential(const std::filesystem::path& file) {
    std::error_code missing;
    if (std::filesystem::is_other(file, missing))  // A pipe would block the agent.
        return {std::nullopt, file.string() + ": is not a regular file"};
    const auto read = config::read_text(file);
    if (const auto* errors = std::get_if<std::vector<config::ConfigError>>(&read))
        return {std::nullopt, config::format(errors->front())};
    return {std::string(bare_token(std::get<config::ConfigText>(read).text)), {}};
}

coord::Parsed<std::vector<JoinToken>> read_tokens(const std::filesystem::path& file) {
    constexpr std::size_t tokens_max = 4;  // Servers allow ten failures a minute.
    auto text = read_credential(file);
    if (!text.value) return {std::nullopt, std::move(text.error)};
    std::vector<JoinToken> tokens;
    std::istringstream in(*text.value);
    for (std::string line; std::getline(in, line);) {
        if (bare_token(line).empty() || line.starts_with('#')) continue;
        auto token = parse_token(line);
        if (!token && !tokens.empty())
            return {std::nullopt,
                    file.string() + ": a line after the first token is not a complete token"};
        if (!token) break;
        tokens.insert(tokens.begin(), std::move(*token));
        if (tokens.size() > tokens_max)
            return {std::nullopt, file.string() + ": it has more than four tokens"};
    }
    if (!tokens.empty()) return {std::move(tokens), {}};
    return {std::nullopt,
            file.string() + ": it does not contain a complete token from 'roster invite'"};
}

std::string make_secret() {
    std::array<unsigned char, token_part_bytes> bytes{};
    const bool drawn = ::RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) == 1;
    assert(drawn);
    return coord::to_hex({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

std::string hash_of(std::string_view secret) { return coord::to_hex(sha256(secret)); }

}  // namespace agent::authority
