#include "agent/discovery/connections/local_answers.hpp"

#include "agent/base/model/tag_check.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/meta_settings.hpp"
#include "agent/discovery/catalog/split.hpp"
#include "agent/discovery/connections/endpoints.hpp"
#include "agent/discovery/verdict/fallback.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <tuple>
#include <vector>

namespace agent::connections {
namespace {

using catalog::InstanceView;

struct InstanceEdit {
    std::vector<const InstanceView*> goes;
    std::vector<InstanceView> comes;

    // `service` may be null.
    LocalAnswers::View apply(const std::string& name, const LocalAnswers::View& service) && {
        if (goes.empty() && comes.empty()) return service;
        auto here = std::make_shared<catalog::ServiceView>(
            service ? *service : catalog::ServiceView{name, {}, {}});
        here->instances = here->instances.changed(goes, std::move(comes));
        here->abroad = nullptr;
        if (!service || !service->abroad) return here;
        auto abroad = *service->abroad;
        abroad.here = std::move(here);
        return catalog::make_whole(name, std::move(abroad));
    }
};

const InstanceView*
find_own(const catalog::Instances& all, const std::string& node, const std::string& id) {
    for (const auto& some : {all.with_id(node, id), all.held()})
        for (const auto& one : some)
            if (one.record.node() == node && one.record.id() == id && !one.record.external())
                return &one;
    return nullptr;
}

// Another priority would make this host use another instance than all others.
void keep_priority(const std::map<std::string, std::string>& listed,
                   std::map<std::string, std::string>& own) {
    const std::string key(catalog::priority_key);
    own.erase(key);
    if (listed.contains(key)) own[key] = listed.at(key);
}

// `listed` may be null. `enters`: the catalog has it in no answer, so another may have its role now.
InstanceView without_new_tags(InstanceView own, const InstanceView* listed, bool enters) {
    auto record = own.record.unpack();
    std::erase_if(record.service.tags, [listed, enters](const auto& tag) {
        return listed == nullptr || !catalog::has_tag(*listed, tag) || (enters && is_role(tag));
    });
    if (listed != nullptr) keep_priority(listed->record.meta(), record.service.meta);
    if (listed != nullptr) record.group = listed->record.group();
    own.replace(record);
    if (listed == nullptr) return own;
    own.create_index = listed->create_index;
    own.modify_index = listed->modify_index;
    return own;
}

bool is_role_of_check(const std::vector<Check>& checks, const std::string& tag) {
    const auto gives_it = [&](const Check& check) { return gives_tag(check.status, tag); };
    return is_role(tag) && std::ranges::any_of(checks, gives_it);
}

auto seen_by_clients(const InstanceView& one) {
    return std::tuple(one.state(),
                      one.address(),
                      one.record.port(),
                      one.record.ports(),
                      one.record.tagged_addresses(),
                      one.record.weights(),
                      one.record.warm_up_percent(),
                      one.record.meta(),
                      one.record.tags().size());
}

bool has_stand_ins(const catalog::ServiceView* service) {
    if (service != nullptr && service->abroad && service->abroad->rule) return true;
    return std::ranges::any_of(catalog::instances_of(service), &InstanceView::has_priority);
}

// An instance that is kept out for flapping, or has 0 %, is answered if no other is left.
bool is_in_reserve(const verdict::Choice& choice, const verdict::Question& question) {
    if (choice.rule == verdict::Rule::zero_share) return true;
    return choice.rule == verdict::Rule::critical && choice.site == nullptr &&
           fallback_of(*choice.instance, question) == verdict::Fallback::flapping;
}

InstanceView with_failed_check(InstanceView instance, const char* why) {
    auto record = instance.record.unpack();
    auto& [check, status] = record.checks.emplace_back();
    check.id = std::string(unreachable_check_prefix) + record.service.id;
    check.name = "Connections from this host";
    check.service_id = record.service.id;
    status = {Health::critical, why};
    instance.replace(record);
    instance.set(catalog::Reason::failed);
    instance.set(catalog::Reason::kept, false);
    instance.since_ms = 0;
    instance.changed_at = {};
    return instance;
}

}  // namespace

LocalAnswers::View
LocalAnswers::add_own(const std::string& name, const View& service, Own& own) const {
    const auto serves = [this](const InstanceView* one) {
        return one != nullptr && is_in(judge(*one, rules_.question));
    };
    const bool may_enter =
        !state_.connected && (service || rules_.follows_all) && !has_stand_ins(service.get());
    const bool is_split = catalog::split_version(instances_of(service.get())) != 0;
    InstanceEdit edit;
    for (auto at = own.begin(); at != own.end();) {
        const auto& [id, now] = *at;
        const auto* const listed = find_own(instances_of(service.get()), rules_.node, id);
        const bool enters = now && (listed == nullptr || (serves(&*now) && !serves(listed)));
        const auto shown =
            now ? std::optional(without_new_tags(*now, listed, enters)) : std::nullopt;
        const bool is_same = listed == nullptr
                                 ? !shown
                                 : shown && seen_by_clients(*shown) == seen_by_clients(*listed);
        at = is_same ? own.erase(at) : std::next(at);
        if (is_same || (enters && (!may_enter || now->has_priority()))) continue;
        if (listed != nullptr)
            edit.goes.push_back(listed);
        else if (is_split)
            continue;  // Only the catalog knows in which group a new instance would be.
        if (shown) edit.comes.push_back(*shown);
    }
    return std::move(edit).apply(name, service);
}

LocalAnswers::View LocalAnswers::mark_unreachable(const View& service) const {
    std::vector<const InstanceView*> failing;
    Health best = Health::critical;  // of the others
    std::set<std::string_view, catalog::FoldedOrder> their_tags;
    auto question = rules_.question;
    question.minds_silence = false;  // What this host sees itself counts for more.
    for (const auto& choice : verdict::select(*service, question)) {
        const auto& instance = *choice.instance;
        const bool is_reserve = is_in_reserve(choice, rules_.question);
        if (!is_reserve && (!is_in(choice.rule) || choice.rule == verdict::Rule::stand_by))
            continue;
        if (is_among(instance, unreachable_.endpoints)) {
            if (choice.site == nullptr) failing.push_back(&instance);
            continue;
        }
        best = std::min(best, is_reserve ? Health::passing : instance.health());
        for (const auto tag : instance.record.tags()) their_tags.insert(tag);
    }
    InstanceEdit edit;
    for (const auto* instance : failing) {
        // The plain name matters more than the name of the instance's group.
        const auto group = instance->record.group().value_or(SplitGroup()).tag;
        const auto has_other = [&](auto tag) {
            return their_tags.contains(tag) || (catalog::is_same_name(tag, group) && !is_role(tag));
        };
        const bool refuses = is_among(*instance, unreachable_.refusing);
        if (best == Health::critical || best > instance->health()) continue;
        if (!refuses && !std::ranges::all_of(instance->record.tags(), has_other)) continue;
        edit.goes.push_back(instance);
        edit.comes.push_back(with_failed_check(*instance, refuses ? refuses_here : is_silent_here));
    }
    return std::move(edit).apply(service->name, service);
}

LocalAnswers::View LocalAnswers::correct(const std::string& name, const View& of_catalog) {
    auto view = of_catalog;
    if (const auto own = own_.find(name); own != own_.end()) {
        view = add_own(name, view, own->second);
        if (own->second.empty()) own_.erase(own);
    }
    if (view && unreachable_.services.contains(name)) view = mark_unreachable(view);
    if (view == of_catalog)
        shown_.erase(name);
    else
        shown_[name] = view;
    return view;
}

LocalAnswers::Shown LocalAnswers::take(const Shown& of_catalog) {
    state_ = without_changes(*of_catalog);
    if (shown_.empty() && own_.empty() && unreachable_.services.empty()) return of_catalog;
    auto shown = std::make_shared<catalog::Publication>(*of_catalog);
    for (auto& change : shown->services) {
        const auto name = change.either().name;
        if (const auto before = shown_.find(name); before != shown_.end())
            change.before = before->second;
        change.after = correct(name, change.after);
    }
    shown->exact = shown->exact && shown_.empty();
    return shown;
}

catalog::Publication LocalAnswers::correct_all(catalog::Publication everything) const {
    std::erase_if(everything.services,
                  [this](const auto& change) { return shown_.contains(change.either().name); });
    for (const auto& [name, view] : shown_) everything.services.push_back({nullptr, view});
    return everything;
}

const catalog::ServiceView* LocalAnswers::find_corrected(const std::string& name) const {
    const auto found = shown_.find(name);
    return found == shown_.end() ? nullptr : found->second.get();
}

void LocalAnswers::set_own(const std::string& service,
                           const std::string& id,
                           std::optional<InstanceView> instance) {
    own_[service].insert_or_assign(id, std::move(instance));
    changed_.insert(service);
}

void LocalAnswers::withhold_own_roles(const catalog::Publication& everything) {
    for (const auto& [none, service] : everything.services) {
        for (auto instance : service->instances.on_node(rules_.node)) {
            auto record = instance.record.unpack();
            const auto is_of_check = std::bind_front(is_role_of_check, std::cref(record.checks));
            if (record.external || std::erase_if(record.service.tags, is_of_check) == 0) continue;
            instance.replace(record);
            set_own(service->name, record.service.id, std::move(instance));
        }
    }
}

bool LocalAnswers::differs(const std::string& service, const std::string& id) const {
    const auto own = own_.find(service);
    return own != own_.end() && own->second.contains(id);
}

void LocalAnswers::set_unreachable(const Unreachable& unreachable) {
    const auto before = std::exchange(unreachable_, unreachable);
    std::ranges::set_symmetric_difference(
        before.services, unreachable.services, std::inserter(changed_, changed_.end()));
    changed_.insert(unreachable.changed_services.begin(), unreachable.changed_services.end());
}

void LocalAnswers::clear() {
    own_.clear();
    unreachable_ = {};
    for (const auto& [name, view] : shown_) changed_.insert(name);
}

LocalAnswers::Shown LocalAnswers::take_changes() {
    if (!state_.synced) return nullptr;
    auto shown = std::make_shared<catalog::Publication>(state_);
    for (const auto& name : std::exchange(changed_, {})) {
        const auto of_catalog = rules_.find(name);
        auto before = shown_.contains(name) ? shown_.at(name) : of_catalog;
        auto after = correct(name, of_catalog);
        if (before != after) shown->services.push_back({std::move(before), std::move(after)});
    }
    shown->exact = shown->exact && shown_.empty();
    return shown->services.empty() ? nullptr : shown;
}

}  // namespace agent::connections
