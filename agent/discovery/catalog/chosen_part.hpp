#pragma once
// Decides which znodes a catalog reads that does not follow everything: the services that are
// wanted, and the nodes of their instances.
//
// Fed by:  Following, with what is wanted; Catalog, with what its caches report.
// Read by: Catalog.
// Thread:  agent. Pure: it acts through ChosenPartActions and the tree.
// Holds:   a name stands for all its spellings, also for those that appear later. A service is not
//          published before all its instances and their nodes have been read.

#include "agent/discovery/catalog/catalog_tree.hpp"
#include "agent/discovery/catalog/name_list.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace agent::catalog {

struct ChosenPartActions {
    // These begin or end following a znode, by its name in the tree.
    std::function<void(const std::string& child, bool is_followed)> service;
    std::function<void(const std::string& child, bool is_followed)> node;
    std::function<void()> publish_soon;
    // The same for a service below /roster/imported, and the names of all that are there.
    std::function<void(const std::string& child, bool is_followed)> follow_remote = {};
    std::function<void(std::shared_ptr<const NameList> names)> remote_directory = {};
};

class ChosenPart {
public:
    ChosenPart(CatalogTree& tree, ChosenPartActions actions, std::size_t names_max);

    void want_service(std::string_view name, bool is_wanted);
    void want_patterns(std::vector<std::string> patterns);  // names or "prefix*"; replaces the last
    void want_node(const std::string& name, bool is_wanted);
    // See CatalogTree. Does nothing once the service has been read.
    void assume(const std::shared_ptr<const ServiceView>& view) {
        if (unread_services_.contains(view->name)) tree_.assume(view);
    }
    // Whether everything that is wanted has been read.
    [[nodiscard]] bool is_complete() const;
    // Whether the service is followed, but its instances of this site or of others are still missing.
    [[nodiscard]] bool is_unread(const std::string& service) const;

    // For Catalog:
    void restore(const SavedCatalog& saved);
    void listed(std::vector<std::string> children);
    void named(std::string_view child, bool exists);
    void service_read(std::string_view child);
    void node_read(std::string_view child);
    void remote_listed(std::vector<std::string> children);
    void remote_named(std::string_view child, bool exists);
    void remote_read(std::string_view child);
    void settle();  // after each step of a cache
    [[nodiscard]] bool awaits_nodes() const { return !unread_nodes_.empty(); }
    void published(const Publication& publication);

private:
    using Names = std::set<std::string, std::less<>>;

    [[nodiscard]] bool is_wanted(std::string_view service) const;
    void review(const std::string& service);
    void review_remote(const std::string& service);
    void review_matching(std::string_view pattern, bool has_star);
    void set_remote_directory(std::shared_ptr<const NameList> names);
    void review_everything();
    void follow_node(const std::string& name);
    void release_unused_nodes();

    CatalogTree& tree_;
    const ChosenPartActions actions_;
    const std::size_t names_max_;
    std::shared_ptr<const NameList> directory_ = std::make_shared<const NameList>();
    NameList::Changes renamed_;  // since the directory was made
    bool is_listed_ = false;
    std::shared_ptr<const NameList> remote_directory_ = directory_;
    NameList::Changes renamed_remote_;
    Names remote_;  // that are followed
    Names unread_remote_;

    Names wanted_services_;  // in lower case
    std::vector<std::string> patterns_;
    Names wanted_nodes_;
    Names services_;  // that are followed
    Names nodes_;
    bool may_have_unused_nodes_ = false;

    Names unread_services_;
    // Nodes are numbered as they are followed. A service that has been read waits for all up to a
    // number, so that later ones cannot delay it.
    std::uint64_t last_node_ = 0;
    std::map<std::string, std::uint64_t, std::less<>> unread_nodes_;
    std::map<std::string, std::uint64_t, std::less<>> waiting_services_;
    Names just_read_;  // services that have no number yet
};

}  // namespace agent::catalog
