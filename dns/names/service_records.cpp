#include "dns/names/service_records.hpp"

#include "agent/base/model/tag_check.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/named_ports.hpp"
#include "agent/discovery/catalog/ttl.hpp"
#include "dns/names/tag_sets.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace dns {

namespace {

constexpr std::string_view web_scheme = "https";
constexpr std::string_view subtypes_label = "\4_sub";
// Up to this number of instances, a PTR answer includes their SRV and TXT records, which saves
// clients further queries.
constexpr std::size_t described_max = 16;

// Returns the address and port that an instance has under this lower-case name.
agent::TaggedAddress endpoint(const agent::catalog::InstanceView& instance, std::string_view port) {
    for (const auto& named : agent::catalog::named_ports(instance)) {
        if (fold(named.name) != port) continue;
        return {named.address.empty() ? std::string(instance.address()) : named.address,
                named.port};
    }
    return {};
}

std::vector<std::string> split_labels(std::string_view labels) {
    std::vector<std::string> split;
    for (; !labels.empty(); labels.remove_prefix(1 + split.back().size()))
        split.emplace_back(labels.substr(1, static_cast<std::uint8_t>(labels.front())));
    return split;
}

// Returns the tag of _<tag>._sub; nothing for any other labels.
std::optional<std::string> subtype_tag(std::string_view labels) {
    const auto split = split_labels(labels);
    if (split.size() != 2 || split[1] != "_sub" || !split[0].starts_with('_')) return std::nullopt;
    return split[0].substr(1);
}

// The keys that clients query for a scheme, and for a URL with a port (RFC 9460 §2.3).
std::vector<std::optional<Labels>>
keys_of_binding(const BindingSettings& settings, std::uint16_t port, std::string_view service) {
    std::vector<std::optional<Labels>> keys;
    if (settings.scheme != web_scheme)
        keys.push_back(Grammar::binding_key(0, settings.scheme, service));
    if (port != 0) keys.push_back(Grammar::binding_key(port, settings.scheme, service));
    return keys;
}

agent::verdict::Question about(agent::verdict::Question question,
                               const agent::catalog::Where& where) {
    question.where = where;
    return question;
}

// A, AAAA and CNAME cannot express priorities, so only the first instances get them.
void add_addresses(const Selection& selection, std::string_view port, NameRecords& records) {
    records.reserve(Slot::a, selection.instances.size());
    records.pick_addresses(selection.addresses.value_or(0));
    if (selection.draws_address) records.draw_address();
    const bool weighted = std::ranges::any_of(selection.instances, [&](const auto& selected) {
        return selected.weight != selection.instances.front().weight;
    });
    for (const auto& selected : selection.instances) {
        if (!selected.first) continue;
        records.set_near(selected.near);
        const std::uint16_t weight = weighted ? selected.weight : 1;
        if (port.empty()) {
            records.add_addresses(*selected.candidate, weight);
            continue;
        }
        const auto address = endpoint(*selected.instance, port).address;
        if (address == selected.instance->address())
            records.add_addresses(*selected.candidate, weight);
        else
            records.add_address(address, weight);
    }
}

// `near` is as in a prepared query. `agent` is this node.
void mark_near(Selection& selection, std::string_view near, std::string_view agent) {
    const auto node = near == "_agent" ? agent : near;
    for (auto& selected : selection.instances) {
        if (selected.candidate->site != nullptr) continue;
        const auto& instance = *selected.instance;
        if (near != "_ip") {
            if (agent::catalog::is_same_name(instance.record.node(), node))
                selected.near = NearMark::all;
        } else if (const auto ip = parse_host_ip(instance.node ? instance.node->record.address
                                                               : instance.record.node_address())) {
            selected.near = near_mark(ip->octets());
        }
    }
    // An answer has a limit, which must not cut off the near instances.
    std::ranges::stable_partition(selection.instances,
                                  [](const auto& one) { return one.near == NearMark::all; });
}

}  // namespace

std::string_view ServiceContent::site() const {
    if (where.scope == agent::catalog::Scope::any) return agent::sites::any_site;
    return where.scope == agent::catalog::Scope::all ? agent::sites::all_sites : where.site;
}

