#include "agent/base/net/core_access.hpp"

#include <boost/json.hpp>

#include <string>

namespace agent::net {

namespace json = boost::json;

json::object encode_core_access(const coord::ClientOptions& options) {
    json::object to{{"Connect", options.connect}};
    if (!options.tls) return to;
    to["TLS"] = json::object{{"CAFile", options.tls->files.authorities.native()},
                             {"CertFile", options.tls->files.certificate.native()},
                             {"KeyFile", options.tls->files.key.native()},
                             {"ServerName", options.tls->server_name}};
    return to;
}

std::optional<coord::ClientOptions> decode_core_access(std::string_view text) {
    json::error_code error;
    const auto value = json::parse({text.data(), text.size()}, error);
    const auto* from = error ? nullptr : value.if_object();
    const auto read = [](const json::object& object, std::string_view key) -> std::string {
        const auto* found = object.if_contains(key);
        return found != nullptr && found->is_string() ? std::string(found->get_string()) : "";
    };
    coord::ClientOptions options;
    if (from != nullptr) options.connect = read(*from, "Connect");
    if (options.connect.empty()) return std::nullopt;
    const auto* found = from->if_contains("TLS");
    const auto* tls = found == nullptr ? nullptr : found->if_object();
    if (tls == nullptr) return options;
    options.tls.emplace();
    options.tls->files.authorities = read(*tls, "CAFile");
    options.tls->files.certificate = read(*tls, "CertFile");
    options.tls->files.key = read(*tls, "KeyFile");
    options.tls->server_name = read(*tls, "ServerName");
    return options;
}

}  // namespace agent::net
