#include "agent/discovery/catalog/import_record.hpp"

#include "agent/cluster/sites/site.hpp"
#include "coord/base/encoding.hpp"

#include <algorithm>

namespace agent::catalog {

std::string import_path(const ImportName& name) {
    return std::string(sites::imports_root) + "/" + escape_component(name.service) + "/" +
           instance_name(name.id, name.node) + "@" + name.site;
}

std::optional<ImportName> parse_import_path(std::string_view path) {
    auto rest = path;
    const auto take_last = [&rest](char separator) {
        const auto at = std::min(rest.rfind(separator), rest.size());
        const auto last = rest.substr(std::min(at + 1, rest.size()));
        rest = rest.substr(0, at);
        return coord::percent_decode(last).value_or("");
    };
    ImportName name;
    name.site = take_last('@');
    name.node = take_last('@');
    name.id = take_last('/');
    name.service = take_last('/');
    const bool is_whole =
        !name.service.empty() && !name.id.empty() && !name.node.empty() && is_dns_label(name.site);
    return is_whole && import_path(name) == path ? std::optional(std::move(name)) : std::nullopt;
}

std::string encode_import(const InstanceRecord& instance, const NodeRecord& node) {
    return encode(instance, &node) + "\n" + encode(node);
}

ImportLines split_import(std::string_view content) {
    const auto end = content.find('\n');
    if (end == std::string_view::npos) return {content, {}};
    return {content.substr(0, end), content.substr(end + 1)};
}

}  // namespace agent::catalog