std::size_t ServiceContent::instances() const {
    std::size_t count = 0;
    for (const auto& view : views) {
        count += view->instances.size();
        if (!view->abroad) continue;
        for (const auto& part : view->abroad->parts) count += part.instances.size();
    }
    return count;
}

bool ServiceContent::has_tag(std::string_view tag) const {
    return tags && std::binary_search(tags->begin(), tags->end(), tag);
}

bool ServiceContent::may_have_below(std::string_view key) const {
    const auto below = Grammar::split_at_service(key).value();
    const auto labels = split_labels(below.labels);
    if (below.is_browsed) {
        const auto tag = subtype_tag(below.labels);
        return is_browsable && (tag ? has_tag(*tag) : labels.size() == 1);
    }
    if (labels.back().starts_with('_')) return labels.size() <= 2;
    return may_combine(labels) || is_end_of_tag(labels);
}

bool ServiceContent::may_combine(const Tags& labels) const {
    return labels.size() <= Grammar::tags_together_max &&
           std::ranges::all_of(labels,
                               [&](const auto& tag) { return !has_dot(tag) && has_tag(tag); });
}

bool ServiceContent::is_end_of_tag(const Tags& labels) const {
    const auto end = "." + as_one_tag(labels);
    return tags && end.size() > 1 && std::ranges::any_of(*tags, [&](const auto& tag) {
               return tag.ends_with(end) || tag == std::string_view(end).substr(1);
           });
}

std::optional<agent::catalog::InstanceView>
ServiceContent::without_loop(const agent::catalog::InstanceView& instance) const {
    if (looping.empty() || !looping.contains(instance.record.address())) return std::nullopt;
    auto record = instance.record.unpack();
    record.service.address.clear();
    auto copy = instance;
    copy.record = agent::PackedRecord(record);
    return copy;
}

ServiceRecords::ServiceRecords(Compilation& compilation,
                               const ServiceContent& content,
                               agent::verdict::Question question,
                               const ServiceRecords* earlier)
    : compilation_(compilation),
      content_(content),
      question_(about(std::move(question), content.where)),
      looping_(content.looping) {
    std::unordered_map<const Views*, std::shared_ptr<const Block>> known;
    if (earlier != nullptr && earlier->looping_ == looping_) {
        for (const auto& block : earlier->blocks_) known.emplace(block->instances.get(), block);
    }
    all_.reserve(content.instances());
    for (const auto& view : content.views) {
        for (const auto& [instances, site, standing] :
             agent::verdict::find_offered(*view, content.where)) {
            for (const auto& block : instances->blocks()) {
                const auto found = known.find(block.instances.get());
                blocks_.push_back(found != known.end() ? found->second
                                                       : read(block.instances, site));
                for (const auto& candidate : blocks_.back()->candidates) all_.push_back(&candidate);
            }
        }
    }
}

std::shared_ptr<const ServiceRecords::Block>
ServiceRecords::read(std::shared_ptr<const Views> instances,
                     const agent::catalog::SitePart* site) const {
    const auto& grammar = compilation_.grammar;
    compilation_.counters.instances_read.add(instances->size());
    auto block = std::make_shared<Block>();
    if (site != nullptr) block->site = site->site;
    block->candidates.reserve(instances->size());
    for (const auto& instance : *instances) {
        auto copy = site == nullptr ? content_.without_loop(instance) : std::nullopt;
        if (site != nullptr && has_name_in_domain(grammar, instance)) {
            copy = without_name_in_domain(grammar, instance);
            compilation_.counters.unpublishable.add(copy ? 0 : 1);
            if (!copy) continue;
        }
        const auto* used = &instance;
        if (copy) {
            block->copies.push_back(
                std::make_unique<agent::catalog::InstanceView>(std::move(*copy)));
            used = block->copies.back().get();
        }
        auto& candidate = block->candidates.emplace_back(*used);
        if (site != nullptr) candidate.site = &block->site;
        if (!question_.zone.empty()) candidate.choice.is_near = used->zone() == question_.zone;
    }
    block->instances = std::move(instances);
    return block;
}

