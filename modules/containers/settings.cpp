#include "modules/containers/settings.hpp"

#include "agent/base/config/table_reader.hpp"

#include <string_view>

namespace agent::containers {
namespace {

// As in DOCKER_HOST.
constexpr std::string_view socket_scheme = "unix://";

bool is_socket_path(std::string_view path) {
    if (path.starts_with(socket_scheme)) path.remove_prefix(socket_scheme.size());
    return path.starts_with('/') && path.size() <= 107 && path.find(':') == std::string_view::npos;
}

void read_keys(config::TableReader& in, Settings& containers) {
    in.take("socket",
            containers.socket,
            config::text_that(R"(the path of a socket, such as "/var/run/docker.sock")",
                              is_socket_path));
    if (containers.socket.starts_with(socket_scheme))
        containers.socket.erase(0, socket_scheme.size());
    in.take("address", containers.uses_own_address, config::one_of_two("host", "container"));
    in.take("compose", containers.registers_compose, config::boolean());
    if (!in.has("socket") && (in.has("address") || in.has("compose")))
        in.report("[containers] needs a \"socket\"");
    in.finish();
}

}  // namespace

void read_settings(config::TableReader& top, config::Config& config) {
    auto& settings = config.modules.edit<Settings>();
    config::read_section(top, "containers", settings, read_keys);
    config.follows_containers = !settings.socket.empty();
}

}  // namespace agent::containers
