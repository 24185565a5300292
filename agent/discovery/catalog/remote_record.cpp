#include "agent/discovery/catalog/remote_record.hpp"

#include "agent/cluster/sites/site.hpp"
#include "coord/base/encoding.hpp"

#include <algorithm>

namespace agent::catalog {

std::string remote_path(const RemoteName& name) {
    return std::string(sites::remote_root) + "/" + escape_component(name.service) + "/" +
           instance_name(name.id, name.node) + "@" + name.site;
}

std::optional<RemoteName> parse_remote_path(std::string_view path) {
    auto rest = path;
    const auto take_last = [&rest](char separator) {
        const auto at = std::min(rest.rfind(separator), rest.size());
        const auto last = rest.substr(std::min(at + 1, rest.size()));
        rest = rest.substr(0, at);
        return coord::percent_decode(last).value_or("");
    };
    RemoteName name;
    name.site = take_last('@');
    name.node = take_last('@');
    name.id = take_last('/');
    name.service = take_last('/');
    const bool is_whole =
        !name.service.empty() && !name.id.empty() && !name.node.empty() && is_dns_label(name.site);
    return is_whole && remote_path(name) == path ? std::optional(std::move(name)) : std::nullopt;
}

std::string encode_remote(const InstanceRecord& instance, const NodeRecord& node) {
    return encode(instance, &node) + "\n" + encode(node);
}

RemoteLines split_remote(std::string_view content) {
    const auto end = content.find('\n');
    if (end == std::string_view::npos) return {content, {}};
    return {content.substr(0, end), content.substr(end + 1)};
}

}  // namespace agent::catalog