Selection ServiceRecords::select(const Candidates& candidates,
                                 const agent::verdict::Question& question,
                                 const Tags& tags) const {
    std::size_t vacant = 0;
    for (const auto& view : content_.views)
        vacant += agent::verdict::count_vacant(*view, question.zone, tags);
    return dns::select(candidates, question, content_.views.front()->abroad.get(), vacant);
}

// Returns the name that has the addresses of the same sites.
std::optional<Labels> ServiceRecords::own_target() const {
    if (content_.site().empty()) return compilation_.grammar.service_target(content_.name());
    auto labels = Grammar::service_key(content_.name()).value();
    append_label(labels, content_.site());
    return compilation_.grammar.fits(labels) ? std::optional(labels) : std::nullopt;
}

AnswerSet ServiceRecords::compile_own(const Kinds& wanted) {
    auto records = collect(selection(), wanted);
    if (content_.is_browsable && has(wanted, Slot::ptr)) add_pointers(selection(), records);
    return records.build();
}

AnswerSet ServiceRecords::compile_query(const agent::consul::PreparedQuery& query,
                                        const Kinds& wanted) {
    Candidates chosen;
    for (const auto* candidate : all_) {
        if (matches(query.service, *candidate->choice.instance)) chosen.push_back(candidate);
    }
    auto question = question_of(query.service, question_);
    const auto& near = query.service.near;
    if (!near.empty() && near != "_agent") question.zone.clear();  // It may be in another zone.
    auto tags = query.service.tags;
    std::erase_if(tags, [](const std::string& tag) { return tag.starts_with('!'); });
    auto selected = select(chosen, question, tags);
    if (!near.empty()) mark_near(selected, near, compilation_.options.node);
    if (const auto ttl = agent::net::parse_duration(query.ttl))
        selected.ttl = std::chrono::floor<std::chrono::seconds>(*ttl);
    return collect(selected, wanted).build();
}

bool ServiceRecords::has_below(std::string_view key) {
    const auto below = Grammar::split_at_service(key).value();
    if (below.is_browsed) {
        if (const auto tag = subtype_tag(below.labels)) return subtype_of(*tag).has_value();
        const auto has_subtype = [&](const auto& tag) { return subtype_of(tag).has_value(); };
        const bool is_parent = below.labels == subtypes_label && content_.tags &&
                               std::ranges::any_of(*content_.tags, has_subtype);
        return is_parent || instances().contains(key);
    }
    const auto labels = split_labels(below.labels);
    if (labels.back().starts_with('_')) return ports().contains(key);
    return combine(labels).has_value() || content_.is_end_of_tag(labels);
}

Labels ServiceRecords::usual_key(std::string_view key) {
    const auto below = Grammar::split_at_service(key).value();
    const auto tags = below.is_browsed ? std::nullopt : combine(split_labels(below.labels));
    return tags ? Grammar::tags_key(*tags, content_.name()).value_or(Labels(key)) : Labels(key);
}

// Returns the labels as a set of tags, if that has a name.
std::optional<Tags> ServiceRecords::combine(const Tags& labels) {
    if (!content_.may_combine(labels)) return std::nullopt;
    auto tags = as_set(labels);
    if (tags.size() > 1 && !tag_sets().contains(tags)) return std::nullopt;
    return tags;
}

AnswerSet ServiceRecords::compile_below(std::string_view key, const Kinds& wanted) {
    const auto below = Grammar::split_at_service(key).value();
    if (below.is_browsed) return compile_browsed(key, below.labels, wanted);
    const auto labels = split_labels(below.labels);
    if (!labels.back().starts_with('_')) {
        const auto tags = combine(labels).value_or(Tags{as_one_tag(labels)});
        if (!content_.has_tag(tags.front())) return {};  // the parent of a tag with dots
        return collect(select_tagged(tags), wanted).build();
    }
    const auto& having = ports().find(key)->second;
    if (!having.empty())
        return collect(select(having, question_), wanted, labels.front().substr(1)).build();
    const bool is_wanted = has(wanted, Slot::https) || has(wanted, Slot::svcb);
    return is_wanted && binding_keys().contains(key) ? compile_binding(key) : AnswerSet();
}

