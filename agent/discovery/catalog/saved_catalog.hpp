#pragma once
// The catalog as a file, so that an agent can answer before it has reached its core.
//
// Fed by:  CatalogKeeper, with what was published last; its file, at the next start.
// Read by: Catalog and DynamicNames, which answer from it until they have read everything.
// Thread:  any; these are values.
// Holds:   a decoded catalog is in the order that Catalog keeps.
// Fails:   damaged data, or data in another format, yields an error message.

#include "agent/discovery/catalog/views.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::catalog {

struct SavedCatalog {
    std::string ensemble;       // whose catalog it is
    std::int64_t saved_ms = 0;  // since 1970
    CatalogIndex index{};
    std::vector<std::shared_ptr<const NodeView>> nodes;        // by name
    std::vector<std::shared_ptr<const ServiceView>> services;  // by name
    // Names created by DNS UPDATE, with the content of their znodes.
    std::vector<std::pair<std::string, std::string>> dynamic_names;
    std::string acl;  // tokens, policies and roles: see AclTable
    // Only if the agent follows what its host asks for:
    std::shared_ptr<const NameList> directory = {};
    std::vector<std::pair<std::string, std::int64_t>> asked = {};  // and for how many more ms
    // Only in a cluster that is linked to others:
    std::shared_ptr<const sites::Sites> sites = {};
    std::vector<std::shared_ptr<const ServiceView>> remote = {};  // whole views, by name
    std::shared_ptr<const NameList> remote_directory = {};        // as `directory`
    // CatalogKeeper sets these when it loads the file. The ages differ only after a boot, when the
    // time of day gives the likely age.
    std::chrono::milliseconds age_min{0};
    std::chrono::milliseconds likely_age{0};
    bool is_of_earlier_boot = false;
};

// Returns these services and nodes, and the nodes of their instances. Held instances look as if they
// were registered: whoever misses them later lets its own guard decide. For a whole view, set
// `sites` in the result.
SavedCatalog collect(std::vector<std::shared_ptr<const ServiceView>> services,
                     const std::vector<std::shared_ptr<const NodeView>>& nodes);

// Takes splits and warm-ups out, for a reader of a release before 0.6.0.
void remove_steering(SavedCatalog& catalog);

// Returns `services`, with the whole view of each that other sites have, and those of other sites alone.
std::vector<std::shared_ptr<const ServiceView>> list_whole(const SavedCatalog& catalog);

std::string encode(const SavedCatalog& catalog);
// The same in pieces, which do not come in order: a million instances would take 250 MB at once.
using WriteAt = std::function<void(std::size_t offset, std::string_view octets)>;
void encode(const SavedCatalog& catalog, const WriteAt& write_at);
Parsed<SavedCatalog> decode_catalog(std::string_view octets);

}  // namespace agent::catalog
