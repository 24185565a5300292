#pragma once
// Compiles any one name of a service: its own, and those of its tags, ports, bindings and instances.
//
// Fed by:  ServiceVersion, for a question; ServiceNames, for the draft of the zone.
// Thread:  any, but one at a time for each object.
// Holds:   a name exists even if no instance is healthy. Data that names share is derived at the
//          first use, and kept. Labels are one tag with dots only if they are no set of tags.
// Fails:   names that DNS cannot represent or that exceed a limit are left out and counted.

#include "agent/consul/query.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "dns/names/alias_loops.hpp"
#include "dns/names/compilation.hpp"
#include "dns/names/name_records.hpp"
#include "dns/names/selection.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace dns {

// The inputs of a service's names.
struct ServiceContent {
    // By name. Services whose names differ only in case share one DNS name, which answers for all.
    std::vector<std::shared_ptr<const agent::catalog::ServiceView>> views;
    AliasLoops::Addresses looping;     // Instances with these addresses get their node's instead.
    std::shared_ptr<const Tags> tags;  // that have a name; null: none
    bool is_browsable = false;
    agent::catalog::Where where =
        {};  // Unless it is this site, there is one view, and it is whole.

    [[nodiscard]] const std::string& name() const { return views.front()->name; }
    // Returns the label of `where` in names; empty for this site.
    [[nodiscard]] std::string_view site() const;
    [[nodiscard]] std::size_t instances() const;
    [[nodiscard]] bool has_tag(std::string_view tag) const;
    // Whether the labels are few enough for a set of tags, and each is a tag.
    [[nodiscard]] bool may_combine(const Tags& labels) const;
    // Whether the labels are a tag, or its last parts: v1.0.1, 0.1 or 1.
    [[nodiscard]] bool is_end_of_tag(const Tags& labels) const;
    // False if it is clear without the instances that there is no such name.
    [[nodiscard]] bool may_have_below(std::string_view key) const;
    // Returns the instance without its address if that is one of `looping`; otherwise nothing.
    [[nodiscard]] std::optional<agent::catalog::InstanceView>
    without_loop(const agent::catalog::InstanceView& instance) const;
};

class ServiceRecords {
public:
    // `content` must live during each call. `earlier` is another version of the service, for the
    // same question: the blocks of instances that both have are not read again.
    ServiceRecords(Compilation& compilation,
                   const ServiceContent& content,
                   agent::verdict::Question question,
                   const ServiceRecords* earlier = nullptr);

    AnswerSet compile_own(const Kinds& wanted);
    AnswerSet compile_query(const agent::consul::PreparedQuery& query, const Kinds& wanted);
    // These take keys for which ServiceContent::may_have_below() is true.
    bool has_below(std::string_view key);
    Labels usual_key(std::string_view key);  // with several tags, they are sorted and distinct
    AnswerSet compile_below(std::string_view key, const Kinds& wanted);  // if has_below()
    // Returns all keys for which has_below() is true, except some that never have records.
    std::set<Labels> keys_below();

private:
    using Candidates = std::vector<const Candidate*>;
    using Views = std::vector<agent::catalog::InstanceView>;
    struct Block {
        std::shared_ptr<const Views> instances;
        std::string site;                                                   // empty: this one
        std::vector<std::unique_ptr<agent::catalog::InstanceView>> copies;  // see without_loop()
        std::vector<Candidate> candidates;
    };
    struct ByTags {
        bool operator()(const Tags* a, const Tags* b) const { return *a < *b; }
    };
    using Groups = std::map<const Tags*, Candidates, ByTags>;  // by their complete set of tags
    // By key: the instances that have a named port. Empty for a binding, and for a mere parent.
    using Ports = std::map<Labels, Candidates, std::less<>>;
    using Instances = std::unordered_map<std::string_view, std::vector<const Selected*>>;  // by key

    [[nodiscard]] std::shared_ptr<const Block> read(std::shared_ptr<const Views> instances,
                                                    const agent::catalog::SitePart* site) const;
    // `tags`: those by which the candidates were chosen.
    [[nodiscard]] Selection select(const Candidates& candidates,
                                   const agent::verdict::Question& question,
                                   const Tags& tags = {}) const;
    [[nodiscard]] std::optional<Labels> own_target() const;
    const Selection& selection();
    const Groups& groups();
    const std::set<Tags>& tag_sets();
    std::optional<Tags> combine(const Tags& labels);
    const Ports& ports();
    void add_named_ports(Ports& ports);
    const Instances& instances();
    const std::set<Labels, std::less<>>& binding_keys();
    [[nodiscard]] std::optional<Labels> subtype_of(std::string_view tag) const;

    Selection select_tagged(const Tags& tags);
    AnswerSet compile_binding(std::string_view key);
    AnswerSet compile_browsed(std::string_view key, std::string_view labels, const Kinds& wanted);
    // If `port` is set, uses the named port of each instance instead of its default port.
    NameRecords
    collect(const Selection& selection, const Kinds& wanted, std::string_view port = {});
    void add_pointers(const Selection& selection, NameRecords& records) const;
    [[nodiscard]] std::chrono::seconds ttl_of(const Selection& selection) const;

    Compilation& compilation_;
    const ServiceContent& content_;
    const agent::verdict::Question question_;
    const AliasLoops::Addresses looping_;  // that the blocks were read with
    std::vector<std::shared_ptr<const Block>> blocks_;
    Candidates all_;
    std::optional<Selection> selection_;  // of all_
    std::optional<Groups> groups_;
    std::optional<std::set<Tags>> tag_sets_;
    std::optional<Ports> ports_;
    std::optional<std::set<Labels, std::less<>>> binding_keys_;
    std::optional<Instances> instances_;
};

}  // namespace dns
