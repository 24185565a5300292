#include "agent/discovery/catalog/chosen_part.hpp"

#include "agent/discovery/catalog/any_case.hpp"

#include <algorithm>
#include <utility>

namespace agent::catalog {
namespace {

std::shared_ptr<const NameList> list_children(std::vector<std::string> children, std::size_t max) {
    std::vector<std::string_view> names;
    names.reserve(children.size());
    for (auto& child : children) {
        auto name = read_component(child);
        if (name && names.size() < max) names.push_back(child = std::move(*name));
    }
    return std::make_shared<const NameList>(std::move(names));
}

}  // namespace

ChosenPart::ChosenPart(CatalogTree& tree, ChosenPartActions actions, std::size_t names_max)
    : tree_(tree), actions_(std::move(actions)), names_max_(names_max) {
    tree_.set_directory(directory_);
    tree_.on_node_named([this](const auto& node) { follow_node(node); });
}

// ---- what is wanted

void ChosenPart::want_service(std::string_view name, bool is_wanted) {
    if (is_wanted)
        wanted_services_.insert(fold_case(name));
    else
        wanted_services_.erase(fold_case(name));
    review_matching(name, false);
}

void ChosenPart::want_patterns(std::vector<std::string> patterns) {
    patterns_ = std::move(patterns);
    review_everything();
}

void ChosenPart::want_node(const std::string& name, bool is_wanted) {
    if (is_wanted) {
        wanted_nodes_.insert(name);
        return follow_node(name);
    }
    wanted_nodes_.erase(name);
    may_have_unused_nodes_ = true;
    actions_.publish_soon();
}

bool ChosenPart::is_wanted(std::string_view service) const {
    const auto covers_it = [service](const auto& pattern) { return covers(pattern, service); };
    return wanted_services_.contains(fold_case(service)) ||
           std::any_of(patterns_.begin(), patterns_.end(), covers_it);
}

bool ChosenPart::is_complete() const {
    return is_listed_ && unread_services_.empty() && just_read_.empty() &&
           waiting_services_.empty() && unread_nodes_.empty() && unread_remote_.empty();
}

bool ChosenPart::is_unread(const std::string& service) const {
    return unread_remote_.contains(service) || unread_services_.contains(service) ||
           just_read_.contains(service) || waiting_services_.contains(service);
}

// ---- what is followed

// A service whose znode is gone stays as long as the guard holds instances of it.
void ChosenPart::review(const std::string& service) {
    const bool is_followed = services_.contains(service);
    const bool exists =
        directory_->contains(service) || (is_followed && tree_.find_service(service));
    if ((exists && is_wanted(service)) == is_followed) return;
    if (!is_followed) {
        services_.insert(service);
        unread_services_.insert(service);
        tree_.withhold(service);
        return actions_.service(escape_component(service), true);
    }
    for (auto* names : {&services_, &unread_services_, &just_read_}) names->erase(service);
    waiting_services_.erase(service);
    may_have_unused_nodes_ = true;
    tree_.drop_service(service);
    actions_.service(escape_component(service), false);
    actions_.publish_soon();
}

void ChosenPart::review_remote(const std::string& service) {
    const bool is_due = remote_directory_->contains(service) && is_wanted(service);
    if (is_due == remote_.contains(service)) return;
    for (auto* names : {&remote_, &unread_remote_}) {
        if (is_due)
            names->insert(service);
        else
            names->erase(service);
    }
    actions_.follow_remote(escape_component(service), is_due);
    if (!is_due) actions_.publish_soon();
}

void ChosenPart::review_matching(std::string_view pattern, bool has_star) {
    const auto find_in = [&](const NameList& names) {
        return has_star ? names.starting_with(pattern.substr(0, pattern.size() - 1))
                        : names.spellings(pattern);
    };
    for (const auto service : find_in(*directory_)) review(std::string(service));
    for (const auto service : find_in(*remote_directory_)) review_remote(std::string(service));
}

void ChosenPart::review_everything() {
    for (const auto& service : Names(services_)) review(service);
    for (const auto& service : Names(remote_)) review_remote(service);
    for (const auto& name : wanted_services_) review_matching(name, false);
    for (const auto& pattern : patterns_) review_matching(pattern, pattern.ends_with('*'));
}

void ChosenPart::set_remote_directory(std::shared_ptr<const NameList> names) {
    remote_directory_ = std::move(names);
    actions_.remote_directory(remote_directory_);
}

void ChosenPart::follow_node(const std::string& name) {
    if (name.empty() || !nodes_.insert(name).second) return;
    unread_nodes_.emplace(name, ++last_node_);
    actions_.node(escape_component(name), true);
}

// The tree counts the instances of a node only when it publishes them.
void ChosenPart::release_unused_nodes() {
    if (!is_complete() || !std::exchange(may_have_unused_nodes_, false)) return;
    const auto released = std::erase_if(nodes_, [this](const auto& node) {
        if (wanted_nodes_.contains(node) || tree_.has_instances_on(node)) return false;
        tree_.drop_node(node);
        actions_.node(escape_component(node), false);
        return true;
    });
    if (released > 0) actions_.publish_soon();
}

// ---- what the caches report

void ChosenPart::restore(const SavedCatalog& saved) {
    if (saved.directory) directory_ = saved.directory;
    tree_.set_directory(directory_);
    for (const auto& service : saved.services) {
        services_.insert(service->name);
        actions_.service(escape_component(service->name), true);
    }
    for (const auto& node : saved.nodes) follow_node(node->record.name);
    if (saved.remote_directory) set_remote_directory(saved.remote_directory);
    for (const auto& service : saved.remote) {
        remote_.insert(service->name);
        actions_.follow_remote(escape_component(service->name), true);
    }
}

void ChosenPart::listed(std::vector<std::string> children) {
    directory_ = list_children(std::move(children), names_max_);
    renamed_.clear();
    is_listed_ = true;
    tree_.set_directory(directory_);
    review_everything();
}

void ChosenPart::named(std::string_view child, bool exists) {
    const auto name = read_component(child);
    const bool has_room = directory_->size() + renamed_.size() < names_max_;
    if (name && (has_room || !exists)) renamed_.insert_or_assign(*name, exists);
}

void ChosenPart::service_read(std::string_view child) {
    const auto name = read_component(child);
    if (name && unread_services_.erase(*name) > 0) just_read_.insert(*name);
}

void ChosenPart::node_read(std::string_view child) {
    if (const auto name = read_component(child)) unread_nodes_.erase(*name);
}

void ChosenPart::remote_listed(std::vector<std::string> children) {
    renamed_remote_.clear();
    set_remote_directory(list_children(std::move(children), names_max_));
    review_everything();
}

void ChosenPart::remote_named(std::string_view child, bool exists) {
    const auto name = read_component(child);
    const bool has_room = remote_directory_->size() + renamed_remote_.size() < names_max_;
    if (name && (has_room || !exists)) renamed_remote_.insert_or_assign(*name, exists);
}

void ChosenPart::remote_read(std::string_view child) {
    if (const auto name = read_component(child)) unread_remote_.erase(*name);
}

void ChosenPart::settle() {
    if (!renamed_remote_.empty()) {
        set_remote_directory(
            std::make_shared<const NameList>(remote_directory_->with(renamed_remote_)));
        for (const auto& [service, exists] : std::exchange(renamed_remote_, {}))
            review_remote(service);
    }
    if (!renamed_.empty()) {
        directory_ = std::make_shared<const NameList>(directory_->with(renamed_));
        tree_.set_directory(directory_);
        for (const auto& [service, exists] : std::exchange(renamed_, {})) review(service);
    }
    for (const auto& service : std::exchange(just_read_, {}))
        waiting_services_.emplace(service, last_node_);
    if (waiting_services_.empty()) return;
    auto first_unread = last_node_ + 1;
    for (const auto& [node, number] : unread_nodes_) first_unread = std::min(first_unread, number);
    std::erase_if(waiting_services_, [&](const auto& waiting) {
        if (waiting.second >= first_unread) return false;
        tree_.release(waiting.first);
        return true;
    });
}

void ChosenPart::published(const Publication& publication) {
    may_have_unused_nodes_ = may_have_unused_nodes_ || !publication.services.empty();
    for (const auto& [before, after] : publication.services)
        if (!after) review(before->name);
    // After a change of the connection, the tree may have changes that it has not published.
    if (tree_.is_published()) release_unused_nodes();
}

}  // namespace agent::catalog
