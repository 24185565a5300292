#pragma once
// Splits a URL into the parts that a request needs.
//
// Fed by:  http_client; config, to validate the URLs of checks.
// Thread:  any; pure functions.
// Source:  RFC 3986, simplified: the fragment is dropped, and path segments are not rewritten.
//          Spaces and accents are percent-encoded. parse_target() reads the host and the port.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace agent::net {

struct Url {
    enum class Scheme { http, https, unix_socket };

    Scheme scheme = Scheme::http;
    std::string host;  // without brackets; the socket's path for unix_socket
    std::uint16_t port = 80;
    std::string credentials;   // "user:password", percent-decoded; empty: none
    std::string target = "/";  // path and query, as they go into the request line

    // The value of the Host header: with brackets, and with the port unless it is the scheme's
    // default.
    [[nodiscard]] std::string authority() const;
    bool operator==(const Url&) const = default;
};

// "http://host:80/path?query", "https://…", "unix:/path/to.sock:/v1/…", "unix:/path/to.sock".
std::optional<Url> parse_url(std::string_view text);
std::string format(const Url& url);  // without the credentials

// Returns the URL without its credentials, and without the query, which may contain a token.
std::string without_secrets(std::string_view url);

// Resolves a Location header, which has an absolute URL or a path, against `base`. RFC 3986 §5.2,
// simplified.
std::optional<Url> resolve(const Url& base, std::string_view location);

}  // namespace agent::net
