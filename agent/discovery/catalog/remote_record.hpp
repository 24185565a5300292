#pragma once
// An instance of another site, as the znode /roster/imported/<service>/<id>@<node>@<site> has it.
//
// Fed by:  the receiver of a link.
// Read by: RemoteTree.
// Thread:  any; pure functions.
// Holds:   the content is two lines: the JSON of the instance, and that of its node.
// Fails:   a malformed name or content yields no value.

#include "agent/base/model/service.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace agent::catalog {

struct RemoteName {
    std::string service;
    std::string id;
    std::string node;
    std::string site;

    bool operator==(const RemoteName&) const = default;
};

std::string remote_path(const RemoteName& name);
std::optional<RemoteName> parse_remote_path(std::string_view path);

struct RemoteLines {
    std::string_view instance;
    std::string_view node;
};

std::string encode_remote(const InstanceRecord& instance, const NodeRecord& node);
RemoteLines split_remote(std::string_view content);

}  // namespace agent::catalog