std::set<Labels> ServiceRecords::keys_below() {
    std::set<Labels> keys(binding_keys().begin(), binding_keys().end());
    for (const auto& [key, having] : ports())
        if (!having.empty()) keys.insert(key);
    if (content_.is_browsable)
        for (const auto& [key, selected] : instances()) keys.emplace(key);
    if (!content_.tags) return keys;
    for (const auto& tags : tag_sets())
        keys.insert(Grammar::tags_key(tags, content_.name()).value());
    for (const auto& tag : *content_.tags) {
        keys.insert(Grammar::tag_key(tag, content_.name()).value());
        if (auto key = subtype_of(tag)) keys.insert(std::move(*key));
    }
    return keys;
}

const Selection& ServiceRecords::selection() {
    return selection_ ? *selection_ : selection_.emplace(select(all_, question_));
}

const ServiceRecords::Groups& ServiceRecords::groups() {
    if (groups_) return *groups_;
    auto& groups = groups_.emplace();
    for (const auto* candidate : all_) groups[&candidate->tags()].push_back(candidate);
    return groups;
}

const std::set<Tags>& ServiceRecords::tag_sets() {
    if (tag_sets_) return *tag_sets_;
    std::set<Tags> kinds;
    for (const auto& [tags, having] : groups()) kinds.insert(kinds.end(), *tags);
    return tag_sets_.emplace(choose_tag_sets(content_.name(), *content_.tags, kinds, compilation_));
}

const ServiceRecords::Ports& ServiceRecords::ports() {
    if (ports_) return *ports_;
    Ports named;
    add_named_ports(named);
    for (const auto& key : binding_keys()) named[key];
    auto& ports = ports_.emplace(named);
    for (const auto& [key, having] : named) {
        const auto parent = key.substr(1U + static_cast<std::uint8_t>(key.front()));
        if (Grammar::split_at_service(parent)) ports[parent];
    }
    return ports;
}

void ServiceRecords::add_named_ports(Ports& ports) {
    std::map<std::string, Candidates> by_port;
    for (const auto* candidate : all_) {
        for (const auto& named : agent::catalog::named_ports(*candidate->choice.instance)) {
            if (named.name.empty()) continue;
            auto& having = by_port[fold(named.name)];
            if (having.empty() || having.back() != candidate) having.push_back(candidate);
        }
    }
    for (auto& [port, having] : by_port) {
        const auto key = Grammar::port_key(port, content_.name());
        if (!key)
            compilation_.counters.unpublishable.add();
        else if (ports.size() >= compilation_.options.ports_max)
            compilation_.counters.ports_left_out.add();
        else
            ports.emplace(*key, std::move(having));
    }
}

const std::set<Labels, std::less<>>& ServiceRecords::binding_keys() {
    if (binding_keys_) return *binding_keys_;
    auto& keys = binding_keys_.emplace();
    for (const auto* candidate : all_) {
        if (!candidate->binding) continue;
        for (const auto& key :
             keys_of_binding(*candidate->binding, candidate->port, content_.name())) {
            if (!key)
                compilation_.counters.unpublishable.add();
            else if (keys.size() < compilation_.options.ports_max)
                keys.insert(*key);
            else if (!keys.contains(*key))
                compilation_.counters.ports_left_out.add();
        }
    }
    return keys;
}

// Instances whose names differ only in case share one DNS name.
const ServiceRecords::Instances& ServiceRecords::instances() {
    if (instances_) return *instances_;
    auto& names = instances_.emplace(std::min(all_.size(), compilation_.options.records_max));
    const auto type = Grammar::type_of(content_.name()).value();
    const auto& selected = selection().instances;  // in the order of all_
    auto next = selected.begin();
    for (const auto* candidate : all_) {
        const bool is_selected = next != selected.end() && next->candidate == candidate;
        const auto* own = is_selected ? &*next++ : nullptr;
        const auto& key = candidate->browse_key(compilation_.grammar, type);
        if (key.empty()) {
            compilation_.counters.unpublishable.add();
            continue;
        }
        const auto found = names.size() < compilation_.options.records_max
                               ? names.try_emplace(key).first
                               : names.find(key);
        if (found == names.end())
            compilation_.counters.records_left_out.add();
        else if (is_selected)
            found->second.push_back(own);
    }
    return names;
}

