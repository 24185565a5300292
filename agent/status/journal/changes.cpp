#include "agent/status/journal/changes.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/verdict/explanation.hpp"
#include "agent/discovery/verdict/selection.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace agent::journal {
namespace {

using catalog::Hold;
using catalog::InstanceView;
using catalog::NodeView;
using catalog::Publication;
using catalog::ServiceView;

constexpr std::string_view deregistered = "deregistered";
constexpr std::string_view while_away = "while this agent was away";
constexpr std::int64_t clock_error_ms_max = 1000;
constexpr std::size_t version_bytes_max = 64;

std::uint64_t number(CatalogIndex index) { return static_cast<std::uint64_t>(index); }

const Check* find_check_of(const std::vector<Check>& checks, const std::string& id) {
    const auto found = std::find_if(
        checks.begin(), checks.end(), [&](const Check& c) { return c.definition.id == id; });
    return found == checks.end() ? nullptr : &*found;
}

// Returns the check that changed to the overall health; if there is none, the first that changed.
const Check*
culprit(const std::vector<Check>& before, const std::vector<Check>& after, Health now) {
    const Check* changed = nullptr;
    for (const auto& check : after) {
        const auto* old = find_check_of(before, check.definition.id);
        if (old != nullptr && old->status.health == check.status.health) continue;
        if (check.status.health == now) return &check;
        if (changed == nullptr) changed = &check;
    }
    return changed;
}

const std::vector<Check>& node_checks(const InstanceView& instance) {
    static const std::vector<Check> none;
    return instance.node ? instance.node->record.checks : none;
}

// A port that closes for a moment, as at a reload, leaves no entry.
std::vector<Check> lasting_checks(const InstanceView& instance) {
    auto checks = instance.record.checks();
    std::erase_if(checks, is_port_just_closed);
    return checks;
}

Health journal_health(const InstanceView& instance) {
    if (instance.record.health() != Health::critical) return instance.health();
    const auto checks = instance.record.checks();
    if (std::none_of(checks.begin(), checks.end(), is_port_just_closed)) return instance.health();
    return std::max(lasting_health(checks), lasting_health(node_checks(instance)));
}

std::string why_health(const InstanceView& before, const InstanceView& after) {
    const auto had = lasting_checks(before);
    const auto has = lasting_checks(after);
    const auto* own = culprit(had, has, after.health());
    const auto* of_node = culprit(node_checks(before), node_checks(after), after.health());
    if (own == nullptr || (of_node != nullptr && own->status.health != after.health()))
        own = of_node;
    if (own != nullptr) return verdict::describe(*own);
    if (had.size() > has.size() && is_flap_check(had.back())) return "it is no longer kept out";
    if (had.size() > has.size())
        return is_of_closed_port(had.back().definition) ? "it listens again"
                                                        : "a check was removed";
    return after.node ? "" : "its node is not known";
}

// "passing", "draining", …
std::string_view state_of(const InstanceView& instance) {
    if (instance.is_drained()) return format(verdict::by_state(instance).rule);
    const auto health = journal_health(instance);
    return instance.is_silent() && health != Health::critical ? format(verdict::Rule::silent)
                                                              : format(health);
}

std::string why_state(const InstanceView& before, const InstanceView& after) {
    if (after.is_drained()) return explain(verdict::by_state(after));
    if (after.is_silent() != before.is_silent() && after.health() == before.health())
        return after.is_silent() ? std::string(verdict::host_is_silent)
                                 : "its host is no longer marked as silent";
    return before.is_drained() ? "" : why_health(before, after);
}

std::string ended_session(std::string_view host) {
    return std::string("the session of node ").append(host).append(" ended");
}

// A node and its instances disappear together, but may be published one after the other.
std::string why_gone(const InstanceView& instance, const std::set<std::string_view>& gone_hosts) {
    const auto host = instance.record.node();
    const bool is_alone = !instance.node && !instance.record.external();
    return is_alone || gone_hosts.contains(host) ? ended_session(host) : std::string(deregistered);
}

std::string why_registered(const InstanceView& instance) {
    const auto& record = instance.record;
    if (!record.external()) return "by node " + std::string(record.node());
    return record.znode().find('@') == std::string_view::npos ? "by another program"
                                                              : "through the catalog";
}

// The checks of a closed port and of flapping are states, not definitions.
bool are_defined_alike(std::vector<Check> before, std::vector<Check> after) {
    for (auto* checks : {&before, &after})
        std::erase_if(*checks, [](const Check& one) {
            return is_of_closed_port(one.definition) || is_flap_check(one);
        });
    const auto is_alike = [](const Check& x, const Check& y) {
        return x.definition == y.definition;
    };
    return std::equal(before.begin(), before.end(), after.begin(), after.end(), is_alike);
}

// Takes the version out of the metadata; empty: it has none.
std::string take_version(std::map<std::string, std::string>& meta) {
    auto found = meta.extract("version");
    return found.empty() ? "" : valid_utf8(found.mapped(), version_bytes_max);
}

std::string find_version(const InstanceView& instance) {
    auto meta = instance.record.meta();
    return take_version(meta);
}

// "tags (+primary -replica)". Tags may hold whole routing rules, so long changes are not spelled out.
std::string describe_tags(const std::vector<std::string_view>& had,
                          const std::vector<std::string_view>& has) {
    constexpr std::size_t shown_max = 60;
    std::string text;
    const auto add = [&](const char* sign, const auto& tags, const auto& others) {
        const std::set known(others.begin(), others.end());
        for (const auto tag : tags)
            if (!known.contains(tag)) text.append(sign).append(tag);
    };
    add(" +", has, had);
    add(" -", had, has);
    return text.empty() || text.size() > shown_max ? "tags" : "tags (" + text.substr(1) + ")";
}

std::string describe_release(const std::string& before, const std::string& after) {
    if (after.empty()) return "version " + before + " -> none";
    return "version " + (before.empty() || before == after ? "" : before + " -> ") + after;
}

// Returns the names of the fields that differ, as users know them.
std::string differences(const InstanceView& before, const InstanceView& after) {
    std::string names;
    const auto differs = [&](bool is_different, std::string_view name) {
        if (is_different) names.append(names.empty() ? "" : ", ").append(name);
    };
    const auto& a = before.record;
    const auto& b = after.record;
    const bool is_new = !a.is_same(b);
    differs(before.address() != after.address(), "address");
    differs(is_new && a.port() != b.port(), "port");
    if (is_new && a.tags() != b.tags()) differs(true, describe_tags(a.tags(), b.tags()));
    if (is_new && a.meta() != b.meta()) {
        auto had = a.meta();
        auto has = b.meta();
        const auto old_version = take_version(had);
        const auto version = take_version(has);
        differs(old_version != version, describe_release(old_version, version));
        differs(old_version == version || had != has, "meta");
    }
    differs(is_new && a.tagged_addresses() != b.tagged_addresses(), "tagged addresses");
    differs(is_new && a.weights() != b.weights(), "weights");
    differs(before.zone() != after.zone(), "zone");
    differs(is_new && !are_defined_alike(a.checks(), b.checks()), "checks");
    return names;
}

std::string place_of(const InstanceView& instance) {
    return net::format(net::HostPort{std::string(instance.address()), instance.record.port()});
}

// The transaction that changed the instance: a write of its own znode, or of its node's.
std::uint64_t changed_at(const InstanceView& before, const InstanceView& after) {
    const bool is_own = before.modify_index != after.modify_index;
    return number(is_own || !after.node ? after.modify_index
                                        : std::max(after.modify_index, after.node->modify_index));
}

}  // namespace

