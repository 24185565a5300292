#include "agent/base/config/dns_keys.hpp"

#include "agent/base/config/texts.hpp"
#include "agent/base/config/tsig_keys.hpp"
#include "agent/base/net/endpoint.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <openssl/evp.h>
#include <utility>

namespace agent::config {
namespace {

constexpr std::size_t secret_base64_bytes_max = 4096;

bool is_algorithm(std::string_view text) {
    constexpr std::array<std::string_view, 5> known{
        "hmac-sha1", "hmac-sha224", "hmac-sha256", "hmac-sha384", "hmac-sha512"};
    return std::find(known.begin(), known.end(), text) != known.end();
}

// "*", or labels that a name below the domain can have, the first of which may be "*".
bool is_update_pattern(std::string_view text) {
    constexpr std::size_t label_bytes_max = 63;
    if (text == "*") return true;
    if (text.starts_with("*.")) text.remove_prefix(2);
    if (text.find_first_of("* ") != std::string_view::npos) return false;
    for (;;) {
        const auto label = text.substr(0, text.find('.'));
        if (label.empty() || label.size() > label_bytes_max) return false;
        if (label.size() == text.size()) return true;
        text.remove_prefix(label.size() + 1);
    }
}

std::string without_space(std::string text) {
    std::erase_if(text, [](char c) { return c == ' ' || c == '\n' || c == '\r' || c == '\t'; });
    return text;
}

// "name" and "algorithm" may be left out if the file has them.
std::optional<Secret>
read_secret_file(TableReader& in, const std::filesystem::path& file, DnsKeyConfig& key) {
    constexpr std::size_t file_bytes_max = 65'536;
    std::ifstream from(file, std::ios::binary);
    std::string text(file_bytes_max + 1, '\0');
    from.read(text.data(), static_cast<std::streamsize>(text.size()));
    text.resize(static_cast<std::size_t>(from.gcount()));
    const auto report = [&](const std::string& why) {
        in.report("\"secret_file\": " + file.string() + " " + why, "secret_file");
        return std::nullopt;
    };
    const auto decoded = to_utf8(std::move(text));
    const auto keys = decoded ? read_tsig_keys(*decoded) : std::vector<TsigKey>();
    const auto is_meant = [&](const TsigKey& one) {
        return key.name.empty() ? keys.size() == 1 : one.name.empty() || one.name == key.name;
    };
    const auto found = std::find_if(keys.begin(), keys.end(), is_meant);
    if (keys.empty()) return report("is unreadable or not base64");
    if (found == keys.end())
        return report("has no key \"" + key.name + "\", but \"" + keys.front().name + "\"");
    if (key.name.empty()) key.name = found->name;
    const auto& algorithm = found->algorithm;
    if (!algorithm.empty() && in.has("algorithm") && algorithm != key.algorithm)
        return report("has a key for " + algorithm + ", not for " + key.algorithm);
    if (!algorithm.empty() && !is_algorithm(algorithm))
        return report("has a key for " + algorithm + ", which is not supported");
    if (!algorithm.empty()) key.algorithm = algorithm;
    auto secret = parse_secret(without_space(found->secret));
    if (!secret) return report("is unreadable or not base64");
    return secret;
}

// The error does not quote the secret, because errors are logged.
std::optional<Secret> take_secret(TableReader& in) {
    std::string base64;
    in.take("secret", base64, text());
    auto secret = parse_secret(without_space(std::move(base64)));
    if (!secret && in.has("secret")) {
        in.report("\"secret\" must be base64, as printed by tsig-keygen", "secret");
    }
    return secret;
}

DnsKeyConfig read_key(TableReader& in) {
    DnsKeyConfig key;
    in.take("name", key.name, text_that("the name of a key", [](const auto& name) {
                return !name.empty();
            }));
    in.take(
        "algorithm",
        key.algorithm,
        text_that("hmac-sha256, hmac-sha512, hmac-sha384, hmac-sha224 or hmac-sha1", is_algorithm));
    in.take("mac_bits_min", key.mac_bits_min, integer<std::size_t>(80, 512));
    auto secret = take_secret(in);
    std::string file;
    const auto errors_before = in.error_count();
    in.take("secret_file", file, path_of_secret());
    in.finish();
    if (in.has("secret") == in.has("secret_file")) {
        in.report("a dns.key needs either \"secret\" or \"secret_file\"");
    } else if (in.error_count() == errors_before && in.has("secret_file")) {
        secret = read_secret_file(in, file, key);
    }
    if (key.name.empty()) in.report("a dns.key needs a \"name\"");
    if (secret) key.secret = std::move(*secret);
    return key;
}

}  // namespace

std::optional<Secret> parse_secret(std::string_view base64) {
    if (base64.empty() || base64.size() % 4 != 0 || base64.size() > secret_base64_bytes_max) {
        return std::nullopt;
    }
    const auto padding = base64.size() - std::min(base64.find('='), base64.size());
    if (padding > 2) return std::nullopt;
    Secret secret;
    secret.octets.resize(base64.size() / 4 * 3);
    const int decoded = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(secret.octets.data()),
                                        reinterpret_cast<const unsigned char*>(base64.data()),
                                        static_cast<int>(base64.size()));
    if (decoded < 0) return std::nullopt;
    secret.octets.resize(secret.octets.size() - padding);
    return secret;
}

void read_dns_keys(TableReader& in, DnsConfig& dns) {
    DeclaredIds names("dns.key");
    for (const auto* table : in.take_tables("key")) {
        auto reader = in.inner(*table, "key");
        dns.keys.push_back(read_key(reader));
        names.declare(dns.keys.back().name, reader);
    }
}

void read_dns_updates(TableReader& in, DnsConfig& dns) {
    constexpr std::chrono::seconds lease_min{1};
    constexpr std::chrono::seconds lease_max = std::chrono::hours(24 * 365);
    for (const auto* table : in.take_tables("update")) {
        auto reader = in.inner(*table, "update");
        auto& update = dns.updates.emplace_back();
        reader.take("key", update.key, text_that("the name of a dns.key", [&](const auto& name) {
                        return std::any_of(dns.keys.begin(), dns.keys.end(), [&](const auto& key) {
                            return key.name == name;
                        });
                    }));
        reader.take_one_or_list(
            "names",
            update.names,
            text_that("a name below the domain, \"*\", or \"*.\" and a name", is_update_pattern));
        reader.take_one_or_list("reverse",
                                update.reverse,
                                text_that("a prefix such as \"10.0.0.0/8\"", net::is_ip_prefix));
        reader.take("lease", update.lease, duration<std::chrono::seconds>(lease_min, lease_max));
        reader.take("may_remove_registered", update.may_remove_registered, boolean());
        reader.finish();
        if (!reader.has("key")) reader.report("a dns.update needs a \"key\"");
        if (!reader.has("names") && !reader.has("reverse")) {
            reader.report("a dns.update needs \"names\" or \"reverse\"");
        }
    }
}

}  // namespace agent::config
