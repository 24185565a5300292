#include "agent/base/config/sources.hpp"

#include "agent/base/config/settings/sources.hpp"
#include "agent/base/config/table_reader.hpp"
#include "agent/base/model/service.hpp"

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

}  // namespace agent::config