// RFC 6763 §7.1: a single tag is also published as a DNS-SD subtype.
std::optional<Labels> ServiceRecords::subtype_of(std::string_view tag) const {
    if (!content_.is_browsable) return std::nullopt;
    auto key = Grammar::subtype_key(tag, content_.name());
    if (!key || !compilation_.grammar.fits(*key)) return std::nullopt;
    return key;
}

Selection ServiceRecords::select_tagged(const Tags& tags) {
    Candidates tagged;
    for (const auto& [all, having] : groups())
        if (has_all(*all, tags)) tagged.insert(tagged.end(), having.begin(), having.end());
    auto question = question_;  // A role has only one site.
    question.minds_split = false;
    std::ranges::copy_if(tags, std::back_inserter(question.tags), agent::is_role);
    return select(tagged, question, tags);
}

AnswerSet ServiceRecords::compile_binding(std::string_view key) {
    const auto own = own_target();
    if (!own) return {};
    NameRecords records(compilation_, ttl_of(selection()));
    if (selection().is_stale) records.mark_stale();
    for (const auto& binding : bindings_of(selection(), compilation_.grammar)) {
        const auto slot = binding.settings.scheme == web_scheme ? Slot::https : Slot::svcb;
        for (const auto& its_key : keys_of_binding(binding.settings, binding.port, content_.name()))
            if (its_key == key) records.add_binding(slot, binding, *own);
    }
    return records.build();
}

AnswerSet ServiceRecords::compile_browsed(std::string_view key,
                                          std::string_view labels,
                                          const Kinds& wanted) {
    if (const auto tag = subtype_tag(labels)) {
        if (!has(wanted, Slot::ptr)) return {};
        const auto tagged = select_tagged({*tag});
        NameRecords records(compilation_, ttl_of(tagged));
        add_pointers(tagged, records);
        return records.build();
    }
    const auto found = instances().find(key);
    if (found == instances().end()) return {};  // the parent of the subtypes
    NameRecords records(compilation_, ttl_of(selection()));
    for (const auto* selected : found->second) {
        if (has(wanted, Slot::srv)) records.add_srv(*selected);
        if (has(wanted, Slot::txt)) records.add_attributes(selected->instance->record.meta());
    }
    return records.build();
}

NameRecords
ServiceRecords::collect(const Selection& selection, const Kinds& wanted, std::string_view port) {
    NameRecords records(compilation_, ttl_of(selection));
    if (selection.is_stale) records.mark_stale();
    if (has(wanted, Slot::a)) add_addresses(selection, port, records);
    if (has(wanted, Slot::srv)) {
        records.reserve(Slot::srv, selection.instances.size());
        for (const auto& selected : selection.instances) {
            records.set_near(selected.near);
            if (port.empty())
                records.add_srv(selected);
            else
                records.add_srv(selected, endpoint(*selected.instance, port));
        }
    }
    records.set_near(NearMark::none);
    if (has(wanted, Slot::txt)) {
        for (const auto& selected : selection.instances)
            records.add_txt(selected.instance->record.meta());
    }
    if (has(wanted, Slot::https) && port.empty()) {
        for (const auto& binding : bindings_of(selection, compilation_.grammar))
            if (binding.settings.scheme == web_scheme) records.add_binding(Slot::https, binding);
    }
    return records;
}

void ServiceRecords::add_pointers(const Selection& selection, NameRecords& records) const {
    const auto type = Grammar::type_of(content_.name()).value();
    const bool described = selection.instances.size() <= described_max;
    for (const auto& selected : selection.instances) {
        const auto name = browse_name(compilation_.grammar, *selected.instance, type);
        if (name) records.add_instance(*name, selected, described);
    }
}

std::chrono::seconds ServiceRecords::ttl_of(const Selection& selection) const {
    const auto& options = compilation_.options;
    return selection.ttl.value_or(
        agent::catalog::configured_ttl(options.service_ttl, content_.name(), options.ttl));
}

}  // namespace dns
