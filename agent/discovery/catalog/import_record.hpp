#pragma once
// An instance of another site, as the znode /roster/imported/<service>/<id>@<node>@<site> has it.
//
// Fed by:  the importer of a link.
// Read by: ImportTree.
// Thread:  any; pure functions.
// Holds:   the content is two lines: the JSON of the instance, and that of its node.
// Fails:   a malformed name or content yields no value.

#include "agent/base/model/service.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace agent::catalog {

struct ImportName {
    std::string service;
    std::string id;
    std::string node;
    std::string site;

    bool operator==(const ImportName&) const = default;
};

std::string import_path(const ImportName& name);
std::optional<ImportName> parse_import_path(std::string_view path);

struct ImportLines {
    std::string_view instance;
    std::string_view node;
};

std::string encode_import(const InstanceRecord& instance, const NodeRecord& node);
ImportLines split_import(std::string_view content);

}  // namespace agent::catalog
