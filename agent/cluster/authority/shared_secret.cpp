#include "agent/cluster/authority/shared_secret.hpp"

#include "agent/base/config/settings/cluster.hpp"
#include "agent/base/net/connect.hpp"
#include "agent/cluster/authority/join_messages.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "coord/base/async.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/parsed.hpp"

#include <boost/asio/io_context.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cassert>
#include <cstddef>
#include <filesystem>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace agent::authority {
namespace {

std::string hmac_of(std::string_view secret, std::string_view message) {
    std::array<unsigned char, EVP_MAX_MD_SIZE> code{};
    unsigned int size = 0;
    const auto* const made = ::HMAC(::EVP_sha256(),
                                    secret.data(),
                                    static_cast<int>(secret.size()),
                                    reinterpret_cast<const unsigned char*>(message.data()),
                                    message.size(),
                                    code.data(),
                                    &size);
    assert(made != nullptr);
    return coord::to_hex({reinterpret_cast<const char*>(made), size});
}

}  // namespace

coord::Parsed<std::string> read_secret(const std::filesystem::path& file) {
    constexpr std::size_t bytes_min = 32;
    constexpr std::size_t different_min = 8;
    auto read = read_credential(file);
    if (!read.value) return read;
    const auto& secret = *read.value;
    const auto token = parse_token(secret.substr(0, secret.find('\n')));
    if (token && !token->terms.empty())
        return {std::nullopt,
                file.string() + ": it has a token for hosts, not the servers' secret"};
    if (secret.size() >= bytes_min &&
        std::set<char>(secret.begin(), secret.end()).size() >= different_min)
        return read;
    return {std::nullopt,
            file.string() + ": the secret needs at least 32 random characters, such as those of "
                            "'head -c 32 /dev/urandom | base64'"};
}

std::string
prove_request(std::string_view secret, std::string_view server_key, const JoinRequest& request) {
    return hmac_of(secret,
                   fmt::format("roster request {} {} {} {} {:016x}",
                               server_key,
                               hash_of(request.node),
                               hash_of(request.certificate),
                               request.address,
                               request.member));
}

std::string prove_server(std::string_view secret, std::string_view server_key) {
    return hmac_of(secret, fmt::format("roster server {}", server_key));
}

bool is_same_proof(std::string_view one, std::string_view other) {
    return one.size() == other.size() && ::CRYPTO_memcmp(one.data(), other.data(), one.size()) == 0;
}

std::string refuse_stranger(const config::ClusterConfig& cluster,
                            std::string_view server_key,
                            const JoinRequest& request) {
    if (cluster.secret_file.empty())
        return "it has no cluster.secret_file: 'roster invite --server' there prints a token";
    const auto secret = read_secret(cluster.secret_file);
    if (!secret.value) return "it cannot use its own cluster.secret_file";
    if (!is_same_proof(request.proof, prove_request(*secret.value, server_key, request)))
        return "the secrets differ: cluster.secret_file must be the same on all servers";
    return {};
}

bool is_known_by_entry(const config::ClusterConfig& cluster, const std::string& entry) {
    return cluster.voters == 0 || std::ranges::count(cluster.servers, entry) > 0;
}

coord::Task<std::string> refuse_place(boost::asio::io_context& io,
                                      const config::ClusterConfig& cluster,
                                      std::string name,
                                      std::string from) {
    if (!is_known_by_entry(cluster, name)) {
        for (const auto& server : cluster.servers) {
            const auto found = co_await net::resolve_host(io, server);
            if (found.value && std::ranges::count(*found.value, from) > 0) co_return std::string();
        }
        co_return fmt::format("its cluster.servers ({}) does not resolve to {}",
                              fmt::join(cluster.servers, ", "),
                              from);
    }
    if (name.empty())
        co_return "it has no cluster.voters, so it admits only the servers that it lists";
    if (std::ranges::find(cluster.servers, name) == cluster.servers.end())
        co_return name + " is not in its cluster.servers";
    const auto found = co_await net::resolve_host(io, name);
    if (!found.value) co_return found.error;
    if (std::ranges::find(*found.value, from) != found.value->end()) co_return std::string();
    co_return fmt::format("{} connects from {}, but its name resolves to {}",
                          name,
                          from,
                          fmt::join(*found.value, ", "));
}

}  // namespace agent::authority
