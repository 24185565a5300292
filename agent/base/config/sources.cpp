#include "agent/base/config/sources.hpp"

#include "agent/base/config/settings/sources.hpp"
#include "agent/base/config/table_reader.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/url.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace agent::config {
namespace {

// True for the second word.
Kind<bool> one_of_two(const std::string& first, const std::string& second) {
    return {'"' + first + "\" or \"" + second + '"', [=](const auto& node) -> std::optional<bool> {
                const auto word = node.template value_exact<std::string>();
                if (word != first && word != second) return std::nullopt;
                return word == second;
            }};
}

// As in DOCKER_HOST.
constexpr std::string_view socket_scheme = "unix://";

bool is_socket_path(std::string_view path) {
    if (path.starts_with(socket_scheme)) path.remove_prefix(socket_scheme.size());
    return path.starts_with('/') && path.size() <= 107 && path.find(':') == std::string_view::npos;
}

}  // namespace

void read_containers(TableReader& in, ContainersConfig& containers) {
    in.take("socket",
            containers.socket,
            text_that(R"(the path of a socket, such as "/var/run/docker.sock")", is_socket_path));
    if (containers.socket.starts_with(socket_scheme))
        containers.socket.erase(0, socket_scheme.size());
    in.take("address", containers.uses_own_address, one_of_two("host", "container"));
    in.take("compose", containers.registers_compose, boolean());
    if (!in.has("socket") && (in.has("address") || in.has("compose")))
        in.report("[containers] needs a \"socket\"");
    in.finish();
}

void read_kubernetes(TableReader& in, KubernetesConfig& kubernetes) {
    const auto label = text_that("a name of letters, digits and hyphens", is_dns_label);
    in.take("kubeconfig",
            kubernetes.kubeconfig,
            text_that("an absolute path", [](const auto& path) { return path.starts_with('/'); }));
    in.take("service_account", kubernetes.uses_service_account, boolean());
    in.take("name", kubernetes.name, label);
    in.take("namespace", kubernetes.only_namespace, label);
    in.take("address", kubernetes.uses_node_ports, one_of_two("pod", "node"));
    const bool has_options = in.has("name") || in.has("namespace") || in.has("address");
    if (kubernetes.uses_service_account && in.has("kubeconfig"))
        in.report(R"(remove "kubeconfig" or "service_account")", "service_account");
    if (has_options && !in.has("kubeconfig") && !in.has("service_account"))
        in.report(R"([kubernetes] needs a "kubeconfig", or service_account = true)");
    in.finish();
}

void read_consul(TableReader& in, ConsulConfig& consul) {
    const auto path = text_that("an absolute path", [](const std::string& file) {
        return file.starts_with('/') && path_of_secret().convert(toml::value(file));
    });
    // The errors do not quote these two, because they may have secrets.
    in.take("url", consul.url, text());
    in.take("token", consul.token, text());
    in.take("token_file", consul.token_file, path);
    in.take("ca_file", consul.ca_file, path);
    in.take("cert_file", consul.cert_file, path);
    in.take("key_file", consul.key_file, path);
    in.take("tls_server_name", consul.tls_server_name, text());
    const auto url = net::parse_url(consul.url);
    const bool has_tls = in.has("ca_file") || in.has("cert_file") || in.has("tls_server_name");
    const bool is_used = in.has("url") || in.has("token") || in.has("token_file") || has_tls;
    if (is_used && (!url || url->scheme == net::Url::Scheme::unix_socket ||
                    consul.url.find_first_of("?#") != std::string::npos))
        in.report(R"([consul] needs a "url" such as "http://10.0.0.1:8500")", "url");
    else if (has_tls && url && url->scheme != net::Url::Scheme::https)
        in.report(R"(certificates need a "url" with https)", "url");
    if (in.has("token") && in.has("token_file"))
        in.report(R"(remove "token" or "token_file")", "token");
    if (in.has("cert_file") != in.has("key_file"))
        in.report(R"("cert_file" and "key_file" need each other)");
    in.finish();
}

}  // namespace agent::config