// One publication, compared with the one before it.
struct Changes::Step {
    const Publication& publication;
    std::int64_t now_ms;
    bool is_away;
    GoneVersions& gone_versions;
    std::set<std::string_view> gone_hosts = {};
    std::vector<Entry> entries = {};
    std::size_t left_out = 0;

    // If nothing else was published, all agents know this transaction.
    [[nodiscard]] std::uint64_t removed_at(std::uint64_t otherwise) const {
        return publication.exact ? number(publication.changed_at) : otherwise;
    }
    void add(Entry entry) {
        if (entries.size() == changes_at_once_max) {
            ++left_out;
            return;
        }
        if (is_away)
            entry.why = entry.why.empty() || entry.what == gone
                            ? std::string(while_away)
                            : std::string(while_away) + ": " + entry.why;
        if (entry.origin == 0) entry.origin = entry.index;
        cut_texts(entry);
        entries.push_back(std::move(entry));
    }
    [[nodiscard]] static Entry
    about(const ServiceView& service, const InstanceView& instance, std::string_view what) {
        return {.kind = Subject::instance,
                .service = service.name,
                .instance = std::string(instance.record.id()),
                .host = std::string(instance.record.node()),
                .what = std::string(what)};
    }

    void compare(const coord::Change<NodeView>& node) {
        const auto& [before, after] = node;
        Entry entry{.kind = Subject::host, .host = node.either().record.name};
        if (!after) {
            gone_hosts.insert(before->record.name);
            entry.time_ms = now_ms;
            entry.origin = number(before->create_index);
            entry.index = removed_at(number(publication.index));
            entry.what = gone;
            entry.why = before->record.external ? "" : "the session of its agent ended";
            return add(std::move(entry));
        }
        entry.time_ms = after->modified_ms;
        entry.index = number(after->modify_index);
        if (!before) {
            entry.what = registered;
            const auto& version = after->record.version;
            entry.why = version.empty() ? "" : "its agent " + version + " has started";
            return add(std::move(entry));
        }
        if (before->record.version != after->record.version) {
            auto upgraded = entry;
            upgraded.what = "agent's version";
            upgraded.from = before->record.version;
            upgraded.to = after->record.version;
            add(std::move(upgraded));
        }
        const auto word = [](const NodeView& of) {
            if (!of.record.drain) return "in service";
            return of.record.drain->now ? "maintenance" : "draining";
        };
        if (std::string_view(word(*before)) == word(*after)) return;
        entry.what = new_state;
        entry.from = word(*before);
        entry.to = word(*after);
        if (after->record.drain) entry.why = after->record.drain->reason;
        add(std::move(entry));
    }

    void compare(const ServiceView* before, const ServiceView& after) {
        for (const auto& [was, is] : catalog::changed_instances(before, &after)) {
            if (was == nullptr)
                note_new(after, *is);
            else if (is == nullptr)
                note_gone(after, *was);
            else
                compare(after, *was, *is);
        }
    }
    void note_new(const ServiceView& service, const InstanceView& instance) {
        const bool is_held = instance.is_held();
        auto entry = about(service, instance, is_held ? held : registered);
        entry.time_ms = is_held ? now_ms : instance.since_ms;
        entry.index = is_held ? removed_at(number(service.index)) : number(instance.modify_index);
        entry.origin = number(instance.create_index);
        entry.to = state_of(instance);
        entry.why = is_held ? explain(verdict::by_state(instance))
                            : why_registered(instance) + name_release(entry, instance);
        entry.at = place_of(instance);
        add(std::move(entry));
    }
    void note_gone(const ServiceView& service, const InstanceView& instance) {
        const bool was_held = instance.is_held();
        auto entry = about(service, instance, was_held ? no_longer_held : gone);
        entry.time_ms = now_ms;
        entry.index = removed_at(number(service.index));
        entry.origin = number(instance.create_index);
        entry.from = state_of(instance);
        entry.why = was_held ? "" : why_gone(instance, gone_hosts);
        entry.at = place_of(instance);
        if (!was_held) remember_version(entry, instance);
        add(std::move(entry));
    }
    // Most releases stop an instance and start it again.
    void remember_version(const Entry& entry, const InstanceView& instance) {
        auto version = entries.size() == changes_at_once_max ? "" : find_version(instance);
        if (version.empty()) return;
        if (gone_versions.size() == gone_versions_max) gone_versions.clear();
        gone_versions[std::hash<std::string>()(name_of(entry))] = std::move(version);
    }
    std::string name_release(const Entry& entry, const InstanceView& instance) {
        if (entries.size() == changes_at_once_max) return {};
        const auto known = gone_versions.extract(std::hash<std::string>()(name_of(entry)));
        const auto version = find_version(instance);
        if (version.empty()) return {};
        return ", " + describe_release(known.empty() ? "" : known.mapped(), version);
    }
    void
    compare(const ServiceView& service, const InstanceView& before, const InstanceView& after) {
        const auto from = state_of(before);
        const auto to = state_of(after);
        if (from != to) {
            auto entry = about(service, after, new_state);
            entry.time_ms = after.since_ms;
            const bool is_of_mark = before.is_silent() != after.is_silent();
            entry.index = is_of_mark ? number(service.index) : changed_at(before, after);
            entry.from = from;
            entry.to = to;
            entry.why = why_state(before, after);
            add(std::move(entry));
        }
        auto names = differences(before, after);
        if (names.empty()) return;
        auto entry = about(service, after, changed);
        entry.time_ms = now_ms;
        entry.index = changed_at(before, after);
        entry.from = place_of(before);
        entry.to = place_of(after);
        if (entry.from == entry.to) entry.from = entry.to = "";
        entry.why = std::move(names);
        add(std::move(entry));
    }
};

std::vector<Entry> Changes::of(const catalog::Publication& publication, std::int64_t now_ms) {
    // The core's clock is known only roughly, but what is gone must follow what came before.
    if (latest_ms_ - now_ms < clock_error_ms_max) now_ms = std::max(now_ms, latest_ms_);
    Step step{publication, now_ms, is_away_, gone_versions_};
    if (begun_)
        for (const auto& node : publication.nodes) step.compare(node);
    for (const auto& [before, after] : publication.services) {
        const ServiceView empty{
            .name = before ? before->name : "", .index = publication.index, .instances = {}};
        if (begun_) step.compare(before.get(), after ? *after : empty);
    }
    if (step.left_out > 0)
        step.entries.push_back({.time_ms = now_ms,
                                .index = number(publication.index),
                                .origin = number(publication.index),
                                .what = "left out",
                                .to = std::to_string(step.left_out) + " changes",
                                .why = "too many at once"});
    if (!step.entries.empty())
        latest_ms_ = std::ranges::max(step.entries, {}, &Entry::time_ms).time_ms;
    begun_ = begun_ || publication.synced;
    if (publication.synced && publication.connected) is_away_ = false;
    return std::move(step.entries);
}

bool is_deregistration(const Entry& entry) {
    return entry.kind == Subject::instance && entry.what == gone && entry.why == deregistered;
}

bool blame_session(Entry& entry, std::string_view host) {
    if (!is_deregistration(entry) || entry.host != host) return false;
    entry.why = ended_session(host);
    return true;
}

}  // namespace agent::journal
